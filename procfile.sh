#!/bin/sh
# Builds drystone, and runs it in the place of this shell: `./procfile.sh serve --id N …`. The tools
# that read the Procfile want one plain command in each line, and send their signals to it. On a
# machine without Go it runs the ./drystone that is there.
cd "$(dirname "$0")" || exit 1
[ -n "$HOME" ] || export HOME="$PWD/.procfile" # a service may have none, and Go keeps its cache there
binary=./drystone
notice="building drystone, which takes a few minutes the first time"

# lock takes the lock of the build on descriptor 9. The first node builds. The others wait for its
# lock, and then find the binary current. NFS locks only a file that is open for writing.
lock() {
	command -v flock >/dev/null && mkdir -p .procfile && command exec 9>>.procfile/lock || return
	if flock -n 9 2>/dev/null; then
		echo "$notice" >&2
	else
		flock 9 2>/dev/null
	fi
}

if command -v go >/dev/null; then
	if ! lock; then
		# Without locks, as on macOS and on some network mounts, the nodes build at the same time.
		binary=.procfile/node$3
		echo "$notice" >&2
	fi
	go build -o "$binary" ./cmd/drystone 9>&- || exit 1
fi
exec "$binary" "$@" 9>&-
