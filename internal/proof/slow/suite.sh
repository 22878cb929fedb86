#!/bin/sh
# Runs the suites that its arguments name (fast, slow, race, raceall, browser), then prints what was
# left out and why. The Makefile calls it from the root of the repository. It installs nothing.
#
# Package slow, in this directory, explains the variables TEST_*.
set -u
GO=${GO:-go}
TEST_NOTES=$(mktemp) || exit 1
export TEST_NOTES
trap 'rm -f "$TEST_NOTES"' EXIT
trap 'exit 130' INT TERM

# gotest never takes results from the cache: a cached test would not record that it is left out.
# `make check` runs vet. More packages than cores run at a time, since tests of clusters mostly wait.
# GOGC speeds up the compiler and the linker, and does not reach the tests.
gotest() { GOGC=400 $GO test -exec 'env -u GOGC' -count=1 -vet=off -p 4 -timeout 20m "$@"; }

# note records a reason, and what is left out for it.
note() { printf '%s\t%s\n' "$1" "$2" >>"$TEST_NOTES"; }

# lacks is slow.Lacks for a whole suite.
lacks() {
	note "missing $1" "$2"
	[ -z "${TEST_COMPLETE:-}" ]
}

suite_fast() {
	note "slow (make test-slow runs them)" "the race detector"
	note "slow (make test-slow runs them)" "the browser tests"
	note "slow (make test-slow runs them)" "the tests in bench, redisclients and examples/sqlite"
	# The packages that take longest begin first.
	gotest ./internal/proof/e2e ./internal/proof/framework ./internal/node ./drystonetest ./internal/proof/sim ./... || result=1
	running=
	for example in examples/*/; do
		[ "$example" != examples/sqlite/ ] || continue # its driver takes long to compile
		(cd "$example" && gotest .) &
		running="$running $!"
	done
	for example in $running; do wait "$example" || result=1; done
}

# suite_slow runs the tests that call slow.Only, and those of three other modules.
suite_slow() {
	files=$(find . -name '*_test.go' ! -path './browser/*' ! -path './redisclients/*' \
		! -path '*/testdata/*' ! -path '*/.*' -exec grep -l 'slow\.Only(' {} +)
	tests=$(awk -F '[ (]' '/^func / { name = $2 } /slow\.Only\(/ && name ~ /^Test/ { print name }' $files |
		sort -u | paste -s -d '|' -)
	e2e=./internal/proof/e2e
	others=$(for file in $files; do dirname "$file"; done | sort -u | grep -vxF $e2e)
	# The tests of e2e take longest, and mostly wait. The others run beside them.
	TEST_SLOW=1 gotest -run "^($tests)\$" $e2e &
	running=$!
	TEST_SLOW=1 gotest -run "^($tests)\$" $others || result=1
	(cd bench && gotest ./...) || result=1
	(cd examples/sqlite && gotest .) || result=1
	(cd redisclients && TEST_SLOW=1 gotest .) || result=1
	wait $running || result=1
}

# race runs tests with the race detector, which also turns on the deep checks of package raft.
race() {
	if [ "$($GO env CGO_ENABLED)" != 1 ] || ! command -v "$($GO env CC | cut -d ' ' -f 1)" >/dev/null; then
		lacks "a C compiler" "the race detector" || result=1
		return
	fi
	# A program would wait a second before it ends, and the tests start hundreds.
	export GORACE=atexit_sleep_ms=10
	gotest -race "$@" || result=1
	gotest -race -run 'TestSizes|TestPrepareBesideAppend' ./internal/proof/sim ./internal/storage/wal ||
		result=1
}

# suite_race covers the packages whose goroutines serve a request. The released service that it
# skips is a program of its own, built without the detector.
suite_race() {
	race -skip TestReleasedService ./client $(printf './internal/%s ' proof/framework node node/transport \
		service/application gateway gateway/budget command/logqueue protocol/server protocol/storeresp \
		protocol/pubsub protocol/watch protocol/web protocol/web/http1)
}

# suite_raceall leaves out only what has no goroutines that share memory, or runs other programs.
suite_raceall() {
	without='raft|drystonetest|internal/(core/(api|etcdraft|host|members|operation|replica)'
	without="$without|base/codec|service/exact|storage|storage/wal"
	without="$without|proof/(contract|deploy|docs|e2e|explore|mutants|seeds|sim|tidy))"
	race $($GO list ./... | grep -vE "^$($GO list -m)/($without)\$")
}

suite_browser() {
	for program in chromium chromium-browser google-chrome; do
		if command -v $program >/dev/null; then
			(cd browser && gotest .) || result=1
			return
		fi
	done
	lacks chromium "the browser tests" || result=1
}

failed=
for suite in "$@"; do
	result=0
	"suite_$suite"
	[ $result = 0 ] || failed="$failed $suite"
done

# The race suite leaves out the slow tests, which have run if the slow suite has.
case " $* " in *" slow "*)
	notes=$(grep -v '^slow ' "$TEST_NOTES")
	printf '%s' "$notes" >"$TEST_NOTES"
	;;
esac

echo
if [ -z "$failed" ]; then echo "All tests that ran have passed."; else echo "FAILED:$failed"; fi
[ -s "$TEST_NOTES" ] || echo "Nothing was left out."
sort -u "$TEST_NOTES" | awk -F '\t' '
	$1 != reason { printf "%sLeft out, %s:\n ", (NR > 1 ? "\n" : ""), $1; reason = $1; width = 0; comma = "" }
	width + length($2) > 94 { printf ",\n "; width = 0; comma = "" }
	{ printf "%s %s", comma, $2; width += length($2) + 2; comma = "," }
	END { if (NR > 0) print "" }'
[ -z "$failed" ]
