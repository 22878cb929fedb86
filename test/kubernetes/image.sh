#!/usr/bin/env bash
# Imports an image of some programs and their libraries into containerd. The first is its entry point.
#
#	image.sh NAME PATH_IN_IMAGE=PROGRAM...
set -euo pipefail
name=$1
shift
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

for program in "$@"; do
	install -D "${program#*=}" "$work/root${program%%=*}"
	for library in $(ldd "${program#*=}" 2>/dev/null | grep -o '/[^ ]*'); do
		install -D "$library" "$work/root$library"
	done
done

cd "$work"
tar -C root -cf layer.tar .
cat >config.json <<END
{"architecture": "$(dpkg --print-architecture)", "os": "linux",
 "config": {"Entrypoint": ["${1%%=*}"], "Env": ["PATH=/usr/bin"]},
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum <layer.tar | cut -c-64)"]}}
END
echo '[{"Config": "config.json", "RepoTags": ["'"$name"'"], "Layers": ["layer.tar"]}]' >manifest.json
tar -c config.json manifest.json layer.tar | ctr images import - >/dev/null
