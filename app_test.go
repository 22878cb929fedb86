package drystone_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/ports"
)

func within(t *testing.T, patience time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// insist calls an operation under a key, at one node after the other, until one answers.
func insist[In, Out any](
	ctx context.Context, c *cluster, o *drystone.Operation[In, Out], key string, in In,
) (out Out, err error) {
	for {
		n := c.node(rand.N(len(c.nodes)))
		with := client.CallOptions{WriteOptions: client.WriteOptions{Key: key}}
		once, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		out, err = o.Call(once, n.With(with), in)
		cancel()
		if err == nil || ctx.Err() != nil {
			return out, err
		}
	}
}

// A call that is repeated under its key, anywhere and at any time, is executed once.
func TestOnce(t *testing.T) {
	t.Parallel()
	s := newJobs()
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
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
				first, err := insist(ctx, c, s.add, job, job)
				again, fault := insist(ctx, c, s.add, job, job)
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
	c.settle()
}

// Whoever waits gets something, whatever happens to leaders; and who has left takes nothing.
func TestWaiting(t *testing.T) {
	s := newJobs()
	c := newCluster(t, 3, s.start)
	ctx := within(t, time.Minute)
	const callers = 6
	got, seen := make(chan string, callers), make(chan int, 1)
	impatient, leave := context.WithCancel(ctx)
	left := make(chan error, callers)
	for i := range callers {
		go func() {
			job, err := insist(ctx, c, s.take, fmt.Sprint("taker-", i), time.Minute)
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
		n, err := insist(ctx, c, s.given, "", callers)
		if err != nil {
			t.Error(err)
		}
		seen <- n
	}()
	c.leader()
	began := time.Now()
	leave()
	unsure := 0 // a call that is on its way to the log may take something yet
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
		if _, err := insist(ctx, c, s.add, fmt.Sprint(i), fmt.Sprint(i)); err != nil {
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

// clock is a state that changes by itself.
type clock struct {
	marks drystone.Map[uint64, string] // by number of the operation
	Next  time.Duration
	Ticks int
	Marks int
}

func (c *clock) tick(ctx *drystone.Context) time.Duration {
	const every, most = 20 * time.Millisecond, 100
	if c.Ticks < most && ctx.LogTime >= c.Next {
		c.Ticks++
		c.Next = ctx.LogTime + every
		c.marks.Set(ctx.Op, "tick")
	}
	if c.Ticks == most {
		return 0
	}
	return c.Next - ctx.LogTime
}

func (c *clock) mark(ctx *drystone.Context, text string) (int, error) {
	c.Marks++
	c.marks.Set(ctx.Op, text)
	c.Next = 0 // at once
	return c.Marks, nil
}

func (c *clock) ended(drystone.None) bool { return c.Ticks == 100 }

func (c *clock) count(*drystone.Context, drystone.None) (int, error) { return c.marks.Len(), nil }

// Timers go on without anybody's calls, under any leader. What they do has numbers of its own.
func TestTimer(t *testing.T) {
	t.Parallel()
	app := drystone.New[clock]("clock")
	app.Timer((*clock).tick)
	mark := drystone.Write(app, "mark", (*clock).mark)
	count := drystone.ReadWhen(app, "count", (*clock).ended, (*clock).count)
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		return app.Start(o)
	})
	ctx := within(t, time.Minute)
	const marks = 50
	for i := range marks {
		if i == marks/2 {
			leader := c.leader()
			c.stop(leader)
			c.start(leader)
		}
		if _, err := mark.Call(ctx, c.node(i%3), ""); err != nil {
			t.Fatal(err)
		}
	}
	for i := range c.nodes {
		if n, err := count.Call(ctx, c.node(i), nil); err != nil || n != 100+marks {
			t.Errorf("node %d has %d marks, %v", i, n, err)
		}
	}
	c.settle()
}

// Workers do each job at least once. They end with their node, and it ends with an error of theirs.
func TestWorkers(t *testing.T) {
	s := newJobs()
	const jobs = 30
	worked := make(chan string, 10*jobs)
	s.app.Go(func(ctx context.Context, n *drystone.Node) error {
		for ctx.Err() == nil {
			job, err := s.take.Call(ctx, n, time.Second)
			if err != nil {
				continue
			}
			if job.Job == "bad" {
				return errors.New("the job is bad")
			}
			worked <- job.Job
			_, _ = s.done.Call(ctx, n, job.Lease) // or somebody does it again
		}
		return nil
	})
	c := newCluster(t, 3, s.start)
	ctx := within(t, time.Minute)
	for i := range jobs {
		if i%10 == 5 {
			leader, began := c.leader(), time.Now()
			c.stop(leader)
			if took := time.Since(began); took > withoutTimeout {
				t.Errorf("a node with a worker that waits took %v to end", took)
			}
			c.start(leader)
		}
		if _, err := s.add.Call(ctx, c.node(i%3), fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	for done := map[string]bool{}; len(done) < jobs; {
		select {
		case job := <-worked:
			done[job] = true
		case <-ctx.Done():
			t.Fatalf("only %v were done", done)
		}
	}
	if _, err := s.add.Call(ctx, c.node(0), "bad"); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 6)
	for i := range c.nodes {
		for range 2 {
			go func() { ended <- c.node(i).Wait() }()
		}
	}
	for range 2 {
		if err := <-ended; err == nil || err.Error() != "a worker of jobs: the job is bad" {
			t.Errorf("a node with a worker that failed ended with %v", err)
		}
	}
}

// An operation that panics does so on each node, and again at each start. Nobody else notices.
func TestPanic(t *testing.T) {
	t.Parallel()
	s := newJobs()
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		o.Flags = []string{"--snapshot-entries=10", "--trailing-bytes=1"}
		return s.app.Start(o)
	})
	ctx := within(t, time.Minute)
	for round := range 2 {
		for i := range c.nodes {
			if _, err := s.add.Call(ctx, c.node(i), "job"); err != nil {
				t.Fatal(err)
			}
			_, err := s.spoil.Call(ctx, c.node(i), nil)
			if !errors.Is(err, &drystone.Error{Code: "panicked"}) {
				t.Errorf("an operation that panics answers %v", err)
			}
			if n, err := s.left.Call(ctx, c.node(i), nil); err != nil || n != 3*round+i+1 {
				t.Errorf("after a panic there are %d jobs, %v", n, err)
			}
		}
		c.settle()
		c.stop(c.all()...)
		c.start(c.all()...)
	}
}

// A node may join a cluster that runs, and take the place of another.
func TestJoin(t *testing.T) {
	t.Parallel()
	s := newJobs()
	c := newCluster(t, 1, s.start)
	ctx := within(t, time.Minute)
	if _, err := s.add.Call(ctx, c.node(0), "job"); err != nil {
		t.Fatal(err)
	}
	free, err := ports.Free(2)
	if err != nil {
		t.Fatal(err)
	}
	for i, port := range free {
		n, err := s.app.Start(drystone.Options{
			ID: uint64(i + 2), Dir: t.TempDir(), Join: true, Cluster: []string{c.options[0].Peer},
			Peer: ports.Loopback(port),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		if left, err := s.left.Call(ctx, n, nil); err != nil || left != 1 {
			t.Errorf("the new node %d has %d jobs, %v", i+2, left, err)
		}
		if _, err := s.add.Call(ctx, n, ""); !errors.Is(err, &drystone.Error{Code: "refused"}) {
			t.Errorf("the new node %d writes: %v", i+2, err)
		}
	}
}

// A node whose state is another one than that of most nodes stops, instead of showing it, also if
// no result has shown it yet. The others go on, and an honest cluster does.
func TestDivergence(t *testing.T) {
	t.Parallel()
	for _, wrong := range []string{"", "eve", "somebody that nobody votes for"} {
		app := drystone.New[votes]("votes")
		drystone.CompareEvery(app, 50*time.Millisecond)
		c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
			app := *app
			drystone.Write(&app, "vote", func(v *votes, _ *drystone.Context, name string) (int, error) {
				if v.For == nil {
					v.For = map[string]int{}
				}
				if v.For[name]++; i == 1 && wrong != "" && name == "eve" {
					v.For[wrong]++
				}
				return v.For[name], nil
			})
			return app.Start(o)
		})
		ctx := within(t, time.Minute)
		for _, name := range []string{"anna", "eve", "anna", "eve", "eve"} {
			if err := c.node(0).Write(ctx, "vote", name, nil); err != nil {
				t.Fatal(err)
			}
		}
		ended := make(chan error, 1)
		go func() { ended <- c.node(1).Wait() }()
		if wrong == "" {
			last, since := uint64(0), time.Now()
			until(t, "the nodes have compared, and write nothing more", func() bool {
				if now := c.status(0).Op; now != last {
					last, since = now, time.Now()
				}
				return last >= 3+5+1+3 && time.Since(since) > 300*time.Millisecond
			})
			c.stop(1)
			if err := <-ended; err != nil {
				t.Errorf("an honest node has ended: %v", err)
			}
			continue
		}
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "is not that of most nodes") {
			t.Errorf("the node that differs has ended with %v", err)
		}
		for _, i := range []int{0, 2} {
			if err := c.node(i).Write(ctx, "vote", "anna", nil); err != nil {
				t.Errorf("node %d: %v", i, err)
			}
		}
	}
}

// If no majority has the same state, nobody can say who is right. No node stops, and all warn.
func TestNobodyAgrees(t *testing.T) {
	t.Parallel()
	app := drystone.New[votes]("votes")
	drystone.CompareEvery(app, 50*time.Millisecond)
	c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
		app := *app
		drystone.Write(&app, "vote", func(v *votes, _ *drystone.Context, _ string) (int, error) {
			v.For = map[string]int{"the number of this node": i}
			return 0, nil
		})
		return app.Start(o)
	})
	if err := c.node(0).Write(within(t, time.Minute), "vote", "anna", nil); err != nil {
		t.Fatal(err)
	}
	until(t, "all nodes warn", func() bool {
		return !slices.ContainsFunc(c.all(), func(i int) bool {
			s := c.status(i)
			return !strings.Contains(s.Warning, "no majority has the same one") ||
				s.Health != "degraded" || !strings.Contains(s.Reason, "different states")
		})
	})
}
