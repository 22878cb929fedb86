package drystone_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// accounts is the state of a first release.
type accounts struct{ Sums map[string]int }

type booking struct {
	To string
	By int
}

type booked struct{ Sum int }

func (a *accounts) book(_ *drystone.Context, b booking) (booked, error) {
	if a.Sums == nil {
		a.Sums = map[string]int{}
	}
	a.Sums[b.To] += b.By
	return booked{a.Sums[b.To]}, nil
}

// accounts2 is that of the next one, which has texts for bookings.
type accounts2 struct {
	Sums  map[string]int
	Texts map[string]string
}

type booking2 struct {
	To   string
	By   int
	Text string
}

type booked2 struct {
	Sum  int
	Text string `json:",omitempty"` // so that all nodes give the same answers
}

func (a *accounts2) book(_ *drystone.Context, b booking2) (booked2, error) {
	if a.Sums == nil {
		a.Sums = map[string]int{}
	}
	a.Sums[b.To] += b.By
	if b.Text != "" {
		a.Texts[b.To] = b.Text
	}
	return booked2{a.Sums[b.To], a.Texts[b.To]}, nil
}

func (a *accounts2) closeOne(_ *drystone.Context, name string) (int, error) {
	sum := a.Sums[name]
	delete(a.Sums, name)
	delete(a.Texts, name)
	return sum, nil
}

func (a *accounts2) upgrade(*drystone.Context) {
	if a.Texts == nil {
		a.Texts = map[string]string{}
	}
	a.Texts["upgrades"] += "!"
}

// Nodes get a new program one by one. Until the last one has it, nobody uses what is new, and
// everything else goes on.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	before, after := drystone.New[accounts]("accounts"), drystone.New[accounts2]("accounts")
	book := drystone.Write(before, "book", (*accounts).book)
	book2 := drystone.Write(after, "book", (*accounts2).book)
	closing := drystone.Write(after, "close", (*accounts2).closeOne)
	after.Upgrade(2, (*accounts2).upgrade)
	upgraded := make([]bool, 3)
	c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
		o.Flags = []string{"--snapshot-entries=5", "--trailing-bytes=1"}
		if upgraded[i] {
			return after.Start(o)
		}
		return before.Start(o)
	})
	ctx, sum := within(t, time.Minute), 0
	use := func(nodes ...int) {
		t.Helper()
		for range 5 {
			for _, i := range nodes {
				sum++
				if b, err := book.Call(ctx, c.node(i), booking{"a", 1}); err != nil || b.Sum != sum {
					t.Fatalf("node %d: %v instead of %d, %v", i, b, sum, err)
				}
			}
		}
	}
	use(0, 1, 2)
	needsUpgrade := &drystone.Error{Code: "needs_upgrade"}
	for i := range c.nodes {
		c.stop(i)
		use(c.others(i)...)
		upgraded[i] = true
		c.start(i)
		use(0, 1, 2)
		if i == 2 {
			break
		}
		var fault error
		var other sync.WaitGroup // each call waits a while for the upgrade
		other.Go(func() { _, fault = closing.Call(ctx, c.node(i), "a") })
		_, err := book2.Call(ctx, c.node(i), booking2{"a", 1, "text"})
		other.Wait()
		if !errors.Is(err, needsUpgrade) || !errors.Is(fault, needsUpgrade) {
			t.Errorf("what an old member lacks is answered with %v and %v", err, fault)
		}
		// A caller with the new program may ask any node for what all have.
		for j := range c.nodes {
			sum++
			if b, err := book2.Call(ctx, c.node(j), booking2{To: "a", By: 1}); err != nil || b.Sum != sum {
				t.Errorf("a caller of the next release hears of node %d: %v instead of %d, %v", j, b, sum, err)
			}
		}
		// An old node takes over what new ones have.
		c.stop(2)
		use(0, 1)
		c.start(2)
		use(2)
	}
	until(t, "all know the new program", func() bool {
		_, err := closing.Call(ctx, c.node(0), "nobody")
		return !errors.Is(err, needsUpgrade)
	})
	b, err := book2.Call(ctx, c.node(1), booking2{"upgrades", 1, ""})
	if err != nil || b.Text != "!" {
		t.Errorf("the upgrade has left %v, %v", b, err)
	}
	if s := c.status(1); s.AppVersion != 2 || s.AppProgram != 2 {
		t.Errorf("status has version %d, and %d of the program", s.AppVersion, s.AppProgram)
	}
	if old, err := book.Call(ctx, c.node(1), booking{"upgrades", 1}); err != nil || old.Sum != 2 {
		t.Errorf("a caller who lacks a field of the result gets %v, %v", old, err)
	}
	c.settle()
	c.stop(c.all()...)
	c.start(c.all()...)
	use(0, 1, 2)
	if got, err := closing.Call(ctx, c.node(2), "a"); err != nil || got != sum {
		t.Errorf("closed with %d instead of %d, %v", got, sum, err)
	}
	c.settle()
}

type votes struct{ For map[string]int }

