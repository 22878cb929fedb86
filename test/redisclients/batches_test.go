package redisclients

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hibiken/asynq"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var (
	batchJobs  = flag.Int("batch.jobs", 10_000, "jobs in each bulk operation of TestLargestBatches")
	queueQuota = flag.String("queue.quota", "1MiB", "the quota that TestFullQueueDrains fills")
)

// TestLargestBatches runs the libraries' bulk operations at the default limits. The limits are
// counts, so one node is enough.
func TestLargestBatches(t *testing.T) {
	slow.Nightly(t)
	n := proc.Start(t, proc.Options{Nodes: 1, RESP: true}).Node(1)
	n.WaitStatus("the cluster version", func(s api.Status) bool {
		return s.ClusterVersion == api.ClusterVersion
	})
	t.Run("BullMQ", func(t *testing.T) { runBullMQ(t, "bullmq-batches.mjs", n.RESP, *batchJobs) })
	t.Run("asynq", func(t *testing.T) { runAsynqBatches(t, asynq.RedisClientOpt{Addr: n.RESP}) })
}

func runBullMQ(t *testing.T, script, address string, size int) {
	host, port, _ := strings.Cut(address, ":")
	dir := filepath.Join(installScripts(t), "libraries")
	t.Log(runLibrary(t, dir, nil, "node", script, host, port, fmt.Sprint(size)))
}

func runAsynqBatches(t *testing.T, connection asynq.RedisClientOpt) {
	inspector := asynq.NewInspector(connection)
	defer inspector.Close()
	step := func(name string, operation func(queue string) (int, error), want int) {
		began := time.Now()
		if got, err := operation("default"); got != want || err != nil {
			t.Fatalf("%s: %d tasks, want %d: %v", name, got, want, err)
		}
		t.Log(name, time.Since(began))
	}
	all, archived := *batchJobs, min(*batchJobs, 9_999) // asynq trims its archive
	schedule := func(string) (int, error) {
		return enqueueTasks(connection, asynq.NewTask("mail", nil, asynq.ProcessIn(time.Hour)), all)
	}
	step("Enqueue", schedule, all)
	step("RunAllScheduledTasks", inspector.RunAllScheduledTasks, all)
	step("ArchiveAllPendingTasks", inspector.ArchiveAllPendingTasks, all)
	step("RunAllArchivedTasks", inspector.RunAllArchivedTasks, archived)
	step("DeleteAllPendingTasks", inspector.DeleteAllPendingTasks, archived)
	step("Enqueue", schedule, all)
	step("ArchiveAllScheduledTasks", inspector.ArchiveAllScheduledTasks, all)
	step("DeleteAllArchivedTasks", inspector.DeleteAllArchivedTasks, archived)
	step("Enqueue", schedule, all)
	equal(t, "<nil> []", inspector.DeleteQueue("default", true), must(inspector.Queues()))
}

// enqueueTasks enqueues a task up to limit times, from goroutines that each stop at an error. It
// returns how many were acknowledged, and the first error.
func enqueueTasks(connection asynq.RedisClientOpt, task *asynq.Task, limit int) (int, error) {
	connection.PoolSize = 64
	client := asynq.NewClient(connection)
	defer client.Close()
	var sent, acknowledged atomic.Int64
	var producers sync.WaitGroup
	failures := make(chan error, connection.PoolSize)
	for range connection.PoolSize {
		producers.Go(func() {
			for sent.Add(1) <= int64(limit) {
				if _, err := client.Enqueue(task); err != nil {
					failures <- err
					return
				}
				acknowledged.Add(1)
			}
		})
	}
	producers.Wait()
	close(failures)
	return int(acknowledged.Load()), <-failures
}

// TestFullQueueDrains fills the quota with jobs, and only then starts the workers, whose scripts
// the cluster has never seen.
func TestFullQueueDrains(t *testing.T) {
	t.Parallel()
	follower := func(t *testing.T) string {
		c, _ := startCluster(t, false, append(stableLeader, "--max-data-bytes", *queueQuota)...)
		return c.Followers()[0].RESP
	}
	for _, size := range []int{1, 1000} { // a tiny job frees less than its events add
		t.Run(fmt.Sprint("BullMQ/bytes=", size), func(t *testing.T) {
			runBullMQ(t, "bullmq-quota.mjs", follower(t), size)
		})
	}
	t.Run("asynq", func(t *testing.T) {
		connection := asynq.RedisClientOpt{Addr: follower(t)}
		task := asynq.NewTask("mail", make([]byte, 2000))
		enqueued, err := enqueueTasks(connection, task, 10_000_000)
		if t.Log(enqueued, "tasks, then", err); enqueued < 100 ||
			!strings.Contains(fmt.Sprint(err), "OOM") {
			t.Fatal("the tasks have not filled the quota")
		}
		var ran atomic.Int64
		serveAsynq(t, connection, func(context.Context, *asynq.Task) error { ran.Add(1); return nil },
			func(q *asynq.QueueInfo) bool { return q.Size == 0 })
		equal(t, fmt.Sprint(enqueued, 1), ran.Load(), must(enqueueTasks(connection, task, 1)))
	})
}
