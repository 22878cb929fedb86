package slow

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
)

const longReason = "long (they run without -short)"

// Long skips the test under the flag -short. It is for a test that takes more than about 0.3 s.
func Long(tb testing.TB) {
	tb.Helper()
	if testing.Short() && !isSampling && !isComplete() {
		skip(tb, longReason)
	}
}

// Overlap lets three parallel tests run for each core, unless the flag -parallel is given. Call it
// in TestMain.
func Overlap() {
	flag.Parse()
	isGiven := false
	flag.Visit(func(f *flag.Flag) { isGiven = isGiven || f.Name == "test.parallel" })
	if !isGiven {
		setFlag("test.parallel", strconv.Itoa(3*runtime.GOMAXPROCS(0)))
	}
}

// SerializeBubbles limits the process to one running goroutine if the race detector is on. The
// detector can crash when two threads run the expired timers of one bubble of testing/synctest
// (go.dev/issue/78156). It still finds races, because it looks for missing synchronization.
func SerializeBubbles() {
	if RaceEnabled {
		runtime.GOMAXPROCS(1)
	}
}

// CollectLess makes the garbage collector run less often, which speeds up tests that compute much
// on a small heap. Call it in TestMain. It does nothing in a run of benchmarks, because it would
// make their results look too good.
func CollectLess() {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(800)
	}
}

// Rounds returns how many seeds or inputs a test should try. It returns all in CI, when slow tests
// are requested, and when a flag of the package's own is set, such as a number of seeds. Otherwise
// it returns few.
func Rounds[N int | int64 | uint64](few, all N) N {
	if isComplete() || isAsked() || hasOwnFlag() {
		return all
	}
	return few
}

func hasOwnFlag() (found bool) {
	flag.Visit(func(f *flag.Flag) { found = found || !strings.HasPrefix(f.Name, "test.") })
	return found
}

func isComplete() bool { return os.Getenv(completeVariable) != "" }
