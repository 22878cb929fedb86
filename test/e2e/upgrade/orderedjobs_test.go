package upgrade

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// One worker runs through an upgrade. It gives up ordered jobs as the last release does, until the
// cluster version has risen.
func TestOrderedJobsThroughAnUpgrade(t *testing.T) {
	t.Parallel()
	cluster := proc.Start(t, proc.Options{Nodes: 1, Binary: proc.LastRelease(t).Binary})
	c, err := client.New(client.Options{Endpoints: cluster.URLs()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var retried atomic.Uint64 // the highest delivery after which the worker has announced a retry
	o := client.WorkOptions{Backoff: -1, OnError: func(err error) {
		if failure, ok := errors.AsType[*client.JobError](err); ok && !failure.Dead {
			retried.Store(failure.Job.Deliveries)
		}
	}}
	var worker sync.WaitGroup
	defer worker.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	worker.Go(func() {
		do := func(context.Context, int, *client.Job) error { return nil }
		if err := client.NewJobs[int](c, "ledger").Work(ctx, do, o); err != nil {
			t.Error(err)
		}
	})
	enqueueUndecodable := func() {
		ordered := client.EnqueueOptions{Group: "anna", GroupConcurrency: 1}
		if _, err := client.NewJobs[string](c, "ledger").Enqueue(ctx, "text", ordered); err != nil {
			t.Fatal(err)
		}
	}
	hasDead := func(count int) func() bool {
		return func() bool {
			dead, _ := c.ListDead(ctx, "ledger", client.ListDeadOptions{})
			return len(dead.Items) == count
		}
	}

	enqueueUndecodable()
	poll.Eventually(t, "a dead letter on the last release", hasDead(1))

	e2e.RestartAs(cluster.Node(1), proc.Binary(t), holdFlag)
	enqueueUndecodable()
	poll.Eventually(t, "a dead letter during the hold", hasDead(2))

	e2e.RestartAs(cluster.Node(1), proc.Binary(t))
	awaitClusterVersion(cluster, api.ClusterVersion)
	enqueueUndecodable()
	poll.Eventually(t, "retries beyond the default limit", func() bool {
		return retried.Load() > client.DefaultMaxDeliveries
	})
	if !hasDead(2)() {
		t.Error("the job has become a dead letter after the upgrade")
	}
}
