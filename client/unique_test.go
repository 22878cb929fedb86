package client_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
)

func testInvalidUniqueNames(t jobCase) {
	for _, name := range []string{"", "\xff", strings.Repeat("n", client.MaxUniqueBytes+1)} {
		_, pushErr := t.c.PushUnique(t.ctx, t.name, name, nil, client.UniqueOptions{})
		_, txnErr := t.c.Txn(t.ctx, client.Txn{Then: []client.Fields{
			{"do": "push", "stack": t.name, "value": "v", "unique": name},
		}}, client.WriteOptions{})
		if !errors.Is(pushErr, client.ErrNotApplied) || !errors.Is(txnErr, client.ErrNotApplied) {
			t.Errorf("%q: %v; in a transaction: %v", name, pushErr, txnErr)
		}
	}
	_, err := t.c.Size(t.ctx, t.name, client.ReadOptions{})
	if !errors.Is(err, client.ErrNoSuchStack) {
		t.Error(err)
	}
}

// A unique name stays text beside a stack's name and a value in base64.
func testUniqueSteps(t jobCase) {
	stack := t.name + "\xff"
	push := client.Fields{
		"do": "push", "stack": stack, "value": "\xfe", "unique": "é", "keep_ms": time.Hour,
	}
	r, err := t.c.Txn(t.ctx, client.Txn{Then: []client.Fields{
		push, {"do": "reserve", "stack": stack}, push, {"do": "job", "stack": stack, "unique": "é"},
	}}, client.WriteOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s := r.Results
	if s[0].Duplicate || s[1].Unique != "é" || !s[2].Duplicate || s[3].State != client.JobReserved ||
		s[3].Job != s[0].Job {
		t.Errorf("%+v", s)
	}
	_, err = t.c.GetJob(t.ctx, stack, "e", client.ReadOptions{})
	if !errors.Is(err, client.ErrNoSuchJob) {
		t.Error(err)
	}
}

func testCancelAndFree(t jobCase) {
	jobs := client.NewJobs[int](t.c, t.name)
	wantFree := func(name string, wantCancelled, wantFreed bool) {
		cancelled, freed, err := jobs.CancelAndFree(t.ctx, name)
		if cancelled != wantCancelled || freed != wantFreed || err != nil {
			t.Errorf("%s: cancelled %t, freed %t, %v", name, cancelled, freed, err)
		}
	}
	wantFree("no stack", false, false)
	for name, delay := range map[string]time.Duration{"waiting": 0, "delayed": time.Hour, "step": 0} {
		o := client.UniqueOptions{Delay: delay, Keep: time.Hour}
		if _, err := t.c.PushUnique(t.ctx, t.name, name, []byte("1"), o); err != nil {
			t.Fatal(err)
		}
	}
	r, err := t.c.Txn(t.ctx, client.Txn{Then: []client.Fields{
		{"do": "cancel", "stack": t.name, "unique": "step", "free": true},
		{"do": "queues", "prefix": t.name},
	}}, client.WriteOptions{})
	if err != nil || !r.Results[0].Freed || r.Results[1].Queues[0].Kept != 2 {
		t.Errorf("%+v, %v", r.Results, err)
	}
	wantFree("delayed", true, true)
	wantFree("waiting", false, true)
	wantFree("waiting", false, false)
}

func testWorkerLabel(t jobCase) {
	host, _ := os.Hostname()
	for label, want := range map[string]string{
		"":                      fmt.Sprintf("%s:%d", host, os.Getpid()),
		"a\nb\xff":              "a\uFFFDb\uFFFD",
		strings.Repeat("€", 50): strings.Repeat("€", 42),
	} {
		t.push(t.name, "v")
		t.work(client.WorkOptions{Worker: label}, func(ctx context.Context, _ *client.Job) error {
			r, err := t.c.Leases(ctx, t.name, client.LeasesOptions{})
			if err != nil || len(r.Leases) != 1 || r.Leases[0].Worker != want {
				t.Errorf("%q: %+v, %v", label, r.Leases, err)
			}
			return nil
		})
	}
}

// An operator gives a running job up. If a renewal finds that out, the report of the failure has no
// next attempt. If only the nack does, a second report follows.
func testGivenUpByOperator(t jobCase) {
	for lease, reports := range map[time.Duration]int{4 * time.Second: 1, time.Hour: 2} {
		isRenewed := lease < time.Hour
		t.push(t.name, "v")
		o := client.WorkOptions{Lease: lease}
		reported := t.work(o, func(ctx context.Context, j *client.Job) error {
			t.ok(t.c.NackWith(t.ctx, j.Stack, j.Lease, client.NackOptions{Dead: true}))
			if isRenewed {
				<-ctx.Done()
			}
			return errors.New("interrupted")
		})
		if len(reported) != reports {
			t.Fatal(lease, reported)
		}
		e, ok := errors.AsType[*client.JobError](reported[0])
		if !ok || e.LeaseEnded != isRenewed || strings.Contains(e.Error(), "next attempt") == isRenewed {
			t.Error(lease, reported)
		}
		for _, err := range reported[1:] {
			if !errors.Is(err, client.ErrLeaseLost) || errors.As(err, &e) {
				t.Errorf("the second report is %T: %v", err, err)
			}
		}
	}
}
