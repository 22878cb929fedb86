// Package faults tests the guarantees to clients and workers while processes are killed or paused,
// links fail and disks hang.
//
// Flags make the tests longer. In this directory, with TEST_SLOW=1 in the environment:
//
//	go test . -run Chaos -chaos.runs 20
//	go test . -run 'TestOnce$' -once.ops 2000 -once.kills 20 -once.late 60s -timeout 1h -v
//	go test . -run TestCurl -curl.kills 10 -v
//	go test . -run TestWorkers -workers.items 1000 -workers.kills 200 -v
//	go test . -run TestSupervised -supervised.full -v
//	go test . -run TestKeyless -keyless.pushes 10000 -keyless.kills 50 -v
//	go test . -run TestDelayedJobs -delayed.jobs 100000 -delayed.over 30s -delayed.kills 5 -v
//	go test . -run TestBeanstalkd -beanstalkd.seeds 20 -beanstalkd.moments 20 -v
//	go test . -run TestFreeze -freezes 500 -timeout 1h -v
//	go test . -run TestParted -parted.rounds 20 -v
//	go test . -run TestSessions -sessions.opened 10000 -sessions.max 100 -v
//	go test . -run TestSlowLink -slowlink.kb 9000 -v
//	go test . -run TestWatchers -watchers 50 -watchers.kills 10 -v
package faults

import (
	"fmt"
	"os"
	"testing"

	"github.com/drystone-store/drystone/test/e2e"
)

func TestMain(m *testing.M) {
	if name := os.Getenv(workerName); name != "" { // this process is one of TestWorkers
		if err := work(name); err != nil {
			fmt.Fprintln(os.Stderr, name, err)
			os.Exit(1)
		}
		return
	}
	if endpoints := os.Getenv(repeatEndpoints); endpoints != "" { // a host of TestRepeatUnderKills
		fmt.Fprintln(os.Stderr, "Repeat returned:", repeatEverySecond(endpoints))
		os.Exit(1)
	}
	e2e.Main(m)
}
