// Package e2e has the shared support for tests that run real processes over loopback. The tests are
// in four packages below it, which run side by side: upgrade, limits, operations and faults.
//
// All four accept the flags -engine and -quiet, as does package contract, which has the few such
// tests that `go test ./...` runs. In this directory:
//
//	TEST_SLOW=1 go test ./*/ -timeout 1h -args -engine etcd
package e2e

import (
	"flag"
	"os"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	engine = flag.String("engine", "", "the --engine of every node")

	// Quiet tightens the time bounds of the tests, for a machine on which nothing else runs.
	Quiet = flag.Bool("quiet", false, "the machine is idle: use the default timeouts")
)

// Main implements TestMain for each of the test packages. It applies the common flags, runs the
// tests, and exits.
func Main(m *testing.M) {
	flag.Parse()
	if *engine != "" {
		// The nodes read this flag from the environment, which they inherit.
		os.Setenv("DRYSTONE_ENGINE", *engine)
	}
	if *Quiet {
		os.Setenv(proc.ElectionVariable, proc.DefaultElection)
	}
	slow.Overlap()
	os.Exit(proc.Main(m))
}

// ShortLogFlags make a node take snapshots and compact its log early.
var ShortLogFlags = []string{"--snapshot-entries", "200", "--snapshot-bytes", "64KiB",
	"--trailing-bytes", "4KiB", "--segment-bytes", "64KiB"}

// MaxLateness returns how long after its deadline an answer may arrive. It is generous, since the
// machine may be busy with other things.
func MaxLateness() time.Duration {
	if *Quiet {
		return 250 * time.Millisecond
	}
	return 20 * time.Second
}
