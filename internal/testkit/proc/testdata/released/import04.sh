#!/usr/bin/env bash
# import04.sh BINARY OUT.tar.gz [PORT] records the directory of one node of release 0.4, in which the
# quota has interrupted an import. TestImportResumesRelease04 has the same lines.
set -eu
bin=$1 out=$(realpath "$2") port=${3:-38461}
peer=127.0.0.1:$port http=127.0.0.1:$((port + 1))
dir=$(mktemp -d)
cd "$dir"
"$bin" serve --id 1 --cluster "http://$peer" --http "$http" --dir node-1 --max-data-bytes 1MiB \
	--segment-bytes 1MiB 2>log &
node=$!
trap 'kill -KILL $node 2>/dev/null || true; rm -r "$dir"' EXIT
until grep -q "$http" log; do kill -0 $node; sleep 0.1; done
until curl -sfo /dev/null "http://$http/readyz"; do kill -0 $node; sleep 0.1; done

for i in $(seq 0 4999); do
	printf '{"type":"stack","name":"a","items":["%0300d"]}\n' "$i"
	printf '{"type":"key","name":"expired%d","ttl_ms":9000000,"value":""}\n' "$i"
	printf '{"type":"key","name":"job%d","value":""}\n' "$i"
	printf '{"type":"stack","name":"later","delayed":[{"delay_ms":5,"value":""}]}\n'
done >input.jsonl
status=0
"$bin" import input.jsonl --merge --timeout 10s --endpoints "$http" || status=$?
[ $status = 3 ]
"$bin" settings set max-data-bytes 16MiB --endpoints "$http"

kill -KILL $node
wait $node || true
tar --owner=0 --group=0 --numeric-owner -czf "$out" node-1
