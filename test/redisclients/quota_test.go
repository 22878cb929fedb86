package redisclients

import (
	"flag"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

var atQuota = flag.Bool("quota.libraries", false, "run all libraries at the quota, not only asynq")

// TestWorkersStartAtTheQuota lets each library's producer fill the quota, and only then starts its
// workers. The producer keeps trying until the workers have run that backlog.
//
// The jobs are small, and the libraries keep no finished jobs. Otherwise a full cluster can stop
// the workers or lose jobs:
//
//   - RQ keeps finished jobs for 500 seconds unless result_ttl is 0, and its worker exits once the
//     reserve is used up.
//   - Celery pops a message, and records it as unacknowledged in a second request. If a producer
//     takes the freed space in between, the worker stops with OOM, and the task is lost. That needs
//     a message of more than 4 KiB, or prefetched messages of more than half the small reserve.
//   - Sidekiq removes a due job from its schedule, and pushes it in a second request, which can get
//     OOM.
func TestWorkersStartAtTheQuota(t *testing.T) {
	scripts := filepath.Join(installScripts(t), "libraries")
	for _, library := range jobLibraries {
		if !*atQuota && library.name != "asynq" {
			continue
		}
		t.Run(library.name, func(t *testing.T) {
			t.Setenv("SHORT_JOBS", "1")
			b := startDrystoneBroker(t, append(stableLeader, "--max-data-bytes", "4MiB")...)
			for _, key := range []string{"a", "b", "c", "d"} { // they leave 64 KiB for jobs
				must(queryServer(b.server(0), 9, "SET", key, make([]byte, 1<<20-16<<10)).Result())
			}
			q := &jobQueue{jobLibrary: library}
			q.beginEvent()
			q.held.Add(1)
			startWorkers := sync.OnceFunc(q.held.Done)
			defer startWorkers()
			q.start(&jobTrial{t: t, broker: b, scripts: scripts}, q)

			full := q.await(t, "a full store", true, func(c jobCounts) bool { return c.failed >= 10 })
			b.(drystoneBroker).cluster.WaitLeader().WaitStatus("the quota", func(s api.Status) bool {
				return s.Health == api.HealthMemoryFull
			})
			backlog := q.current().sent
			startWorkers()
			q.await(t, "the backlog", true, func(c jobCounts) bool {
				return len(c.lost) == 0 || c.lost[0] >= backlog
			})
			end := q.await(t, "the later jobs", false, func(c jobCounts) bool { return len(c.lost) == 0 })
			t.Logf("a backlog of %d jobs and %d later ones ran, %d twice; %d refusals, %d exits",
				full.acknowledged, end.acknowledged-full.acknowledged, end.ranTwice, end.failed, end.exits)
			if full.acknowledged < 50 || q.current().sent == backlog || end.exits > 0 {
				t.Error("want a backlog, enqueues after the start of the workers, and no exits")
			}
		})
	}
}

// await returns the first counts that are done. Meanwhile it may enqueue one job after another.
func (q *jobQueue) await(t *testing.T, what string, produce bool, done func(jobCounts) bool) (
	c jobCounts,
) {
	for end, tick := time.Now().Add(time.Minute), time.Tick(5*time.Millisecond); ; <-tick {
		p := q.current()
		if c = q.count(0); time.Now().After(end) {
			t.Fatalf("timeout while waiting for %s: %+v", what, c)
		} else if p.answered == p.sent && done(c) {
			return c
		} else if p.answered == p.sent && produce {
			q.enqueue(q.newJob())
		}
	}
}
