// Package e2e tests real processes over loopback: what users do, and what goes wrong in production.
// The runs of `make test` and `make test-slow` are short. Flags make them longer. In this
// directory, with TEST_SLOW=1 in the environment:
//
//	go test . -run Chaos -chaos.runs 20
//	go test . -engine etcd
//	go test . -run GrowReplaceShrink -members.rounds 10 -v
//	go test . -run 'TestHandOver|TestFailover' -failovers 20 -v
//	go test . -run 'TestOnce$' -once.ops 2000 -once.kills 20 -once.late 60s -timeout 1h -v
//	go test . -run TestCurl -curl.kills 10 -v
//	go test . -run TestWorkers -workers.items 1000 -workers.kills 200 -v
//	go test . -run TestSupervised -supervised.full -v
//	go test . -run TestKeyless -keyless.pushes 10000 -keyless.kills 50 -v
//	go test . -run TestDelayedJobs -delayed.jobs 100000 -delayed.over 30s -delayed.kills 5 -v
//	go test . -run TestBeanstalkd -beanstalkd.seeds 20 -beanstalkd.moments 20 -v
//	go test . -run TestFreeze -freezes 500 -timeout 1h -v
//	go test . -run TestParted -parted.rounds 20 -v
//	go test . -run TestClientStall -client.stall 1m -v
//	go test . -run TestClientSpeed -client.for 30m -timeout 1h -v
//	go test . -run TestSessions -sessions.opened 10000 -sessions.max 100 -v
//	go test . -run TestRepairFlippedBits -repair.places 20 -timeout 1h -v
//	go test . -run TestSlowLink -slowlink.kb 9000 -v
//	go test . -run TestWatchers -watchers 50 -watchers.kills 10 -v
package e2e

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/proc"
)

var (
	engine = flag.String("engine", "", "the --engine of every node")
	quiet  = flag.Bool("quiet", false, "nothing else runs here: judge by default timeouts")
)

// electionTimeout is a flag for tests that fail if there is an election. It is so long that a busy
// machine does not cause one.
func electionTimeout() string {
	if *quiet {
		return "300ms"
	}
	return "1500ms"
}

// steady returns the options of a cluster whose leader stays, unless the test ends it.
func steady() proc.Options { return proc.Options{Flags: []string{"--election", electionTimeout()}} }

func TestMain(m *testing.M) {
	if name := os.Getenv(workerName); name != "" { // this process is one of TestWorkers
		if err := work(name); err != nil {
			fmt.Fprintln(os.Stderr, name, err)
			os.Exit(1)
		}
		return
	}
	runTests(m)
}

func runTests(m *testing.M) {
	flag.Parse()
	if *engine != "" {
		// The nodes read this flag from the environment, which they inherit.
		os.Setenv("DRYSTONE_ENGINE", *engine)
	}
	os.Exit(proc.Main(m))
}
