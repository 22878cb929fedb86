#!/bin/sh
# Runs each fuzz test of the module for a time, such as 10s. It goes on after a failure, and prints
# the failing input, so that the log of a job is enough to repeat it. The Makefile calls it from the
# root of the repository. Further arguments are packages, as for `go list`.
set -u
GO=${GO:-go}
duration=${1:?usage: fuzz.sh DURATION PACKAGE...}
shift
temp=$(mktemp -d) || exit 1
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM
cache=$($GO env GOCACHE)/fuzz

# fuzz runs one fuzz test in the current directory.
fuzz() {
	"$temp/test" -test.run '^$' -test.fuzz "^$1\$" -test.fuzztime "$duration" \
		-test.fuzzminimizetime 2s -test.fuzzcachedir "$cache/$($GO list)" >"$temp/output" 2>&1 && return
	input=$(sed -n 's/^ *Failing input written to //p' "$temp/output")
	cat "$temp/output"
	if [ -n "$input" ]; then
		echo "To repeat it, save these lines as $dir/$input, and run: go test $dir -run $1"
		cat "$input"
	fi
	return 1
}

set -- $($GO list "$@" | sed "s|^$($GO list -m)|.|")
count=0
failed=
for dir in "$@"; do
	grep -qs '^func Fuzz' "$dir"/*_test.go || continue
	# One binary serves all fuzz tests of its package.
	if ! $GO test -c -vet=off -ldflags=-w -fuzz . -o "$temp/test" "$dir"; then
		failed="$failed $dir"
		continue
	fi
	for name in $(cd "$dir" && "$temp/test" -test.list '^Fuzz' | grep '^Fuzz'); do
		result=ok
		if ! (cd "$dir" && fuzz "$name"); then
			result=FAILED
			failed="$failed $dir:$name"
		fi
		count=$((count + 1))
		echo "$result $dir $name $(grep -o 'execs: [0-9]*' "$temp/output" | tail -n 1)"
	done
done
echo "$count fuzz tests ran for $duration each. Failed:${failed:- none}"
[ -z "$failed" ] && [ $count -gt 0 ]
