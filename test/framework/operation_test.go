package framework

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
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

// The test runs in real time, because a client calls over HTTP.
func TestCallJobQueue(t *testing.T) {
	t.Parallel()
	s := newJobs()
	c := onTCP.newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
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

	// Blocked callers get a job, whichever node it is added at.
	got := make(chan taken)
	for _, n := range nodes {
		go func() {
			job, err := s.take.Call(ctx, n, time.Minute)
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

	// These jobs are not finished in time, so the timer returns them although nothing is written.
	for i, name := range []string{"d", "e", "f"} {
		must(remote.Write(ctx, "add", name, nil))
		_, err := s.take.Call(ctx, nodes[i], 100*time.Millisecond)
		must(err)
		job, err := s.take.Call(ctx, remote, time.Minute)
		must(err)
		if job.Job != name {
			t.Fatalf("took %q after the lease of %q", job.Job, name)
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

// lateDeadline is a context that expires a second before the deadline that it reports.
type lateDeadline struct{ context.Context }

func (c lateDeadline) Deadline() (time.Time, bool) {
	deadline, ok := c.Context.Deadline()
	return deadline.Add(time.Second), ok
}

// On a busy machine, the caller's context may expire before the node's timer ends the wait.
func TestCallExpiresBeforeTheNodesTimer(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		s := newJobs()
		n := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
			return s.app.Start(o)
		}).node(0)
		_, err := s.left.Call(within(t, time.Minute), n, nil)
		for timeout := 200 * time.Millisecond; err == nil || errors.Is(err, client.ErrUnknown); {
			_, err = s.take.Call(lateDeadline{within(t, timeout)}, n, time.Minute)
			timeout *= 2 // the outcome is unknown if the log is slower
		}
		if !errors.Is(err, drystone.ErrNotReady) || !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	})
}

// A program without the application's types calls its operations by name, with its own types.
func TestCallByName(t *testing.T) {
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
	err = n.Read(t.Context(), "set", in, nil) // each retry would execute it again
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

// A blocking read never sees a state for which it is not ready, however quickly the state changes.
//
// The test runs in real time, because in virtual time the writes and reads move in lockstep.
func TestReadWhenSeesReadyState(t *testing.T) {
	t.Parallel()
	type lamp struct{ On bool }
	app := drystone.New[lamp]("lamp")
	flip := drystone.Write(app, "flip", func(l *lamp, _ *drystone.Context, _ int) (bool, error) {
		l.On = !l.On
		return l.On, nil
	})
	lit := drystone.ReadWhen(app, "lit", func(l *lamp, _ int) bool { return l.On },
		func(l *lamp, _ *drystone.Context, _ int) (bool, error) { return l.On, nil })
	c := onTCP.newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		return app.Start(o)
	})
	var flips sync.WaitGroup
	t.Cleanup(flips.Wait)
	for i := range 3 {
		flips.Go(func() {
			for t.Context().Err() == nil {
				flip.Call(t.Context(), c.node(i), 0)
			}
		})
	}
	for i := range 100 {
		if on, err := lit.Call(within(t, time.Minute), c.node(i%3), 0); err != nil || !on {
			t.Fatalf("read %d: the lamp is on: %v, %v", i, on, err)
		}
	}
}

// A call that is retried with its idempotency key, at any node and any time, is executed once.
func TestCallRetryIsExecutedOnce(t *testing.T) {
	localcluster.InBubble(t, checkCallRetryIsExecutedOnce)
}

func checkCallRetryIsExecutedOnce(t *testing.T) {
	s := newJobs()
	c := throughProxies.newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		o.Flags = []string{"--snapshot-entries=10", "--trailing-bytes=1"}
		return s.app.Start(o)
	})
	ctx := within(t, time.Minute)
	const callers, calls = 10, 10
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() {
			for j := range calls {
				job := fmt.Sprintf("%d.%d", i, j)
				first, err := callUntilDone(ctx, c, s.add, job, job)
				again, fault := callUntilDone(ctx, c, s.add, job, job)
				if err != nil || fault != nil || first != again {
					t.Errorf("%s is number %d, %v, and number %d, %v", job, first, err, again, fault)
				}
			}
		})
	}
	for range 2 {
		leader := c.leader()
		c.cutOff(leader)
		c.leader(c.others(leader)...)
		c.heal()
		leader = c.leader()
		c.stop(leader)
		c.start(leader)
	}
	all.Wait()
	if n, err := s.left.Call(ctx, c.node(0), nil); err != nil || n != callers*calls {
		t.Errorf("%d jobs are there, %v", n, err)
	}
	c.Converge()
}

