package framework

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// The tests in this file change a service's release while callers keep writing. Each service has
// the write "add", which takes an ID, and the read "counts", which returns how often each ID ran.

const (
	loadPause           = 20 * time.Millisecond // between two writes of a caller
	loadCompareInterval = 20 * time.Millisecond

	// panicLoadPause is longer than loadPause, because each panic costs a rollback of the state.
	panicLoadPause = 300 * time.Millisecond
)

// startRelease starts a node with one release of a service.
type startRelease func(drystone.Options) (*drystone.Node, error)

// rollingCluster is a cluster in a bubble whose nodes start with the current value of release.
type rollingCluster struct {
	*cluster
	release startRelease
}

func newRollingCluster(
	t *testing.T, size int, first startRelease, flags ...string,
) *rollingCluster {
	c := &rollingCluster{release: first}
	c.cluster = newCluster(t, size, func(_ int, o drystone.Options) (*drystone.Node, error) {
		o.Flags = append([]string{"--self-repair=false"}, flags...)
		return c.release(o)
	})
	return c
}

// startLoad starts callers that retry each write with its idempotency key at the next node, until
// it succeeds or panics.
func (c *rollingCluster) startLoad(callers int, pause time.Duration) *writeLoad {
	return startWriteLoad(c.t, callers, pause, func(caller int, id string) (err error) {
		for attempt := range 100 {
			n := c.node((caller + attempt) % len(c.Members))
			ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
			err = n.With(client.Once(id)).Write(ctx, "add", id, nil)
			cancel()
			if err == nil || errors.Is(err, drystone.ErrPanicked) {
				break
			}
			time.Sleep(loadPause)
		}
		return err
	})
}

// kill ends a node at once, so that it cannot send its last panic reports.
func (c *rollingCluster) kill(i int) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	serverOf(c.node(i)).Node().Close(ended)
	c.stop(i)
}

// roll restarts one node after another with the next release, and waits for version 2. Between two
// steps, it waits for the given number of writes.
func (c *rollingCluster) roll(next startRelease, load *writeLoad, writes int, end func(i int)) {
	c.t.Helper()
	c.release = next
	for i := range c.Members {
		load.await(writes)
		c.checkRunning()
		end(i)
		load.await(writes)
		c.start(i)
		poll.Eventually(c.t, "the restarted node is healthy", func() bool {
			c.checkRunning()
			return c.status(i).Health == "ok"
		})
	}
	poll.Eventually(c.t, "the version has risen", func() bool {
		c.checkRunning()
		return c.status(0).AppVersion == 2
	})
	load.await(writes)
}

// checkRunning fails the test if a node has stopped by itself.
func (c *rollingCluster) checkRunning() {
	c.t.Helper()
	for i := range c.Members {
		if err := serverOf(c.node(i)).Node().Err(); err != nil {
			c.t.Fatalf("node %d has stopped: %v", i+1, err)
		}
	}
}

// checkStates compares the state of every node with the outcomes of a stopped load.
func (c *rollingCluster) checkStates(load *writeLoad, allowed ...error) {
	c.t.Helper()
	c.checkRunning()
	c.Converge()
	for i, m := range c.Members {
		var counts map[string]int
		if err := c.node(i).Read(within(c.t, time.Minute), "counts", nil, &counts); err != nil {
			c.t.Fatalf("node %d: %v", m.ID, err)
		}
		load.check(m.ID, counts, allowed...)
	}
}

// charges is the state of a service whose first release never makes the map Charged.
type charges struct{ Counts, Charged map[string]int }

// chargesApp returns a release in which the write of each ID that ends in an odd digit panics,
// unless isFixed returns true. The write has changed the state by then.
func chargesApp(isFixed func(*drystone.Context) bool) *drystone.App[charges] {
	app := drystone.New[charges]("charges")
	application.Of(app).CompareInterval = panicLoadPause
	drystone.Write(app, "add", func(s *charges, ctx *drystone.Context, id string) (int, error) {
		if s.Counts == nil {
			s.Counts = map[string]int{}
		}
		s.Counts[id]++
		if strings.ContainsAny(id[len(id)-1:], "13579") {
			if isFixed(ctx) && s.Charged == nil {
				s.Charged = map[string]int{}
			}
			s.Charged[id]++
		}
		return len(s.Counts), nil
	})
	drystone.Read(app, "counts",
		func(s *charges, _ *drystone.Context, _ drystone.None) (map[string]int, error) {
			return s.Counts, nil
		})
	return app
}

func neverFixed(*drystone.Context) bool { return false }

