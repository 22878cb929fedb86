#!/bin/sh
# Runs the parts of the test suite that its arguments name, one after another. Each package gets a
# line with its time, and with the CPU time of its tests and their processes. It then prints the ten
# slowest tests, and what was left out and why. The Makefile calls it from the root of the repository.
# It installs nothing. ALL_PACKAGES has ./... and the slow packages that this pattern leaves out.
#
# CONTRIBUTING.md explains the variables TEST_*.
set -u
GO=${GO:-go}
temp=$(mktemp -d) || exit 1
export TEST_BINARY="$temp/drystone"
: >"$temp/notes"
: >"$temp/durations"
trap 'rm -rf "$temp"' EXIT
trap 'exit 130' INT TERM

# gotest never takes results from the cache, since it measures. `make check` runs vet. More packages
# than cores run at a time, since tests of clusters mostly wait. GOGC speeds up the compiler and the
# linker.
gotest() {
	GOGC=400 "$temp/report" "$temp" \
		$GO test -json -exec "$temp/report -exec" -count=1 -vet=off -p 4 -timeout "${TEST_TIMEOUT:-60m}" "$@"
}

# note records a reason, and what is left out for it.
note() { printf '%s\t%s\n' "$1" "$2" >>"$temp/notes"; }

# lacks is slow.Lacks for a whole suite.
lacks() {
	note "missing $1" "$2"
	[ -z "${TEST_COMPLETE:-}" ]
}

suite_unit() { gotest ./... || result=1; }

suite_simulator() {
	TEST_SLOW=1 gotest -p 2 ./internal/proof/sim ./test/mutants ./internal/proof/seeds \
		./internal/core/etcdraft || result=1
}

suite_e2e() { TEST_SLOW=1 gotest -p 2 ./test/e2e/*/ || result=1; }

suite_framework() {
	TEST_SLOW=1 gotest ./drystonetest ./test/framework ./internal/proof/loopcheck || result=1
	for module in examples/*/go.mod test/outbox/go.mod; do
		(cd "${module%/go.mod}" && gotest ./...) || result=1
	done
}

suite_commands() {
	TEST_SLOW=1 gotest -p 2 ./cmd/drystone ./test/docs ./test/deploy ./internal/proof/torture \
		./test/crossarch || result=1
}

suite_clients() {
	(cd test/redisclients && TEST_SLOW=1 gotest -parallel 4 -skip TestPlannedHandover .) || result=1
	TEST_SLOW=1 gotest ./test/languages || result=1
	(cd bench && gotest ./...) || result=1
}

# suite_handover is a part of its own, so that it can have the machine to itself.
suite_handover() {
	(cd test/redisclients && TEST_SLOW=1 gotest -run TestPlannedHandover .) || result=1
}

# race runs tests with the race detector, which also turns on the deep checks of package raft.
race() {
	if [ "$($GO env CGO_ENABLED)" != 1 ] || ! command -v "$($GO env CC | cut -d ' ' -f 1)" >/dev/null; then
		lacks "a C compiler" "the race detector" || result=1
		return
	fi
	# A program would wait a second before it ends, and the tests start hundreds.
	export GORACE=atexit_sleep_ms=10
	TEST_SLOW=1 gotest -race -p 3 -parallel 2 "$@" || result=1
	gotest -race -run 'TestSizes|TestPrepareBesideAppend' ./internal/proof/sim ./internal/storage/wal ||
		result=1
}

# suite_race covers the packages whose goroutines serve a request. The released service that it
# skips is a program of its own, built without the detector.
suite_race() {
	longest='./test/framework ./internal/protocol/web'
	if [ -z "${TEST_NIGHTLY:-}" ]; then
		note "for a release (make nightly runs them)" "the race detector in $longest"
		longest=
	fi
	race -skip TestReleasedService . ./client $longest $(printf './internal/%s ' node node/transport \
		protocol/storeresp service/application gateway gateway/budget base/logqueue protocol/server \
		protocol/pubsub protocol/watch protocol/storehttp protocol/web/http1 importclient)
}

