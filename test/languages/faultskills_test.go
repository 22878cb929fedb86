package languages

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	killsJobs    = flag.Int("kills.jobs", 5000, "the jobs of TestFaultsKilledNodesAtLength")
	killsNodes   = flag.Int("kills.nodes", 20, "how often TestFaultsKilledNodesAtLength kills a node")
	killsWorkers = flag.Int("kills.workers", 4, "the processes of TestFaultsKilledNodesAtLength")
)

// Jobs with a single delivery run through kills of nodes, and none becomes a dead letter without a
// run. Three kills hit each node once, and so the leader and the worker's node.
func TestFaultsKilledNodes(t *testing.T) {
	t.Parallel()
	for _, kind := range workerKinds {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			killNodes(t, kind, 150, 3, 1)
		})
	}
}

func TestFaultsKilledNodesAtLength(t *testing.T) {
	slow.Nightly(t)
	for _, kind := range workerKinds {
		t.Run(kind.name, func(t *testing.T) {
			killNodes(t, kind, *killsJobs, *killsNodes, *killsWorkers)
		})
	}
}

// killNodes kills the nodes in turn, which is the order in which most workers fail over.
func killNodes(t *testing.T, kind workerKind, jobs, kills, workers int) {
	if kills < 1 || jobs < kills {
		t.Fatalf("%d jobs and %d kills: the test needs a kill, and a job for each kill", jobs, kills)
	}
	r := newTrial(t, kind, proc.Options{Flags: []string{"--election", proc.DefaultElection}})
	r.lease = 30 * time.Second // the workers' default
	r.startNodes()
	for range workers {
		r.startWorker()
	}
	start := time.Now()
	leaderKills, busyKills := 0, 0
	for kill := range kills {
		victim := r.cluster.Nodes[kill%len(r.cluster.Nodes)]
		if victim == r.cluster.WaitLeader() {
			leaderKills++
		}
		// Each kill gets jobs of its own, so that slow restarts cannot leave the last kills without any.
		var batch []string
		for number := len(r.jobs); number < jobs*(kill+1)/kills; number++ {
			batch = append(batch, fmt.Sprint(number))
		}
		r.push(batch...)
		var waiting uint64
		r.await("the workers begin the batch", func() bool {
			waiting = r.stack(trialStack).Size
			return waiting < uint64(len(batch))
		})
		if waiting > 0 {
			busyKills++
		}
		victim.Restart()
		r.cluster.WaitReady()
	}
	r.awaitIdle()
	elapsed := time.Since(start)
	r.stopWorkers()

	withoutRun, ranTwice := 0, 0
	for _, runs := range r.completedRuns() {
		if runs == 0 {
			withoutRun++
		}
		if runs > 1 {
			ranTwice++
		}
	}
	t.Logf("%d jobs in %v with %d kills (%d of the leader, %d with a backlog): "+
		"%d dead letters, %d jobs without a run, %d ran twice", jobs, elapsed.Round(time.Second),
		kills, leaderKills, busyKills, r.stack(trialStack+".dead").Size, withoutRun, ranTwice)
	if withoutRun+ranTwice > 0 {
		t.Error("each job must run exactly once")
	}
}
