package faults

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	callsLimit = client.QueueLimit{Concurrency: 2}
	mailsLimit = client.QueueLimit{Rate: 40, Per: time.Second}
)

// limitedWorkers take jobs from the stacks "calls" and "mails", and count their deliveries.
type limitedWorkers struct {
	t            *testing.T
	calls, mails atomic.Int64
}

// reserve waits for a job. It returns false if ctx has ended, or the test has failed.
func (w *limitedWorkers) reserve(ctx context.Context, c *client.Client, stack string) (
	job client.Reserved, ok bool,
) {
	for ctx.Err() == nil && !w.t.Failed() {
		job, err := c.Reserve(ctx, stack, client.ReserveOptions{Lease: time.Hour, Wait: time.Minute})
		if err == nil && !job.Empty {
			return job, true
		}
		w.check(ctx, err)
	}
	return job, false
}

func (w *limitedWorkers) check(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		w.t.Error(err)
	}
}

// cycleCalls reserves and returns jobs until ctx ends, and counts the open leases in between.
func (w *limitedWorkers) cycleCalls(ctx context.Context, c *client.Client) {
	for {
		job, ok := w.reserve(ctx, c, "calls")
		if !ok {
			return
		}
		w.calls.Add(1)
		stack, _, err := c.GetStack(ctx, "calls", client.ReadOptions{})
		w.check(ctx, err)
		if stack.Reserved > uint64(callsLimit.Concurrency) {
			w.t.Errorf("the stack has more leases than its limit allows: %+v", stack)
		}
		_, err = c.Nack(ctx, "calls", job.Lease, client.WriteOptions{})
		w.check(ctx, err)
	}
}

// holdMails reserves count jobs. It leaves their leases open, so that the list of leases has the
// log time of every delivery.
func (w *limitedWorkers) holdMails(ctx context.Context, c *client.Client, count int) {
	for range count {
		if _, ok := w.reserve(ctx, c, "mails"); !ok {
			return
		}
		w.mails.Add(1)
	}
}

// TestQueueLimitUnderLeaderKill kills the leader while workers wait at both kinds of limit. That
// node then gets a snapshot, and leads again. The checks use log time, which load does not blur.
func TestQueueLimitUnderLeaderKill(t *testing.T) {
	t.Parallel()
	const hosts, mailsPerHost = 3, 15 // in each of two rounds
	cluster := e2e.StartUpgraded(t, proc.Options{Flags: e2e.ShortLogFlags})
	c := e2e.NewClient(t, proc.Timeout, cluster.URLs()...)
	jobs := slices.Repeat([][]byte{[]byte("job")}, 100)
	for stack, limit := range map[string]client.QueueLimit{"calls": callsLimit, "mails": mailsLimit} {
		if _, err := c.SetLimit(t.Context(), stack, limit, client.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Push(t.Context(), stack, jobs, client.PushOptions{}); err != nil {
			t.Fatal(err)
		}
	}

	w := &limitedWorkers{t: t}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	startOnEachHost := func(work func(*client.Client)) {
		urls := cluster.URLs()
		for i := range hosts {
			c := e2e.NewClient(t, proc.Timeout, slices.Concat(urls[i:], urls[:i])...)
			running.Go(func() { work(c) })
		}
	}
	holdMails := func(c *client.Client) { w.holdMails(ctx, c, mailsPerHost) }
	awaitDeliveries := func(mails int64) {
		t.Helper()
		calls := w.calls.Load() + 10
		poll.Eventually(t, "deliveries from both stacks", func() bool {
			return w.calls.Load() >= calls && w.mails.Load() >= mails || t.Failed()
		})
	}
	startOnEachHost(func(c *client.Client) { w.cycleCalls(ctx, c) })
	startOnEachHost(holdMails)
	awaitDeliveries(10)

	killed := cluster.WaitLeader()
	killed.Kill()
	leader := cluster.WaitLeader()
	e2e.Churn(t, leader, e2e.NodeStatus(t, leader).LastIndex, 1)
	killed.Start()
	killed.WaitReady()
	startOnEachHost(holdMails)
	poll.Eventually(t, "the restarted node leads", func() bool {
		_, status := e2e.RunCommand(t, "leader", "transfer", fmt.Sprint(killed.ID),
			"--endpoints", leader.HTTP)
		return status == 0
	})
	if e2e.CountRestores(killed) == 0 {
		t.Error("the killed node has not restored a snapshot")
	}
	awaitDeliveries(2 * hosts * mailsPerHost)
	stop()
	running.Wait()
	checkMailRate(t, c, 2*hosts*mailsPerHost)
	e2e.WaitEqual(t, cluster.URLs())
}

// checkMailRate checks the log times at which the open leases of "mails" began.
func checkMailRate(t *testing.T, c *client.Client, deliveries int) {
	list, err := c.Leases(t.Context(), "mails", client.LeasesOptions{Limit: 1000})
	if err != nil || len(list.Leases) != deliveries {
		t.Fatalf("the stack has %d leases, want %d (%v)", len(list.Leases), deliveries, err)
	}
	burst := mailsLimit.Rate/10 + 1
	for count, period := range map[int]time.Duration{
		mailsLimit.Rate: mailsLimit.Per, burst: time.Millisecond,
	} {
		for i, last := range list.Leases[count:] {
			if span := list.Leases[i].Running - last.Running; span < period {
				t.Fatalf("%d deliveries in %v exceed the limit %+v", count+1, span, mailsLimit)
			}
		}
	}
}
