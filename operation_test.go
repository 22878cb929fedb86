package drystone_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

type queue struct {
	jobs  drystone.Map[uint64, string]
	taken drystone.Map[uint64, lease]
	Given int
}

type lease struct {
	job  string
	ends time.Duration
}

var errNoLease = &drystone.Error{Status: 410, Code: "lease_lost", Title: "The lease has ended"}

func (q *queue) add(ctx *drystone.Context, job string) (uint64, error) {
	if job == "" {
		return 0, errors.New("a job needs a name")
	}
	q.jobs.Set(ctx.Op, job)
	return ctx.Op, nil
}

func (q *queue) hasJob(time.Duration) bool { return q.jobs.Len() > 0 }

type taken struct {
	Lease uint64
	Job   string
	Ends  time.Duration
}

func (q *queue) take(ctx *drystone.Context, d time.Duration) (taken, error) {
	for op, job := range q.jobs.All() {
		q.jobs.Delete(op)
		q.taken.Set(ctx.Op, lease{job, ctx.LogTime + d})
		q.Given++
		return taken{ctx.Op, job, d}, nil
	}
	return taken{}, errors.New("there is none")
}

func (q *queue) done(_ *drystone.Context, id uint64) (drystone.None, error) {
	if !q.taken.Delete(id) {
		return nil, errNoLease
	}
	return nil, nil
}

func (q *queue) left(*drystone.Context, drystone.None) (int, error) { return q.jobs.Len(), nil }

func (q *queue) gave(n int) bool { return q.Given >= n }

func (q *queue) given(*drystone.Context, int) (int, error) { return q.Given, nil }

func (q *queue) spoil(*drystone.Context, drystone.None) (drystone.None, error) {
	q.jobs = drystone.Map[uint64, string]{}
	panic("no job is left")
}

func (q *queue) expire(ctx *drystone.Context) (next time.Duration) {
	for id, l := range q.taken.All() {
		if left := l.ends - ctx.LogTime; left > 0 {
			if next == 0 || left < next {
				next = left
			}
			continue
		}
		q.taken.Delete(id)
		q.jobs.Set(id, l.job)
	}
	return next
}

type jobs struct {
	app   *drystone.App[queue]
	add   *drystone.Operation[string, uint64]
	take  *drystone.Operation[time.Duration, taken]
	done  *drystone.Operation[uint64, drystone.None]
	left  *drystone.Operation[drystone.None, int]
	given *drystone.Operation[int, int]
	spoil *drystone.Operation[drystone.None, drystone.None]
}

func newJobs() *jobs {
	app := drystone.New[queue]("jobs")
	app.Timer((*queue).expire)
	return &jobs{
		app:   app,
		add:   drystone.Write(app, "add", (*queue).add),
		take:  drystone.WriteWhen(app, "take", (*queue).hasJob, (*queue).take),
		done:  drystone.Write(app, "done", (*queue).done),
		left:  drystone.Read(app, "left", (*queue).left),
		given: drystone.ReadWhen(app, "given", (*queue).gave, (*queue).given),
		spoil: drystone.Write(app, "spoil", (*queue).spoil),
	}
}

func (s *jobs) start(_ int, o drystone.Options) (*drystone.Node, error) { return s.app.Start(o) }

func TestService(t *testing.T) {
	s := newJobs()
	c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
		o.HTTP = "127.0.0.1:0"
		return s.app.Start(o)
	})
	nodes := []*drystone.Node{c.node(0), c.node(1), c.node(2)}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	id, err := s.add.Call(ctx, nodes[0], "one")
	must(err)
	if n, err := s.left.Call(ctx, nodes[1], nil); err != nil || n != 1 {
		t.Errorf("%d left, %v", n, err)
	}
	job, err := s.take.Call(ctx, nodes[2], time.Minute)
	if must(err); job.Job != "one" || job.Lease <= id || job.Ends != time.Minute {
		t.Errorf("took %+v", job)
	}
	_, err = s.done.Call(ctx, nodes[1], job.Lease)
	must(err)
	_, err = s.done.Call(ctx, nodes[0], job.Lease)
	if !errors.Is(err, errNoLease) || !errors.Is(err, client.ErrNotApplied) {
		t.Errorf("a lease that has ended: %v", err)
	}
	_, err = s.add.Call(ctx, nodes[0], "")
	if !strings.Contains(err.Error(), "a job needs a name (refused)") {
		t.Errorf("an error without a code: %v", err)
	}

	// Callers wait for a job, wherever it comes from.
	got := make(chan taken)
	for _, n := range nodes {
		go func() {
			job, err := s.take.Call(ctx, n, 100*time.Millisecond)
			if err != nil {
				t.Error(err)
			}
			got <- job
		}()
	}
	remote, err := client.New(client.Options{Endpoints: []string{c.status(1).Members[1].HTTP}})
	must(err)
	defer remote.Close()
	for _, name := range []string{"a", "b", "c"} {
		must(remote.Write(ctx, "add", name, nil))
	}
	all := ""
	for range nodes {
		all += (<-got).Job
	}
	if len(all) != 3 || !strings.Contains(all, "a") || !strings.Contains(all, "b") {
		t.Errorf("took %q", all)
	}

	// Nobody is done in time, so the jobs come back, though nobody writes.
	for again := ""; len(again) < 3; {
		job, err := s.take.Call(ctx, remote, time.Minute)
		must(err)
		if again += job.Job; strings.Count(again, job.Job) > 1 {
			t.Fatalf("took %q again", again)
		}
	}
	for _, through := range []drystone.Caller{nodes[0], remote} {
		// If the log or the answer is slower than the deadline, the outcome is rightly unknown. Then
		// the write must resolve as not applied, and the caller needs a longer deadline.
		for deadline := 200 * time.Millisecond; ; deadline *= 2 {
			_, err = s.take.Call(within(t, deadline), through, time.Minute)
			var e *drystone.Error
			if !errors.Is(err, client.ErrUnknown) || !errors.As(err, &e) {
				break
			}
			fate, err := remote.Settle(ctx, e.RequestID)
			if err != nil || fate.Outcome != client.OutcomeFenced {
				t.Fatalf("%v\n  resolves as %+v, %v", e, fate, err)
			}
		}
		if !errors.Is(err, drystone.ErrNotReady) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("who waits in vain hears: %v", err)
		}
	}
}

