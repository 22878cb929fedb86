package client_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestJobs runs each case on a stack or key with its own name, at one real node.
func TestJobs(t *testing.T) {
	slow.Long(t)
	address, stop := oneNode()
	t.Cleanup(stop)
	for name, test := range map[string]func(jobCase){
		"AckedByItself": testAckedByItself,
		"Delayed":       testDelayed, "Priority": testPriority, "Failures": testFailures,
		"LostLeaseInBatch": testLostLeaseInBatch, "Shutdown": testShutdown, "LongPoll": testLongPoll,
		"Timeouts": testTimeouts, "Causes": testCauses, "QueuePages": testQueuePages,
		"Limit": testLimit, "Pause": testPause, "Snooze": testSnooze,
		"DeadBlocked": testDeadBlocked, "GiveUpTooLate": testGiveUpTooLate, "RequeueAll": testRequeueAll,
		"InvalidUniqueNames": testInvalidUniqueNames, "UniqueSteps": testUniqueSteps,
		"CancelAndFree": testCancelAndFree,
		"WorkerLabel":   testWorkerLabel, "GivenUpByOperator": testGivenUpByOperator,
		"LostReplies": testLostReplies, "WrongType": testWrongType, "Lock": testLock,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			endpoint := address
			if name == "LostReplies" {
				endpoint = lossyLine(t, address)
			}
			c, err := client.New(client.Options{Endpoints: []string{endpoint}, Fixed: true})
			must(err)
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			test(jobCase{t, ctx, c, name})
		})
	}
}

type jobCase struct {
	*testing.T
	ctx  context.Context
	c    *client.Client
	name string
}

