package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// afterCancel has the jobs that one cancel leaves of 1,003. It deletes them from the back.
const afterCancel = "1 2 3"

// A cluster of the last release goes to this release with the hold, back again, and then forward
// for good. Ordered groups run, and rivals share a lock, all the time. One more lock is held from
// the beginning to the end.
func TestRollbackUnderGroupsAndLocks(t *testing.T) {
	t.Parallel()
	old := proc.LastRelease(t).Binary
	c := proc.Start(t, proc.Options{
		Binary: old, Flags: append([]string{noRepair}, e2e.ShortLogFlags...),
	})
	awaitClusterVersion(c, api.MinClusterVersion)
	l := &orderedLoad{t: t, client: e2e.NewClient(t, proc.Timeout, c.URLs()...)}
	held, err := l.client.Lock(t.Context(), "held", client.LockOptions{TTL: proc.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	for i, step := range []struct {
		binary  string
		flags   []string
		version uint64
	}{
		{proc.Binary(t), []string{holdFlag}, api.MinClusterVersion},
		{old, nil, api.MinClusterVersion},
		{proc.Binary(t), nil, api.ClusterVersion},
	} {
		for _, n := range c.Nodes {
			l.run(func() {
				e2e.RestartAs(n, step.binary, step.flags...)
				if n == c.Node(3) {
					awaitClusterVersion(c, step.version)
				}
			})
			if got := l.cancelOnce(fmt.Sprint("backlog-", i, "-", n.ID)); got != afterCancel {
				t.Errorf("step %d, node %d: a cancel leaves the jobs %s", i, n.ID, got)
			}
			e2e.WaitEqual(t, c.URLs())
		}
	}
	if err := errors.Join(context.Cause(held.Context()), held.Unlock()); err != nil {
		t.Errorf("the lock that was held throughout: %v", err)
	}
	t.Logf("%d jobs, %d grants of the lock", l.done.Load(), l.grants.Load())
}

// orderedLoad runs numbered jobs in groups with a concurrency of 1, and passes a lock around.
type orderedLoad struct {
	t      *testing.T
	client *client.Client

	groups [3]struct {
		pushed, done atomic.Int64
		isRunning    atomic.Bool
	}
	done atomic.Int64 // the jobs of all groups

	isLocked      atomic.Bool
	token, grants atomic.Uint64
}

type orderedJob struct{ Group, Number int64 }

// run keeps up the load during step and for a while after it, and then lets all jobs finish.
func (l *orderedLoad) run(step func()) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var stop atomic.Bool
	var clients, worker sync.WaitGroup
	defer worker.Wait()
	defer clients.Wait()
	defer cancel()
	repeat := func(do func() error) {
		for !stop.Load() && ctx.Err() == nil {
			if err := do(); err != nil {
				l.t.Error(err)
				return
			}
		}
	}
	jobs := client.NewJobs[orderedJob](l.client, "ordered")
	clients.Go(func() { repeat(func() error { return l.pushRound(ctx, jobs) }) })
	for range 2 {
		clients.Go(func() { repeat(func() error { return l.takeLock(ctx) }) })
	}
	drain := make(chan struct{})
	worker.Go(func() {
		err := jobs.Work(ctx, l.runJob, client.WorkOptions{
			Concurrency: 6, Lease: proc.Timeout, Backoff: time.Millisecond, Drain: drain,
			OnError: func(error) {}, // jobs fail on purpose, and nodes restart
		})
		if err != nil {
			l.t.Error(err)
		}
	})
	l.awaitProgress()
	step()
	l.awaitProgress()
	stop.Store(true)
	clients.Wait()
	poll.Eventually(l.t, "the end of all jobs", func() bool {
		return l.backlog() == 0 || l.t.Failed()
	})
	close(drain)
	worker.Wait()
	if l.t.Failed() {
		l.t.FailNow()
	}
}

func (l *orderedLoad) awaitProgress() {
	jobs, grants := l.done.Load()+20, l.grants.Load()+5
	poll.Eventually(l.t, "more jobs and grants", func() bool {
		return l.done.Load() >= jobs && l.grants.Load() >= grants || l.t.Failed()
	})
}

// backlog returns the number of jobs that have not succeeded yet.
func (l *orderedLoad) backlog() (jobs int64) {
	for i := range l.groups {
		jobs += l.groups[i].pushed.Load() - l.groups[i].done.Load()
	}
	return jobs
}

// pushRound adds a job to each group, unless the worker has enough to do.
func (l *orderedLoad) pushRound(ctx context.Context, jobs *client.Jobs[orderedJob]) error {
	if l.backlog() > 30 {
		time.Sleep(time.Millisecond)
		return nil
	}
	for i := range l.groups {
		job := orderedJob{int64(i), l.groups[i].pushed.Add(1)}
		_, err := jobs.Enqueue(ctx, job, client.EnqueueOptions{Group: fmt.Sprint(i), GroupConcurrency: 1})
		if err != nil {
			return err
		}
	}
	return nil
}

// runJob checks that a job runs alone in its group, and in order. Every fifth job fails once.
func (l *orderedLoad) runJob(_ context.Context, job orderedJob, j *client.Job) error {
	g := &l.groups[job.Group]
	if g.isRunning.Swap(true) {
		l.t.Errorf("%+v runs beside another job of its group", job)
	}
	defer g.isRunning.Store(false)
	if last := g.done.Load(); job.Number != last+1 {
		l.t.Errorf("%+v runs after job %d", job, last)
	}
	time.Sleep(time.Millisecond) // so that an overlap would show
	if job.Number%5 == 0 && j.Deliveries == 1 {
		return errors.New("the first attempt fails")
	}
	g.done.Add(1)
	l.done.Add(1)
	return nil
}

// takeLock checks that the lock has one holder at a time, and that its tokens rise.
func (l *orderedLoad) takeLock(ctx context.Context) error {
	lock, err := l.client.Lock(ctx, "shared", client.LockOptions{
		TTL: proc.Timeout, OnError: func(error) {}, // nodes restart
	})
	if err != nil {
		return err
	}
	if l.isLocked.Swap(true) {
		l.t.Errorf("the holder of token %d is not alone", lock.Token)
	}
	if last := l.token.Swap(lock.Token); lock.Token <= last {
		l.t.Errorf("token %d follows token %d", lock.Token, last)
	}
	time.Sleep(time.Millisecond) // so that an overlap would show
	l.isLocked.Store(false)
	l.grants.Add(1)
	return lock.Unlock()
}

// cancelOnce pushes 1,003 ordered jobs, sends one cancel, and returns the jobs that then run.
func (l *orderedLoad) cancelOnce(stack string) string {
	must := func(_ any, err error) {
		l.t.Helper()
		if err != nil {
			l.t.Fatal(err)
		}
	}
	ctx := l.t.Context()
	var values [][]byte
	for n := range 1003 {
		values = append(values, fmt.Append(nil, n+1))
	}
	must(l.client.Push(ctx, stack, values, client.PushOptions{Group: "a", GroupConcurrency: 1}))
	must(l.client.CancelGroup(ctx, stack, "a", client.WriteOptions{}))
	var ran []string
	for {
		r, err := l.client.Reserve(ctx, stack, client.ReserveOptions{Lease: time.Hour})
		must(r, err)
		if r.Empty {
			return strings.Join(ran, " ")
		}
		ran = append(ran, string(r.Value))
		must(l.client.Ack(ctx, stack, r.Lease, client.WriteOptions{}))
	}
}
