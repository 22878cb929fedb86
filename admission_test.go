package drystone_test

import (
	"errors"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// release is an application that ends with a version. Its operations answer the version they see.
func release(version int) *drystone.App[votes] {
	app := drystone.New[votes]("votes")
	sees := func(_ *votes, ctx *drystone.Context, _ drystone.None) (int, error) {
		return ctx.Version, nil
	}
	drystone.Write(app, "write", sees)
	drystone.Read(app, "read", sees)
	if version > 1 {
		drystone.Write(app, "new-write", sees)
		drystone.Read(app, "new-read", sees)
		app.Upgrade(2, nil)
	}
	return app
}

// releases starts a cluster. Each start of a node takes the release that versions has for it then.
func releases(t *testing.T, versions []int) *cluster {
	return newCluster(t, len(versions), func(i int, o drystone.Options) (*drystone.Node, error) {
		return release(versions[i]).Start(o)
	})
}

// The first calls of a new cluster follow the rules of its release, and not those of an older one.
func TestNewClusterHasItsVersion(t *testing.T) {
	t.Parallel()
	for _, versions := range [][]int{{2}, {2}, {2}, {2}, {2, 2, 2}, {2, 2, 2}} {
		c, ctx := releases(t, versions), within(t, time.Minute)
		var calls sync.WaitGroup
		for i := range versions {
			calls.Go(func() {
				var saw int
				if err := c.node(i).Write(ctx, "write", nil, &saw); err != nil || saw != 2 {
					t.Errorf("the first write sees version %d, %v", saw, err)
				}
			})
			calls.Go(func() {
				var saw int
				if err := c.node(i).Read(ctx, "read", nil, &saw); err != nil || saw != 2 {
					t.Errorf("the first read sees version %d, %v", saw, err)
				}
			})
		}
		calls.Wait()
		c.stop(c.all()...)
	}
}

// A member that never says which release it runs does not keep a new cluster from serving.
func TestNewClusterBeginsWithoutOne(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
		if i == 2 {
			return drystone.StartSilent(release(2), o)
		}
		return release(2).Start(o)
	})
	var saw int
	if err := c.node(0).Write(within(t, time.Minute), "write", nil, &saw); err != nil || saw != 2 {
		t.Errorf("the first write sees version %d, %v", saw, err)
	}
	c.settle()
}

// A new read may rely on the upgrade of its release, as a new write may.
func TestNewReadWaitsForItsUpgrade(t *testing.T) {
	t.Parallel()
	versions := []int{1, 1, 1}
	c := releases(t, versions)
	c.restartWith(versions, 2, 0)
	err := c.node(0).Read(within(t, time.Minute), "new-read", nil, nil)
	if !errors.Is(err, drystone.ErrNeedsUpgrade) {
		t.Errorf("before the upgrade: %v", err)
	}
	if err := c.node(0).Read(within(t, time.Minute), "read", nil, nil); err != nil {
		t.Error(err)
	}
}

// restartWith gives nodes of releases another version, and waits until the log knows of it.
func (c *cluster) restartWith(versions []int, version int, nodes ...int) {
	c.t.Helper()
	told := func() {
		for i, version := range versions {
			drystone.Tell(within(c.t, time.Minute), release(version), c.node(i), uint64(i+1))
		}
	}
	told()
	for _, i := range nodes {
		c.stop(i)
		versions[i] = version
		c.start(i)
		told()
	}
}

// A read that waits never sees a state for which it is not ready, however quickly that changes.
func TestWaitingReadIsReady(t *testing.T) {
	t.Parallel()
	type lamp struct{ On bool }
	app := drystone.New[lamp]("lamp")
	flip := drystone.Write(app, "flip", func(l *lamp, _ *drystone.Context, _ int) (bool, error) {
		l.On = !l.On
		return l.On, nil
	})
	lit := drystone.ReadWhen(app, "lit", func(l *lamp, _ int) bool { return l.On },
		func(l *lamp, _ *drystone.Context, _ int) (bool, error) { return l.On, nil })
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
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

// The new release begins when the last member with the old one is removed, also if nobody writes.
func TestUpgradeAfterRemoval(t *testing.T) {
	t.Parallel()
	versions := []int{1, 1, 1}
	c := releases(t, versions)
	c.restartWith(versions, 2, 0, 1)
	c.stop(2)
	until(t, "node 3 is removed", func() bool {
		c.node(0).ServeHTTP(httptest.NewRecorder(),
			httptest.NewRequest("DELETE", "http://localhost/v1/members/3", nil))
		return len(c.status(0).Members) == 2
	})
	until(t, "the new write is admitted", func() bool {
		return c.node(0).Write(t.Context(), "new-write", nil, nil) == nil
	})
}
