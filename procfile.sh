#!/bin/sh
# Builds drystone, and runs it in the place of this shell: `./procfile.sh serve --id N …`. The tools
# that read the Procfile want one plain command in each line, and send their signals to it. On a
# machine without Go it runs the ./drystone that is there.
cd "$(dirname "$0")" || exit 1
[ -n "$HOME" ] || export HOME="$PWD/.procfile" # a service may have none, and Go keeps its cache there
binary=./drystone
notice="building drystone, which takes a few minutes the first time"
if command -v go >/dev/null && command -v flock >/dev/null; then
	# The first node builds. The others wait for its lock, and then find the binary current.
	{
		flock -n 9 && echo "$notice" >&2
		flock 9 && go build -o "$binary" ./cmd/drystone
	} 9<procfile.sh || exit 1
elif command -v go >/dev/null; then
	binary=.procfile/node$3 # without flock, as on macOS, the nodes build at the same time
	echo "$notice" >&2
	go build -o "$binary" ./cmd/drystone || exit 1
fi
exec "$binary" "$@"
