package framework

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// clock is a state that changes by itself.
type clock struct {
	marks drystone.Map[uint64, string] // by Context.Op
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

// The timer runs without any calls, under any leader, and each run has its own op number.
func TestTimerRunsWithoutCalls(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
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
		for i := range c.Members {
			if n, err := count.Call(ctx, c.node(i), nil); err != nil || n != 100+marks {
				t.Errorf("node %d has %d marks, %v", i, n, err)
			}
		}
		c.Converge()
	})
}

// Workers do each job at least once. They stop with their node, and a worker's error stops the
// node.
func TestWorkersRunAndStop(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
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
				_, _ = s.done.Call(ctx, n, job.Lease) // if this fails, another worker repeats the job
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
		for i := range c.Members {
			for range 2 {
				go func() { ended <- c.node(i).Wait() }()
			}
		}
		for range 2 {
			if err := <-ended; err == nil || err.Error() != "a worker of jobs: the job is bad" {
				t.Errorf("a node with a worker that failed ended with %v", err)
			}
		}
	})
}

// An operation that panics is rolled back on each node, and again after each restart. Other calls
// are not affected.
func TestPanicIsRolledBackOnAllNodes(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		s := newJobs()
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			o.Flags = []string{"--snapshot-entries=10", "--trailing-bytes=1"}
			return s.app.Start(o)
		})
		ctx := within(t, time.Minute)
		for round := range 2 {
			for i := range c.Members {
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
			c.Converge()
			c.stop(c.all()...)
			c.start(c.all()...)
		}
	})
}

// A node whose state differs from the majority's stops, even if no result has revealed the
// difference yet. The other nodes continue, and a cluster without divergence loses no node.
func TestDivergenceStopsMinority(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		for _, wrong := range []string{"", "eve", "somebody that nobody votes for"} {
			app := drystone.New[votes]("votes")
			application.Of(app).CompareInterval = 50 * time.Millisecond
			var apps [3]*drystone.App[votes]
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
				apps[i] = &app
				return app.Start(o)
			})
			// Until every node has announced its release, a comparison covers only the results of writes.
			// If the last comparison began that early, it would miss a difference in the state alone.
			c.AwaitVersion(api.ClusterVersion)
			for i, m := range c.Members {
				announce(t.Context(), apps[i], c.node(i), m.ID)
			}
			// A call takes at most 10 s. On a busy machine, new nodes can need longer than that while they
			// preallocate their logs.
			vote := func(i int, name string) {
				ctx, once := within(t, time.Minute), c.node(i).With(client.Once(client.NewKey()))
				for err := once.Write(ctx, "vote", name, nil); err != nil; {
					if ctx.Err() != nil {
						t.Fatalf("node %d: %v", i, err)
					}
					err = once.Write(ctx, "vote", name, nil)
				}
			}
			for _, name := range []string{"anna", "eve", "anna", "eve", "eve"} {
				vote(0, name)
			}
			ended := make(chan error, 1)
			go func() { ended <- c.node(1).Wait() }()
			if wrong == "" {
				last, since := uint64(0), time.Now()
				poll.Eventually(t, "the nodes have compared, and write nothing more", func() bool {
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
			if err := <-ended; err == nil || !strings.Contains(err.Error(), "diverged from the majority") {
				t.Errorf("the node that differs has ended with %v", err)
			}
			vote(0, "anna")
			vote(2, "anna")
		}
	})
}

// If no majority has the same state, there is no correct one to choose. No node stops, and all
// warn.
func TestDivergenceWithoutMajorityWarns(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		app := drystone.New[votes]("votes")
		application.Of(app).CompareInterval = 50 * time.Millisecond
		var logs [3]warningtest.Log
		c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
			app := *app
			drystone.Write(&app, "vote", func(v *votes, _ *drystone.Context, _ string) (int, error) {
				v.For = map[string]int{"the number of this node": i}
				return 0, nil
			})
			o.Log = logs[i].Logger()
			return app.Start(o)
		})
		poll.Eventually(t, "all nodes warn", func() bool {
			// On a busy machine, a comparison may come before all nodes have announced their releases. It
			// then covers only the results, and the next one needs another write.
			if err := c.node(0).Write(within(t, time.Minute), "vote", "anna", nil); err != nil {
				t.Fatal(err)
			}
			return !slices.ContainsFunc(c.all(), func(i int) bool {
				s := c.status(i)
				return !strings.Contains(s.Warning, "no majority agrees") ||
					s.Health != "degraded" || !strings.Contains(s.Reason, "states have diverged")
			})
		})
		warningtest.Expect(t, warning.StatesDiffer, warningtest.InProcess(c.node(0), "", &logs[0]))
	})
}

// A date passes while all nodes are down and log time stands still. The timer handles it before the
// next write, and also if no write comes.
func TestTimerSeesDateAfterOutage(t *testing.T) {
	t.Parallel()
	type season struct{ Ends time.Time }
	const lasts = 3 * time.Second
	app := drystone.New[season]("season")
	open := drystone.Write(app, "open", func(s *season, ctx *drystone.Context, _ int) (int, error) {
		s.Ends = ctx.Now.Add(lasts)
		return 0, nil
	})
	isOver := func(s *season, _ *drystone.Context, _ int) (bool, error) { return s.Ends.IsZero(), nil }
	write := drystone.Write(app, "write", isOver)
	app.Timer(func(s *season, ctx *drystone.Context) time.Duration {
		if s.Ends.After(ctx.Now) {
			return time.Hour // of log time, so only the wall clock can wake it in this test
		}
		s.Ends = time.Time{}
		return 0
	})
	wait := drystone.ReadWhen(app, "wait", func(s *season, _ int) bool { return s.Ends.IsZero() },
		isOver)
	for _, first := range []*drystone.Operation[int, bool]{write, wait} {
		t.Run(first.Name(), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
					return app.Start(o)
				})
				announce(t.Context(), app, c.node(0), 1)
				if _, err := open.Call(t.Context(), c.node(0), 0); err != nil {
					t.Fatal(err)
				}
				c.stop(0)
				time.Sleep(lasts + time.Second)
				c.start(0)
				if over, err := first.Call(t.Context(), c.node(0), 0); err != nil || !over {
					t.Errorf("the season is over: %v, %v", over, err)
				}
			})
		})
	}
}
