package languages

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// One worker runs 5,000 jobs of 100 kB while nodes are killed, and loses none. The worker and the
// nodes have their default settings. With an idempotency key for each reserve, the deduplication
// table would be full after about 2,000 jobs.
func TestPythonLargeJobsUnderKills(t *testing.T) {
	slow.Nightly(t)
	const jobs, jobBytes, jobsPerKill = 5000, 100_000, 250
	value := func(i int) string { return fmt.Sprintf("%05d", i) + strings.Repeat("x", jobBytes-5) }

	cluster := e2e.StartUpgraded(t, proc.Options{Flags: []string{"--election", proc.DefaultElection}})
	producer := e2e.NewClient(t, time.Minute, cluster.URLs()...)
	start := time.Now()
	w := startTestWorker(t, "{}", cluster.URLs()...)
	var pushing sync.WaitGroup
	t.Cleanup(pushing.Wait)
	pushing.Go(func() {
		for i := range jobs {
			_, err := producer.Push(t.Context(), "jobs", [][]byte{[]byte(value(i))}, client.PushOptions{})
			if err != nil {
				t.Errorf("push %d: %v", i, err)
				return
			}
		}
	})

	q := newQueue(t, cluster.Node(1))
	awaitDone := func(want int) {
		poll.Eventually(t, fmt.Sprint(want, " jobs are done"), func() bool {
			return q.counts().Done >= want
		}, poll.Every(50*time.Millisecond), poll.Report(func() any { return q.counts() }))
	}
	kills := 0
	for done := jobsPerKill; done < jobs; done += jobsPerKill {
		awaitDone(done)
		// Every second victim is the leader. The others take turns, so the worker's node is hit too.
		victim := cluster.Nodes[kills/2%len(cluster.Nodes)]
		if kills%2 == 0 {
			victim = cluster.WaitLeader()
		}
		victim.Restart()
		victim.WaitReady()
		kills++
	}
	awaitDone(jobs)
	elapsed := time.Since(start)
	w.stop()

	log := w.log()
	for i := range jobs {
		if !strings.Contains(log, finished(value(i))) {
			t.Errorf("job %d has not run", i)
		}
	}
	w.rejectLog("table_full")
	got := q.counts()
	if want := (counts{Done: jobs, Failed: got.Failed}); got != want {
		t.Errorf("the queue has %+v, want %+v", got, want)
	}
	tableBytes := e2e.NodeStatus(t, q.node).RequestsBytes
	if tableBytes > jobs*jobBytes/100 {
		t.Errorf("the deduplication table has %d bytes, so it stores jobs", tableBytes)
	}
	t.Logf("%d jobs in %v with %d kills: %d runs, %d retried requests, %d expired leases, "+
		"%d bytes in the deduplication table", jobs, elapsed.Round(time.Second), kills,
		strings.Count(log, "finished "), strings.Count(log, " failed: "), got.Failed, tableBytes)
}