# suite_raceall leaves out only what has no goroutines that share memory, or runs other programs.
suite_raceall() {
	without='raft|drystonetest|internal/(core/(api|etcdraft|health|host|members|membership|operation|replica|search)'
	without="$without|base/codec|service/exact|storage|storage/wal"
	without="$without|proof/(seeds|sim))|test/(contract|deploy|docs|e2e.*|explore)"
	without="$without|test/(goldenlog|languages|mutants|tidy)"
	race $($GO list $ALL_PACKAGES | grep -vE "^$($GO list -m)/($without)\$")
}

suite_browser() {
	for program in chromium chromium-browser google-chrome; do
		if command -v $program >/dev/null; then
			(cd test/browser && gotest .) || result=1
			return
		fi
	done
	lacks chromium "the browser tests" || result=1
}

# keep_busy starts processes that compute until the suite ends: BUSY of them, or one for each core.
keep_busy() {
	for _ in $(seq "${BUSY:-$(getconf _NPROCESSORS_ONLN)}"); do
		while kill -0 $$; do :; done >/dev/null 2>&1 &
	done
}

# suite_stress repeats the tests that are new or changed since the commit BASE, on busy cores.
suite_stress() {
	$GO run ./internal/testkit/slow/changed "$BASE" >"$temp/changed" || result=1
	[ -s "$temp/changed" ] || echo "No test is new or changed since $BASE."
	keep_busy
	while read -r dir tests; do
		(cd "$dir" && TEST_SLOW=1 gotest -count="$TIMES" -timeout 0 -run "$tests" . </dev/null) || result=1
	done <"$temp/changed"
}

# suite_stressall repeats all packages whose tests start a node, on busy cores. Those that need a
# sandbox are left to their own targets.
suite_stressall() {
	keep_busy
	for module in . test/redisclients test/browser; do
		if [ $module = . ]; then all=$ALL_PACKAGES; else all=./...; fi
		packages=$($GO list -C $module -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' $all |
			grep -E ' .*(testkit/(localcluster|pipenet|proc)|protocol/server|drystone/drystonetest)\b' |
			cut -d ' ' -f 1 | grep -vE '/test/(hosts|kubernetes|network)$')
		(cd $module && TEST_SLOW=1 gotest -p 3 -count="$TIMES" -timeout "${TEST_TIMEOUT:-0}" $packages) || result=1
	done
}

echo "Building drystone and the tests. With an empty build cache, this takes a few minutes."
GOGC=400 $GO build -o "$temp/" ./cmd/drystone ./internal/testkit/slow/report || exit 1

failed=
for suite in "$@"; do
	result=0
	"suite_$suite" || result=1
	[ $result = 0 ] || failed="$failed $suite"
done

slow=$(grep -c '^slow ' "$temp/notes")
lacking=$(sort -u "$temp/notes" | grep -v '^slow ')

echo
echo "The slowest tests:"
sort -rn "$temp/durations" | head -n 10
echo
if [ -z "$failed" ]; then echo "All tests that ran have passed."; else echo "FAILED:$failed"; fi
[ -n "$lacking" ] || [ $slow != 0 ] || echo "Nothing was left out."
printf '%s' "$lacking" | awk -F '\t' '
	$1 != reason { printf "%sLeft out, %s:\n ", (NR > 1 ? "\n" : ""), $1; reason = $1; width = 0; comma = "" }
	width > 0 && width + length($2) > 94 { printf ",\n "; width = 0; comma = "" }
	{ printf "%s %s", comma, $2; width += length($2) + 2; comma = "," }
	END { if (NR > 0) print "" }'
[ $slow = 0 ] || echo "Left out the slow tests: make test-slow runs them."
[ -z "$failed" ]