// An operation panicked, and its caller was told that nothing was changed. That holds when a
// release that mends it executes the same log.
func TestMendedPanic(t *testing.T) {
	t.Parallel()
	release := func(vote func(*votes, *drystone.Context, string) (int, error)) *drystone.App[votes] {
		app := drystone.New[votes]("votes")
		drystone.Write(app, "vote", vote)
		return app
	}
	before := release(func(v *votes, _ *drystone.Context, name string) (int, error) {
		v.For[name]++ // the map was never made
		return v.For[name], nil
	})
	after := release(func(v *votes, _ *drystone.Context, name string) (int, error) {
		if v.For == nil {
			v.For = map[string]int{}
		}
		v.For[name]++
		return v.For[name], nil
	})
	app := before
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		return app.Start(o)
	})
	ctx := within(t, time.Minute)
	vote := func(at int) (n int, err error) {
		err = c.node(at).Write(ctx, "vote", "anna", &n)
		return n, err
	}
	for i := range c.nodes {
		if _, err := vote(i); !errors.Is(err, &drystone.Error{Code: "panicked"}) {
			t.Fatalf("a vote that panics answers %v", err)
		}
	}
	until(t, "all nodes have told the log", func() bool {
		told := 0
		for i := range c.nodes {
			s := c.status(i)
			told += int(s.Op)
		}
		return told >= 3*(3+3+9) // programs, votes, and each vote by each node
	})
	app = after
	for i := range c.nodes {
		c.stop(i)
		c.start(i)
	}
	c.settle()
	for i := range c.nodes {
		if n, err := vote(i); err != nil || n != i+1 {
			t.Errorf("vote %d of the mended release gives %d, %v", i+1, n, err)
		}
	}
	c.settle()
}

// An upgrade panicked. Nodes get a release that mends it one by one, and none of them stops.
func TestMendedUpgrade(t *testing.T) {
	t.Parallel()
	release := func(mended bool) *drystone.App[votes] {
		app := drystone.New[votes]("votes")
		drystone.CompareEvery(app, 50*time.Millisecond)
		drystone.Write(app, "vote", func(v *votes, ctx *drystone.Context, name string) (int, error) {
			return v.For[name] + ctx.Version, nil
		})
		app.Upgrade(2, func(v *votes, _ *drystone.Context) {
			if mended {
				v.For = map[string]int{}
			}
			v.For["upgraded"] = 10
		})
		if mended {
			app.Upgrade(3, nil)
		}
		return app
	}
	app := release(false)
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		return app.Start(o)
	})
	votes := func(want int) {
		t.Helper()
		until(t, "the state has its version", func() bool {
			n := 0
			err := c.node(0).Write(t.Context(), "vote", "upgraded", &n)
			return err == nil && n == want
		})
	}
	until(t, "the nodes warn, and have told of the panic", func() bool {
		s := c.status(0)
		return s.Op >= 3+3 && strings.Contains(s.Warning, "to version 2 panicked")
	})
	votes(1)
	app = release(true)
	for i := range c.nodes {
		c.stop(i)
		c.start(i)
		if i < 2 {
			votes(1)
		}
	}
	votes(13)
	c.settle()
	c.stop(c.all()...)
	for i := range c.nodes {
		if err := c.node(i).Wait(); err != nil {
			t.Errorf("node %d has ended: %v", i, err)
		}
	}
}

// Who is alone differs from nobody, whatever a release has changed.
func TestAlone(t *testing.T) {
	t.Parallel()
	o := drystone.Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}}
	for release := 1; release <= 2; release++ {
		app := drystone.New[votes]("votes")
		drystone.CompareEvery(app, 10*time.Millisecond)
		drystone.Write(app, "vote", func(v *votes, _ *drystone.Context, _ string) (int, error) {
			return release, nil
		})
		n, err := app.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		for began := time.Now(); time.Since(began) < 100*time.Millisecond; {
			if err := n.Write(t.Context(), "vote", "anna", nil); err != nil {
				t.Fatalf("release %d: %v", release, err)
			}
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A release may do without what only old data needs. Nodes that still have such data say so, and a
// new cluster begins with the version that it knows.
func TestSince(t *testing.T) {
	t.Parallel()
	release := func(version int) *drystone.App[votes] {
		app := drystone.New[votes]("votes")
		if version == 3 {
			app.Since(2)
			app.Upgrade(3, nil)
		} else {
			app.Upgrade(2, func(v *votes, _ *drystone.Context) { v.For = map[string]int{"upgraded": 1} })
		}
		drystone.Write(app, "vote", func(v *votes, ctx *drystone.Context, name string) (int, error) {
			if ctx.Version < 2 {
				return 0, errors.New("early")
			}
			if v.For == nil {
				v.For = map[string]int{}
			}
			v.For[name]++
			return v.For[name], nil
		})
		return app
	}
	o := drystone.Options{Dir: t.TempDir(), Flags: []string{"--election=100ms"}}
	vote := func(app *drystone.App[votes], name string) (sum int) {
		t.Helper()
		n, err := app.Start(o)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		until(t, "the application is at version 2", func() bool {
			return n.Write(t.Context(), "vote", name, &sum) == nil
		})
		return sum
	}
	vote(release(2), "anna")
	n, err := release(3).Start(o)
	if err == nil {
		err = n.Wait()
	}
	if err == nil || !strings.Contains(err.Error(), "knows only what came since version 2") {
		t.Errorf("a release without the code for old data: %v", err)
	}
	o.Flags = append(o.Flags, "--snapshot-entries=1", "--trailing-bytes=1")
	for range 3 {
		vote(release(2), "anna")
	}
	if sum := vote(release(3), "upgraded"); sum != 2 {
		t.Errorf("after the upgrade there are %d", sum)
	}
	o.Dir = t.TempDir()
	if sum := vote(release(3), "upgraded"); sum != 1 {
		t.Errorf("in a new cluster there are %d", sum)
	}
}
