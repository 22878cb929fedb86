package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/client"
)

// Each kind of failure leaves its cause with the job, and the job keeps its ID.
func testCauses(t jobCase) {
	failures := map[string]error{
		"long":  client.GiveUp(errors.New("\xff" + strings.Repeat("é", 1<<20))),
		"\xfe":  fmt.Errorf("wrapped: %w", client.GiveUp(nil)),
		"later": client.RetryAfter(1<<63-1, errors.New("busy")),
	}
	t.push(t.name, "long", "\xfe", "later")
	var ids []uint64
	drain := make(chan struct{})
	reported := t.work(client.WorkOptions{Drain: drain}, func(_ context.Context, j *client.Job) error {
		if ids = append(ids, j.ID); len(ids) == len(failures) {
			close(drain)
		}
		return failures[string(j.Value)]
	})
	if len(reported) != 3 || !strings.HasPrefix(reported[2].Error(), fmt.Sprint("job ", ids[2])) {
		t.Fatalf("%.100v", reported)
	}
	page, err := t.c.ListDead(t.ctx, t.name, client.ListDeadOptions{Limit: 1})
	if err != nil || page.Items[0].Error != "\uFFFD"+strings.Repeat("é", 510) {
		t.Fatal(page, err)
	}
	page, err = t.c.ListDead(t.ctx, t.name, client.ListDeadOptions{After: page.Next})
	if d := page.Items; len(d) != 1 || d[0].Job != ids[1] || string(d[0].Value) != "\xfe" ||
		d[0].Error != "wrapped: the worker gave up" || d[0].FailedAt.IsZero() {
		t.Error(page, err)
	}
	txn, err := t.c.Txn(t.ctx, client.Txn{Then: []client.Fields{
		{"do": "delayed", "stack": t.name}, {"do": "requeue", "stack": t.name, "job": ids[1]},
		{"do": "reserve", "stack": t.name}, {"do": "leases", "stack": t.name},
		{"do": "pause", "stack": t.name}, {"do": "dead", "stack": t.name},
		{"do": "queues", "prefix": t.name},
	}}, client.WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s, want := txn.Results, client.Queue{Name: t.name, Reserved: 1, Delayed: 1, Dead: 1, Paused: true}
	want.HasCounts = true
	want.HasKept = true
	want.Failed = 3
	if d := s[0].DelayedItems[0]; d.Job != ids[2] || d.Error != "busy" || d.DueIn < time.Hour ||
		s[1].Moved != 1 || s[2].Job != ids[1] || s[3].Leases[0].Job != ids[1] || !s[4].Paused ||
		s[5].DeadItems[0].Job != ids[0] || s[6].Queues[0] != want {
		t.Errorf("%+v", s)
	}
}

func testQueuePages(t jobCase) {
	o := client.ListOptions{Prefix: t.name, Limit: 1}
	names := []string{t.name + "\xfe", t.name + "\xff"}
	t.push(names[0], "a")
	t.push(names[1], "a")
	for _, name := range names {
		page, err := t.c.ListQueues(t.ctx, o)
		if o.After = page.Next; len(page.Queues) != 1 || page.Queues[0].Name != name {
			t.Error(page, err)
		}
	}
}

// UntilEmpty waits through a pause, with or without jobs.
func testPause(t jobCase) {
	t.ok(t.c.CreateStack(t.ctx, t.name, client.WriteOptions{}))
	t.ok(t.c.Pause(t.ctx, t.name, client.WriteOptions{}))
	ran := make(chan string, 2)
	go func() {
		defer close(ran)
		t.work(client.WorkOptions{}, func(_ context.Context, j *client.Job) error {
			ran <- string(j.Value)
			return nil
		})
	}()
	for _, value := range []string{"a", "b"} {
		select {
		case job, running := <-ran:
			t.Errorf("during the pause: job %q, running %v", job, running)
		case <-time.After(100 * time.Millisecond):
		}
		t.push(t.name, value)
	}
	t.ok(t.c.Resume(t.ctx, t.name, client.WriteOptions{}))
	if got := <-ran + <-ran + <-ran; got != "ab" {
		t.Error(got)
	}
}

// Two workers with four slots each share a limit, and UntilEmpty waits for the jobs that it holds.
func testLimit(t jobCase) {
	for _, invalid := range []client.QueueLimit{
		{Concurrency: -1}, {Rate: 1e6 + 1, Per: time.Second}, {Rate: 1}, {Rate: 1, Per: 1000},
		{Rate: 1, Per: 25 * time.Hour}, {Per: time.Second},
	} {
		_, err := t.c.SetLimit(t.ctx, t.name, invalid, client.WriteOptions{})
		if !errors.Is(err, client.ErrNotApplied) || !strings.Contains(err.Error(), "Rate") {
			t.Errorf("%+v: %v", invalid, err)
		}
	}
	limit := client.QueueLimit{Concurrency: 1, Rate: 5, Per: 50*time.Millisecond - 1}
	t.ok(t.c.SetLimit(t.ctx, t.name, limit, client.WriteOptions{}))
	limit.Per++
	if s, _, err := t.c.GetStack(t.ctx, t.name, client.ReadOptions{}); s.Limit != limit {
		t.Errorf("the stack is %+v, %v", s, err)
	}
	for range 8 {
		t.push(t.name, "job")
	}
	var running, done atomic.Int64
	run := func(context.Context, *client.Job) error {
		if running.Add(1) > 1 {
			t.Error("two jobs overlap")
		}
		time.Sleep(15 * time.Millisecond)
		running.Add(-1)
		done.Add(1)
		return nil
	}
	var workers sync.WaitGroup
	for range 2 {
		workers.Go(func() { t.work(client.WorkOptions{Concurrency: 4}, run) })
	}
	workers.Wait()
	if done.Load() != 8 {
		t.Errorf("%d jobs are done, want 8", done.Load())
	}
}