// The guide's procedure "Fix a panic" loses no acknowledged write, and executes no write that has
// panicked. It does not depend on the panic reports, so it also works if the nodes are killed.
func TestUpgradeLoadFixesPanicWithVersion(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*rollingCluster, int){
		"closed": func(c *rollingCluster, i int) { c.stop(i) },
		"killed": (*rollingCluster).kill,
	} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				fixed := chargesApp(func(ctx *drystone.Context) bool { return ctx.Version >= 2 })
				fixed.Upgrade(2, nil)
				c := newRollingCluster(t, 3, chargesApp(neverFixed).Start)
				load := c.startLoad(30, panicLoadPause)
				c.roll(fixed.Start, load, 70, func(i int) { end(c, i) })
				load.stop()
				if load.count(drystone.ErrPanicked) == 0 {
					t.Error("no write has panicked")
				}
				if err := c.node(0).Write(within(t, time.Minute), "add", "last-1", nil); err != nil {
					t.Fatalf("after the roll, the fixed write returns %v", err)
				}
				load.record("last-1", nil)
				c.checkStates(load, drystone.ErrPanicked)

				// All nodes replay the whole log with the fixed release.
				c.stop(c.all()...)
				c.start(c.all()...)
				c.checkStates(load, drystone.ErrPanicked)
			})
		})
	}
}

// A node that is closed under load reports all its panics first. So even a release that fixes the
// panic without a version executes none of the writes whose callers got ErrPanicked.
func TestUpgradeLoadFixesPanicAfterClose(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newRollingCluster(t, 1, chargesApp(neverFixed).Start)
		first, ctx := c.node(0), within(t, time.Minute)
		// The callers do not pause while the node serves, so writes arrive at each stage of Close.
		// That stops the virtual clock, so a limit keeps the test from hanging if Close waits for it.
		const maxUnpausedWrites = 20_000
		var writes atomic.Int64
		load := startWriteLoad(t, 100, 0, func(_ int, id string) error {
			err := first.Write(ctx, "add", id, nil)
			if writes.Add(1) > maxUnpausedWrites || errors.Is(err, drystone.ErrClosed) {
				time.Sleep(loadPause)
			}
			return err
		})
		load.await(2500)
		if err := first.Close(); err != nil {
			t.Fatal(err)
		}
		load.await(200)
		load.stop()
		if panicked := load.count(drystone.ErrPanicked); panicked < 1000 {
			t.Errorf("only %d writes have panicked", panicked)
		}
		c.stop(0)
		c.release = chargesApp(func(*drystone.Context) bool { return true }).Start
		c.start(0)
		c.checkStates(load, drystone.ErrPanicked, drystone.ErrClosed)
	})
}

type depot struct{ City string }

type depotWithFloor struct {
	City  string
	Floor int
}

// route is a state in which the fields From and To have the same type if To is depot.
type route[To any] struct {
	From       depot
	To         To
	Counts     map[string]int
	HasNewHash bool
}

// routeApp returns a release whose write stores the given value in route.To.
func routeApp[To any](to To) *drystone.App[route[To]] {
	app := drystone.New[route[To]]("route")
	application.Of(app).CompareInterval = loadCompareInterval
	drystone.Write(app, "add", func(s *route[To], _ *drystone.Context, id string) (int, error) {
		if s.Counts == nil {
			s.Counts = map[string]int{}
		}
		s.Counts[id]++
		s.From.City = id
		s.To = to
		return len(s.Counts), nil
	})
	drystone.Read(app, "counts",
		func(s *route[To], _ *drystone.Context, _ drystone.None) (map[string]int, error) {
			return s.Counts, nil
		})
	return app
}

// A release that splits a struct type of the state hashes an equal state differently. With a
// version, no node takes that for a divergence.
func TestUpgradeLoadSplitsStateType(t *testing.T) {
	checkRollWithNewHash(t, func() (before, after startRelease) {
		split := routeApp(depotWithFloor{City: "Rome"})
		split.Upgrade(2, nil)
		return routeApp(depot{City: "Rome"}).Start, split.Start
	})
}

// A release changes App.Hash as the guide says: it keeps the old hash until its upgrade function
// has set a boolean in the state.
func TestUpgradeLoadChangesHash(t *testing.T) {
	checkRollWithNewHash(t, func() (before, after startRelease) {
		first, second := routeApp(depot{City: "Rome"}), routeApp(depot{City: "Rome"})
		first.Hash(func(s *route[depot]) uint64 { return uint64(len(s.Counts)) })
		second.Hash(func(s *route[depot]) uint64 {
			if !s.HasNewHash {
				return uint64(len(s.Counts))
			}
			return uint64(31*len(s.Counts) + 1)
		})
		second.Upgrade(2, func(s *route[depot], _ *drystone.Context) { s.HasNewHash = true })
		return first.Start, second.Start
	})
}

// checkRollWithNewHash rolls a cluster between two releases that hash the state differently, while
// the nodes compare their states about once for every ten writes.
func checkRollWithNewHash(t *testing.T, releases func() (before, after startRelease)) {
	t.Parallel()
	for name, flags := range map[string][]string{
		"from the log":    nil,
		"from a snapshot": {"--snapshot-entries=50", "--trailing-bytes=1"},
	} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				before, after := releases()
				c := newRollingCluster(t, 3, before, flags...)
				load := c.startLoad(10, loadPause)
				c.roll(after, load, 100, func(i int) { c.stop(i) })
				load.stop()
				c.checkStates(load)
			})
		})
	}
}
