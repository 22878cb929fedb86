package client_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
)

// A job that cannot become a dead letter runs again, and its failure says so.
func testDeadBlocked(t jobCase) {
	t.ok(t.c.Txn(t.ctx, client.Txn{Then: []client.Fields{
		{"do": "put", "key": t.name + ".dead", "value": "taken"},
	}}, client.WriteOptions{}))
	for _, t.name = range []string{t.name, strings.Repeat("n", 508)} {
		t.push(t.name, "v")
		results := []error{client.GiveUp(nil), errors.New("the last delivery"), nil}
		o := client.WorkOptions{MaxDeliveries: 2, Backoff: time.Millisecond}
		reported := t.work(o, func(_ context.Context, j *client.Job) error {
			return results[j.Deliveries-1]
		})
		if len(reported) != 2 {
			t.Fatal(reported)
		}
		for _, err := range reported {
			e, _ := errors.AsType[*client.JobError](err)
			if e.Dead || !errors.Is(e.Blocked, client.ErrDeadBlocked) ||
				!strings.Contains(e.Error(), "next attempt in") {
				t.Error(e)
			}
		}
	}
}

// A job that gives up after the end of its lease runs again, and the worker corrects its report.
func testGiveUpTooLate(t jobCase) {
	t.push(t.name, "v")
	o := client.WorkOptions{Backoff: time.Millisecond}
	reported := t.work(o, func(ctx context.Context, j *client.Job) error {
		if j.Deliveries > 1 {
			return nil
		}
		t.ok(t.c.Nack(ctx, j.Stack, j.Lease, client.WriteOptions{}))
		return client.GiveUp(nil)
	})
	if len(reported) != 2 || !errors.Is(reported[1], client.ErrLeaseLost) {
		t.Error(reported)
	}
}

// A retry with the key resumes after the first request, and leaves later dead letters alone.
func testRequeueAll(t jobCase) {
	for range 2 {
		t.push(t.name+".dead", slices.Repeat([]string{"v"}, 5001)...)
	}
	o := client.RequeueOptions{WriteOptions: client.WriteOptions{Key: t.name}}
	if r, err := t.c.Requeue(t.ctx, t.name, o); err != nil || r.Moved != 10_000 || r.Left != 2 {
		t.Fatal(r, err)
	}
	t.push(t.name+".dead", "later")
	for range 2 {
		r, err := t.c.RequeueAll(t.ctx, t.name, o)
		if err != nil || r.Moved != 10_002 || r.Size != 10_002 || r.Left != 0 {
			t.Error(r, err)
		}
	}
}