// Every blocked caller gets a job across leader changes, and a canceled call takes none.
func TestWriteWhenSurvivesLeaderChange(t *testing.T) {
	localcluster.InBubble(t, checkWriteWhenSurvivesLeaderChange)
}

func checkWriteWhenSurvivesLeaderChange(t *testing.T) {
	s := newJobs()
	c := throughProxies.newCluster(t, 3, s.start)
	ctx := within(t, time.Minute)
	const callers = 6
	got, seen := make(chan string, callers), make(chan int, 1)
	impatient, leave := context.WithCancel(ctx)
	left := make(chan error, callers)
	for i := range callers {
		go func() {
			job, err := callUntilDone(ctx, c, s.take, fmt.Sprint("taker-", i), time.Minute)
			if err != nil {
				t.Error(err)
			}
			got <- job.Job
		}()
		go func() {
			_, err := s.take.Call(impatient, c.node(i%3), time.Minute)
			left <- err
		}()
	}
	go func() {
		n, err := callUntilDone(ctx, c, s.given, "", callers)
		if err != nil {
			t.Error(err)
		}
		seen <- n
	}()
	c.leader()
	began := time.Now()
	leave()
	unsure := 0 // a canceled call that is already in flight may still take a job
	for range callers {
		if err := <-left; errors.Is(err, client.ErrUnknown) {
			unsure++
		} else if !errors.Is(err, client.ErrNotApplied) {
			t.Errorf("who leaves before there is anything hears %v", err)
		}
	}
	if took := time.Since(began); took > withoutTimeout {
		t.Errorf("who leaves hears so after %v", took)
	}

	leader := c.leader()
	c.cutOff(leader)
	for i := range callers + unsure {
		if _, err := callUntilDone(ctx, c, s.add, fmt.Sprint(i), fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	jobs := map[string]bool{}
	for range callers {
		jobs[<-got] = true
	}
	c.stop(leader)
	c.heal()
	c.start(leader)
	if n := <-seen; n < callers || n > callers+unsure || len(jobs) != callers {
		t.Errorf("%d jobs were given away, and they got %v", n, jobs)
	}
	if n, err := s.left.Call(ctx, c.node(leader), nil); err != nil || n > unsure {
		t.Errorf("%d jobs are left, %v", n, err)
	}
}

// The setting max_value_bytes bounds the input of an operation as a whole, as the flag's help says.
func TestCallWithLargestInput(t *testing.T) {
	t.Parallel()
	app := drystone.New[votes]("votes")
	size := drystone.Write(app, "size", func(_ *votes, _ *drystone.Context, text string) (int, error) {
		return len(text), nil
	})
	n, err := app.Start(drystone.Options{
		Dir: t.TempDir(), Flags: []string{"--election=100ms", "--max-value-bytes=1000"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	const most = 6*1000 + 64<<10 - len("\"\"\n")
	if got, err := size.Call(t.Context(), n, strings.Repeat("x", most)); err != nil || got != most {
		t.Errorf("the largest input has %d bytes, %v", got, err)
	}
	_, err = size.Call(t.Context(), n, strings.Repeat("x", most+1))
	if e, ok := err.(*client.Error); !ok || e.Code != "value_too_large" {
		t.Errorf("an input that is too large: %v", err)
	}
	help, err := exec.Command("jobs", "serve", "--help").CombinedOutput()
	const want = "limits an operation's input to 6 times this size plus 64 KiB"
	if err != nil || !strings.Contains(strings.Join(strings.Fields(string(help)), " "), want) {
		t.Errorf("the help does not say %q: %v\n%s", want, err, help)
	}
}

// A blocking write that has timed out is not retried just before its deadline. That attempt would
// enter the log, and on a busy machine its outcome would be unknown.
//
// The test runs in real time, because its HTTP server has a socket.
func TestWriteWhenIsNotRetriedAtDeadline(t *testing.T) {
	t.Parallel()
	s := newJobs()
	n := onTCP.newCluster(t, 1, s.start).node(0)
	if _, err := s.done.Call(t.Context(), n, 1); !errors.Is(err, drystone.ErrRefused) {
		t.Fatal(err)
	}
	var attempts atomic.Int64
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/take" {
			attempts.Add(1)
		}
		n.ServeHTTP(w, r)
	}))
	defer front.Close()
	c, err := client.New(client.Options{Endpoints: []string{front.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = s.take.Call(within(t, 3*time.Second), c, time.Minute)
	// The first attempt gets only a part of the time. A late reply may cause more attempts.
	if err == nil || errors.Is(err, drystone.ErrNotReady) && attempts.Load() > 2 {
		t.Errorf("after %d attempts: %v", attempts.Load(), err)
	}
}

// A type without a JSON encoding is rejected when the operation is declared.
func TestDeclareTypeWithoutJSON(t *testing.T) {
	panicOf := func(declare func(*drystone.App[votes])) (message string) {
		defer func() { message = fmt.Sprint(recover()) }()
		declare(drystone.New[votes]("votes"))
		return ""
	}
	got := panicOf(func(app *drystone.App[votes]) {
		type result struct{ Rows map[booking]int }
		drystone.Read(app, "rows", func(*votes, *drystone.Context, int) (result, error) {
			return result{}, nil
		})
	})
	const unsupported = "cannot be sent: JSON does not support the type "
	if !strings.Contains(got, "the result of rows "+unsupported+"map[") {
		t.Errorf("a result: %s", got)
	}
	got = panicOf(func(app *drystone.App[votes]) {
		drystone.Read(app, "turn", func(*votes, *drystone.Context, complex128) (int, error) {
			return 0, nil
		})
	})
	if !strings.Contains(got, "the input of turn "+unsupported+"complex128") {
		t.Errorf("an input: %s", got)
	}
}

type invalidText struct{}

func (invalidText) MarshalText() ([]byte, error) { return []byte("\xff"), nil }

// A string that is not valid UTF-8 is rejected in every input and result. U+FFFD itself is valid.
func TestCallWithInvalidUTF8(t *testing.T) {
	t.Parallel()
	app := drystone.New[accounts]("accounts")
	drystone.Write(app, "book", (*accounts).book)
	echo := drystone.Write(app, "echo", func(_ *accounts, _ *drystone.Context, s string) (
		string, error,
	) {
		return s, nil
	})
	cut := drystone.Read(app, "cut", func(_ *accounts, _ *drystone.Context, s string) (
		map[string]int, error,
	) {
		return map[string]int{s[:1]: 1}, nil
	})
	n, err := app.Start(drystone.Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	ctx := t.Context()
	_, typed := echo.Call(ctx, n, "a\xff")
	_, result := cut.Call(ctx, n, "é")
	for way, err := range map[string]error{
		"Call": typed, "a result": result,
		"Write":       n.Write(ctx, "book", &booking{To: "\xff"}, nil),
		"Read":        n.Read(ctx, "cut", "\xff", nil),
		"a key":       n.Write(ctx, "book", map[string]any{"\xff": 1}, nil),
		"MarshalText": n.Write(ctx, "echo", invalidText{}, nil),
	} {
		var e *client.Error
		if !errors.As(err, &e) || !strings.Contains(e.Detail, "not valid UTF-8") {
			t.Errorf("%s: %v", way, err)
		}
	}
	if got, err := echo.Call(ctx, n, "\ufffd \\ufffd"); err != nil || got != "\ufffd \\ufffd" {
		t.Errorf("a valid string becomes %q, %v", got, err)
	}
}