func TestOptions(t *testing.T) {
	app := newJobs().app
	for want, o := range map[string]drystone.Options{
		"node 4 is not among the 2 of Options.Cluster": {ID: 4, Cluster: []string{"a:1", "b:1"}},
		`address 2 of Options.Cluster is ""`:           {Cluster: []string{"a:1", ""}},
		`address 1 of Options.Cluster is "127.0.0.1"`:  {Cluster: []string{"127.0.0.1"}},
		"a:1 stands twice in Options.Cluster":          {Cluster: []string{"a:1", "a:1"}},
		"--dir is a field of Options":                  {Flags: []string{"--dir=x"}},
		"unknown flag: --heart":                        {Flags: []string{"--heart=5ms"}},
		`"5ms" is no flag`:                             {Flags: []string{"5ms"}},
		"--heartbeat 1ms is too short":                 {Flags: []string{"--heartbeat", "1ms"}},
		"Options.HTTP 0.0.0.0:0 can be reached":        {HTTP: "0.0.0.0:0"},
		"whoever reaches that address": {
			HTTP: "0.0.0.0:0", Flags: []string{"--insecure-bind", "--enable-faults"},
		},
	} {
		o.Dir = t.TempDir()
		n, err := app.Start(o)
		if err == nil {
			n.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v\n  instead of %s", o, err, want)
		}
	}
	n, err := app.Start(drystone.Options{Dir: t.TempDir(), HTTP: "127.0.0.1:0",
		Flags: []string{"--snapshot-entries=2", "--election", "100ms", "--enable-faults"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	faults := httptest.NewRecorder()
	n.ServeHTTP(faults, httptest.NewRequest(http.MethodGet, "http://localhost/v1/faults", nil))
	if faults.Code != http.StatusOK {
		t.Errorf("with --enable-faults, /v1/faults says %s", faults.Body)
	}
	for range 5 {
		if err := n.Write(t.Context(), "add", "job", nil); err != nil {
			t.Error(err)
		}
	}
}

// Programs that do not have the types of an application call its operations by name, with types of
// their own.
func TestByName(t *testing.T) {
	type plan struct {
		Every time.Duration `json:"every"`
		Job   string
	}
	app := drystone.New[plan]("plan")
	drystone.Write(app, "set", func(p *plan, _ *drystone.Context, to plan) (plan, error) {
		*p = to
		return to, nil
	})
	n, err := app.Start(drystone.Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	type ours struct {
		Every client.Duration `json:"every"`
		Job   string
	}
	in, out := ours{client.Duration(10 * time.Minute), "clean"}, ours{}
	if err := n.Write(t.Context(), "set", in, &out); err != nil || out != in {
		t.Errorf("%+v, %v", out, err)
	}
	if err := n.Write(t.Context(), "set", map[string]any{"every": "1h"}, &out); err != nil ||
		out != (ours{client.Duration(time.Hour), ""}) {
		t.Errorf("%+v, %v", out, err)
	}
	var unfit struct{ Every int }
	var e *drystone.Error
	err = n.Read(t.Context(), "set", in, nil) // it would be done again with each repeat
	if !errors.Is(err, drystone.ErrNotApplied) || !strings.Contains(err.Error(), "called as a read") {
		t.Errorf("a write that is called as a read: %v", err)
	}
	err = n.Write(t.Context(), "set", in, &unfit)
	if !errors.As(err, &e) || e.Code != "bad_result" || e.Outcome != "applied" {
		t.Errorf("a result of another type: %v", err)
	}
	err = n.Write(t.Context(), "set", func() {}, nil)
	if !errors.As(err, &e) || e.Code != "bad_request" || e.Outcome != "not_applied" {
		t.Errorf("an input that cannot be sent: %v", err)
	}
}