func (t jobCase) ok(_ any, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

func (t jobCase) push(stack string, values ...string) {
	var all [][]byte
	for _, v := range values {
		all = append(all, []byte(v))
	}
	t.ok(t.c.Push(t.ctx, stack, all, client.PushOptions{}))
}

// work empties the case's stack, and returns the errors that were reported.
func (t jobCase) work(o client.WorkOptions, do func(context.Context, *client.Job) error) (
	reported []error,
) {
	o.UntilEmpty, o.OnError = true, func(err error) { reported = append(reported, err) }
	t.ok(nil, errors.Join(t.c.Work(t.ctx, []string{t.name}, do, o), t.ctx.Err()))
	return reported
}

func testDelayed(t jobCase) {
	r, err := t.c.PushDelayed(t.ctx, t.name, [][]byte{{'a'}, {0xff}},
		client.DelayOptions{At: time.Now().Add(time.Hour)})
	if err != nil || len(r.IDs) != 2 {
		t.Fatal(r, err)
	}
	page, _ := t.c.ListDelayed(t.ctx, t.name, client.ListDelayedOptions{Limit: 1})
	page, err = t.c.ListDelayed(t.ctx, t.name, client.ListDelayedOptions{After: page.Next})
	if d := page.Items; len(d) != 1 || d[0].ID != r.IDs[1] || d[0].Value[0] != 0xff ||
		d[0].DueIn < 50*time.Minute {
		t.Error(page, err)
	}
	for _, want := range []bool{true, false} {
		got, err := t.c.Cancel(t.ctx, t.name, r.IDs[0], client.WriteOptions{})
		if err != nil || got.Cancelled != want {
			t.Error(got, err)
		}
	}
	txn, err := t.c.Txn(t.ctx, client.Txn{Then: []client.Fields{
		{"do": "push", "stack": t.name, "value": "b", "delay_ms": time.Hour},
		{"do": "cancel", "stack": t.name, "id": r.IDs[1]},
		{"do": "describe", "stack": t.name}, {"do": "delayed", "stack": t.name},
	}}, client.WriteOptions{})
	if s := txn.Results; err != nil || len(s[0].IDs) != 1 || !s[1].Cancelled || s[2].Delayed != 1 ||
		len(s[3].DelayedItems) != 1 {
		t.Error(txn, err)
	}
}

func testPriority(t jobCase) {
	stacks := []string{"urgent\xff", "missing", "bulk"}
	t.push(stacks[2], "3", "\xfe")
	t.push(stacks[0], "1", "\xfd")
	got := ""
	t.ok(nil, t.c.Work(t.ctx, stacks, func(ctx context.Context, j *client.Job) error {
		got += j.Stack + string(j.Value)
		return nil
	}, client.WorkOptions{UntilEmpty: true, OnError: func(err error) { t.Error(err) }}))
	if got != "urgent\xff1urgent\xff\xfdbulk3bulk\xfe" {
		t.Errorf("%q", got)
	}
}

func testFailures(t jobCase) {
	t.push(t.name, "poison")
	o := client.WorkOptions{Backoff: time.Millisecond, MaxDeliveries: 3, JobTimeout: time.Millisecond}
	var got []string
	for _, err := range t.work(o, func(ctx context.Context, j *client.Job) error {
		switch j.Deliveries {
		case 1:
			panic("no")
		case 2:
			runtime.Goexit()
		}
		<-ctx.Done()
		return ctx.Err()
	}) {
		if e, ok := errors.AsType[*client.JobError](err); ok {
			got = append(got, fmt.Sprint(e.Backoff, e.Dead))
		}
	}
	dead, err := t.c.Size(t.ctx, t.name+".dead", client.ReadOptions{})
	if dead != 1 || !slices.Equal(got, []string{"1ms false", "2ms false", "0s true"}) {
		t.Error(got, dead, err)
	}
}

func testLostLeaseInBatch(t jobCase) {
	const n = 300
	t.push(t.name, make([]string, n)...)
	var calls atomic.Int64
	var together sync.WaitGroup
	together.Add(n)
	o := client.WorkOptions{Concurrency: n, Lease: time.Hour, Backoff: -1}
	reported := t.work(o, func(ctx context.Context, j *client.Job) error {
		switch call := calls.Add(1); {
		case j.Deliveries > 1:
			return nil
		case call%100 == 0:
			t.ok(t.c.Nack(ctx, j.Stack, j.Lease, client.WriteOptions{}))
		case call%50 == 0: // not reported
			t.ok(t.c.Ack(ctx, j.Stack, j.Lease, client.WriteOptions{}))
		}
		together.Done()
		together.Wait()
		return nil
	})
	if len(reported) != 3 || !errors.Is(reported[0], client.ErrLeaseLost) {
		t.Error(reported)
	}
}

func testAckedByItself(t jobCase) {
	const lease = 2 * time.Second
	t.push(t.name, "a")
	t.work(client.WorkOptions{Lease: lease}, func(ctx context.Context, j *client.Job) error {
		if _, err := t.c.Ack(ctx, j.Stack, j.Lease, client.WriteOptions{}); err != nil {
			return err
		}
		time.Sleep(lease / 2)
		// On a busy machine a renewal may time out, but none may be refused.
		if e, refused := errors.AsType[*client.Error](context.Cause(ctx)); refused {
			t.Error(e)
		}
		t.push(t.name+"2", "a")
		for stack, want := range map[string]bool{t.name: true, t.name + "2": false} {
			_, err := t.c.Ack(t.ctx, stack, j.Lease, client.WriteOptions{})
			if e, _ := errors.AsType[*client.Error](err); e == nil || e.Acknowledged != want {
				t.Error(stack, err)
			}
		}
		return nil
	})
}

// However a worker stops, its job is returned uncounted, and it has reserved no other.
func testShutdown(t jobCase) {
	t.push(t.name, "a", "b")
	for _, want := range []error{nil, client.ErrStopWorker, nil} {
		ctx, cancel := context.WithCancel(t.ctx)
		err := t.c.Work(ctx, []string{t.name}, func(ctx context.Context, j *client.Job) error {
			s, _, err := t.c.GetStack(ctx, t.name, client.ReadOptions{})
			if j.Deliveries != 1 || string(j.Value) != "a" || s.Reserved != 1 {
				t.Error(j.Deliveries, j.Value, s, err)
			}
			if want != nil {
				return want
			}
			cancel()
			return ctx.Err()
		}, client.WorkOptions{})
		if cancel(); err != want {
			t.Error(err)
		}
	}
}

// ErrReturnJob and the drain timeout cost no delivery. A function that ignores its timeout is
// reported, and can still finish its job.
func testTimeouts(t jobCase) {
	t.push(t.name, "a")
	drain, reported, calls := make(chan struct{}), make(chan error, 10), 0
	do := func(ctx context.Context, j *client.Job) error {
		if j.Deliveries != 1 {
			t.Errorf("delivery %d after %d calls", j.Deliveries, calls)
		}
		switch calls++; calls {
		case 1:
			return client.ErrReturnJob
		case 2:
			close(drain)
			<-ctx.Done()
			return ctx.Err()
		}
		select {
		case <-reported:
		case <-t.ctx.Done():
		}
		return nil
	}
	t.work(client.WorkOptions{Drain: drain, DrainTimeout: time.Millisecond}, do)
	t.ok(nil, t.c.Work(t.ctx, []string{t.name}, do, client.WorkOptions{
		UntilEmpty: true, JobTimeout: time.Millisecond, OnError: func(err error) { reported <- err },
	}))
	if calls != 3 || t.ctx.Err() != nil {
		t.Error(calls, t.ctx.Err())
	}
}

// A job that arrives after a wait of more than a lease starts with time left.
func testLongPoll(t jobCase) {
	const lease = 2 * time.Second
	t.ok(t.c.PushDelayed(t.ctx, t.name, [][]byte{{}}, client.DelayOptions{Delay: lease}))
	drain := make(chan struct{})
	t.ok(nil, t.c.Work(t.ctx, []string{t.name}, func(ctx context.Context, j *client.Job) error {
		close(drain)
		if left := time.Until(j.Expiry()); left <= 0 || left > lease || ctx.Err() != nil {
			t.Error(left, ctx.Err())
		}
		return nil
	}, client.WorkOptions{Lease: lease, Drain: drain}))
	t.ok(nil, t.ctx.Err())
}

func testLostReplies(t jobCase) {
	t.push(t.name, make([]string, 20)...)
	var deliveries atomic.Uint64
	o := client.WorkOptions{Concurrency: 4, Lease: time.Hour}
	t.work(o, func(_ context.Context, j *client.Job) error {
		deliveries.Add(j.Deliveries)
		return nil
	})
	if n := deliveries.Load(); n != 20 {
		t.Errorf("%d deliveries", n)
	}
}

func testWrongType(t jobCase) {
	t.push("a stack", "x")
	t.ok(t.c.Put(t.ctx, "a key", []byte("x"), client.PutOptions{}))
	_, lockErr := t.c.Lock(t.ctx, "a stack", client.LockOptions{})
	workErr := t.c.Work(t.ctx, []string{"a key"},
		func(context.Context, *client.Job) error { return nil }, client.WorkOptions{})
	for _, err := range []error{lockErr, workErr} {
		if !errors.Is(err, &client.Error{Code: "wrong_type"}) {
			t.Error(err)
		}
	}
}

func testLock(t jobCase) {
	recipe := client.PutOptions{If: client.Condition{Missing: true}, TTL: 100 * time.Millisecond}
	t.ok(t.c.Put(t.ctx, t.name, []byte("by hand"), recipe))
	var token atomic.Uint64
	var all sync.WaitGroup
	for range 5 {
		all.Go(func() {
			l, err := t.c.Lock(t.ctx, t.name, client.LockOptions{TTL: time.Hour})
			if err != nil {
				t.Error(err)
				return
			}
			before := token.Swap(l.Token)
			_, byHand := t.c.Put(t.ctx, t.name, []byte("by hand"), recipe)
			_, again := t.c.Lock(t.ctx, t.name, client.LockOptions{Wait: -1})
			if before >= l.Token || token.Load() != l.Token || again != client.ErrLocked ||
				!errors.Is(byHand, client.ErrRevisionMismatch) {
				t.Error(before, l.Token, byHand, again)
			}
			t.ok(nil, l.Unlock())
		})
	}
	all.Wait()
	l, err := t.c.Lock(t.ctx, t.name, client.LockOptions{TTL: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.ok(t.c.Put(t.ctx, t.name, []byte("stolen"), client.PutOptions{}))
	<-l.Context().Done()
	if cause, err := context.Cause(l.Context()), l.Unlock(); !errors.Is(cause, client.ErrLockLost) ||
		err != client.ErrLockLost {
		t.Error(cause, err)
	}
}

// A job that waits out a rate limit uses no delivery, and lets the next job run.
func testSnooze(t jobCase) {
	t.push(t.name, "limited", "next")
	var ran []string
	err := t.c.Work(t.ctx, []string{t.name}, func(_ context.Context, job *client.Job) error {
		ran = append(ran, string(job.Value))
		if len(ran) > 1 {
			return client.ErrStopWorker
		}
		return client.RetryAfter(time.Hour, client.ErrReturnJob)
	}, client.WorkOptions{MaxDeliveries: 1})
	if !errors.Is(err, client.ErrStopWorker) || !slices.Equal(ran, []string{"limited", "next"}) {
		t.Error(ran, err)
	}
	page, err := t.c.ListDelayed(t.ctx, t.name, client.ListDelayedOptions{})
	if d := page.Items; len(d) != 1 || d[0].Deliveries != 0 || d[0].DueIn < 50*time.Minute {
		t.Error(page, err)
	}
}
