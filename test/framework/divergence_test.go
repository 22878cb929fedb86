package framework

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

type ticket struct {
	ID    string
	Drawn time.Time
}

// newTickets returns a service whose write "draw" stores the result of newID.
func newTickets(newID func() string) *drystone.App[ticket] {
	app := drystone.New[ticket]("tickets")
	application.Of(app).CompareInterval = time.Second
	drystone.Write(app, "draw", func(s *ticket, ctx *drystone.Context, _ int) (int, error) {
		s.ID = newID()
		s.Drawn = ctx.Now
		return 0, nil
	})
	drystone.Write(app, "show", func(s *ticket, _ *drystone.Context, _ int) (string, error) {
		return s.ID, nil
	})
	drystone.Read(app, "get", func(s *ticket, _ *drystone.Context, _ int) (string, error) {
		return s.ID, nil
	})
	return app
}

// awaitComparisons lets enough virtual time pass for the nodes to compare their states.
func awaitComparisons() { time.Sleep(4 * time.Second) }

// drawTicket writes once all nodes have announced their releases, and waits for a comparison.
func (c *cluster) drawTicket() {
	c.t.Helper()
	time.Sleep(3 * time.Second)
	if err := c.node(c.leader()).Write(c.t.Context(), "draw", 0, nil); err != nil {
		c.t.Fatal(err)
	}
	awaitComparisons()
}

func (c *cluster) readTicket(i int) (id string) {
	c.t.Helper()
	if err := c.node(i).Read(c.t.Context(), "get", 0, &id); err != nil {
		c.t.Fatal(err)
	}
	return id
}

func (c *cluster) wantHealthy(when string) {
	c.t.Helper()
	for _, i := range c.all() {
		if s := c.status(i); s.Health != "ok" || s.Warning != "" {
			c.t.Fatalf("%s, node %d is %s: %s; %s", when, i+1, s.Health, s.Reason, s.Warning)
		}
	}
}

// The test follows the steps of "Comparison of states" in the guide, with a follower as the node
// whose state is correct.
func TestDivergenceAdviceRestoresChosenState(t *testing.T) {
	for _, hasMajority := range []bool{false, true} {
		t.Run(fmt.Sprint("majority=", hasMajority), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				isFixed := false
				c := newCluster(t, 3, func(i int, o drystone.Options) (*drystone.Node, error) {
					if isFixed || hasMajority && i != 2 {
						id := fmt.Sprint(isFixed)
						return newTickets(func() string { return id }).Start(o)
					}
					return newTickets(rand.Text).Start(o)
				})
				c.drawTicket()
				advice := c.status(0).Warning
				if hasMajority {
					advice = fmt.Sprint(c.node(2).Wait())
				}
				if !strings.Contains(advice, "take a backup from a node whose state is correct") {
					t.Fatalf("the advice is %q", advice)
				}

				chosen := 0
				if c.status(0).Role == "leader" {
					chosen = 1
				}
				want := c.readTicket(chosen)
				isFixed = true
				c.restoreFrom(chosen)
				c.wantHealthy("after the restore")
				for _, i := range c.all() {
					if got := c.readTicket(i); got != want {
						t.Errorf("node %d has the ID %q, want %q", i+1, got, want)
					}
				}
			})
		})
	}
}

// newExpiringCluster returns nodes that have agreed on the ID "early". A replay gives "late".
func newExpiringCluster(t *testing.T) *cluster {
	return newExpiringClusterWith(t, 3, func(*drystone.App[ticket]) {})
}

func newExpiringClusterWith(t *testing.T, size int, adjust func(*drystone.App[ticket])) *cluster {
	deadline := time.Now().Add(6 * time.Second)
	c := newCluster(t, size, func(_ int, o drystone.Options) (*drystone.Node, error) {
		app := newTickets(func() string {
			if time.Now().After(deadline) {
				return "late"
			}
			return "early"
		})
		adjust(app)
		return app.Start(o)
	})
	c.drawTicket()
	return c
}

func (c *cluster) restart(nodes ...int) {
	c.stop(nodes...)
	c.start(nodes...)
}

// wantReplayWarning checks that a node warns of its replay, and whether it serves clients.
func (c *cluster) wantReplayWarning(i int, serves bool) {
	c.t.Helper()
	ctx, n := c.t.Context(), c.node(i)
	for call, err := range map[string]error{
		"write": n.Write(ctx, "show", 0, nil), "read": n.Read(ctx, "get", 0, nil),
	} {
		if (err == nil) != serves || !serves && !strings.Contains(err.Error(), "replay") {
			c.t.Errorf("a %s at node %d returns %v", call, i+1, err)
		}
	}
	if e := serverOf(n).Gateway().CheckReady(ctx); (e == nil) != serves {
		c.t.Errorf("the readiness check of node %d returns %v", i+1, e)
	}
	if s := readStatus[api.Status](n); s.Health == "ok" || !s.HasWarning(warning.StatesDiffer) {
		c.t.Errorf("node %d is %s, with the warning %q", i+1, s.Health, s.Warning)
	}
}

func TestReplayDiffersBesideLastCorrectNode(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newExpiringCluster(t)
		for range 2 { // the second replay includes comparisons without a majority
			c.restart(1, 2)
			c.wantReplayWarning(1, false)
			for range 2 {
				var id string
				if err := c.node(0).Write(t.Context(), "show", 0, &id); err != nil || id != "early" {
					t.Fatalf("a write at the correct node returns %q, %v", id, err)
				}
				awaitComparisons()
				c.wantReplayWarning(1, false)
				c.wantReplayWarning(2, false)
			}
		}
		c.restoreFrom(0)
		c.wantHealthy("after the restore")
		if id := c.readTicket(2); id != "early" {
			t.Errorf("the restored cluster has the ID %q", id)
		}
	})
}

// The reply to a write comes from the node that was called, and not from the leader.
func TestReplayDiffersAtLeader(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newExpiringCluster(t)
		c.restart(1)
		time.Sleep(5 * time.Second)
		if _, err := c.node(0).TransferLeadership(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		var id string
		if err := c.node(0).Write(t.Context(), "show", 0, &id); err != nil || id != "early" {
			t.Fatalf("a write at a correct node returns %q, %v", id, err)
		}
		awaitComparisons()
		c.wantReplayWarning(1, false)
	})
}

func TestReplayDiffersAtAllNodes(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newExpiringCluster(t)
		for range 2 {
			c.restart(c.all()...)
			awaitComparisons()
			for _, i := range c.all() {
				c.wantReplayWarning(i, true)
			}
		}
		c.restoreFrom(0)
		c.wantHealthy("after the restore")
	})
}

func (c *cluster) acceptReplay(i int) error {
	return c.node(i).Write(c.t.Context(), "settings/accept-replay", nil, nil)
}

// restartWithSnapshots restarts nodes so that each takes a snapshot of its replayed state.
func (c *cluster) restartWithSnapshots(nodes ...int) {
	for _, i := range nodes {
		c.options[i].Flags = append(c.options[i].Flags, "--snapshot-entries=1")
	}
	c.restart(nodes...)
	awaitComparisons()
	for _, i := range nodes {
		if c.status(i).SnapshotIndex == 0 {
			c.t.Fatalf("node %d has no snapshot", i+1)
		}
	}
}

func TestReplayWarningLastsUntilAccepted(t *testing.T) {
	ownHash := func(app *drystone.App[ticket]) {
		app.Hash(func(s *ticket) uint64 { return uint64(len(s.ID)) })
	}
	for _, test := range []struct {
		name      string
		size      int
		adjust    func(*drystone.App[ticket])
		snapshots bool
	}{
		{"log", 3, func(*drystone.App[ticket]) {}, false},
		{"snapshots", 3, func(*drystone.App[ticket]) {}, true},
		{"single node", 1, func(*drystone.App[ticket]) {}, false},
		{"App.Hash", 3, ownHash, false},
		{"App.Hash and snapshots", 3, ownHash, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newExpiringClusterWith(t, test.size, test.adjust)
				if test.snapshots {
					c.restartWithSnapshots(c.all()...)
				}
				c.restart(c.all()...)
				awaitComparisons()
				for _, i := range c.all() {
					c.wantReplayWarning(i, true)
				}
				if err := c.acceptReplay(0); err != nil {
					t.Fatal(err)
				}
				awaitComparisons()
				c.wantHealthy("after the acceptance")
				awaitComparisons()
				c.restart(c.all()...)
				awaitComparisons()
				c.wantHealthy("after the next restart")
			})
		})
	}
}

func TestReplayIsNotAcceptedBesideCorrectNode(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newExpiringCluster(t)
		c.restartWithSnapshots(1, 2)
		c.restart(1, 2)
		awaitComparisons()
		for i, want := range []string{"does not differ", "may still have"} {
			if err := c.acceptReplay(i); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the acceptance at node %d returns %v", i+1, err)
			}
		}
		c.wantReplayWarning(1, false)
		if id := c.readTicket(0); id != "early" {
			t.Errorf("the correct node has the ID %q", id)
		}
	})
}

// The accepted state is recorded, so a later replay that gives yet another state is noticed.
func TestReplayDiffersAgainAfterAcceptance(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		id := "first"
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			own := id
			return newTickets(func() string { return own }).Start(o)
		})
		c.drawTicket()
		for _, id = range []string{"second", "third"} {
			c.restart(c.all()...)
			awaitComparisons()
			if s := readStatus[api.Status](c.node(0)); !s.HasWarning(warning.StatesDiffer) {
				t.Fatalf("the %s state has no warning", id)
			}
			if err := c.acceptReplay(0); err != nil {
				t.Fatal(err)
			}
			awaitComparisons()
			awaitComparisons()
			c.wantHealthy("with the " + id + " state")
		}
	})
}

// The differing write was compared while the members ran different versions.
func TestReplayDiffersAfterRollingUpgrade(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		id, version := "early", 1
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			own := id
			app := newTickets(func() string { return own })
			if version == 2 {
				app.Upgrade(2, func(*ticket, *drystone.Context) {})
			}
			return app.Start(o)
		})
		awaitComparisons()
		version = 2
		c.restart(0)
		c.drawTicket()
		if err := c.node(0).Write(t.Context(), "show", 0, nil); err != nil {
			t.Fatal(err)
		}
		awaitComparisons()
		c.restart(1)
		c.restart(2)
		awaitComparisons()
		id = "late"
		c.restart(c.all()...)
		awaitComparisons()
		for _, i := range c.all() {
			c.wantReplayWarning(i, true)
		}
	})
}

func TestReplayOfSingleNodeWithFirstHash(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		hasHash := false
		c := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
			app := newTickets(func() string { return "id" })
			if hasHash {
				app.Upgrade(2, func(*ticket, *drystone.Context) {})
				app.Hash(func(s *ticket) uint64 { return uint64(len(s.ID)) })
			}
			return app.Start(o)
		})
		c.drawTicket()
		hasHash = true
		c.restart(0)
		c.drawTicket()
		c.wantHealthy("with the new hash")
	})
}

// A deterministic service passes the check after kills, a replacement, a restore, and releases that
// change its types or fix a panic.
func TestReplayOfDeterministicServicePasses(t *testing.T) {
	for _, entries := range []string{"7", "100000"} {
		t.Run("snapshot-entries="+entries, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) { replayDeterministicService(t, entries) })
		})
	}
}

func replayDeterministicService(t *testing.T, snapshotEntries string) {
	type first struct {
		Count int32
		Seen  map[int]bool
	}
	type extended struct {
		Note  string
		Seen  map[int]bool
		Count int32
	}
	type widened struct {
		Count int64
		Seen  map[int]bool
		Note  string
	}
	start := newCounter(1, func(s *first) { s.Count++ }, func(s *first) *map[int]bool {
		return &s.Seen
	})
	c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
		o.Flags = append(o.Flags, "--snapshot-entries="+snapshotEntries)
		return start(o)
	})
	check := func(when string) {
		t.Helper()
		awaitComparisons()
		c.wantHealthy(when)
		c.node(0).Write(t.Context(), "mark", 0, nil) // it panics until version 2
		c.drawTicket()
		c.wantHealthy(when + " and a write")
	}
	check("after the start")
	c.killAll()
	c.restart(c.all()...)
	check("after a kill")

	c.stop(2)
	time.Sleep(5 * time.Second)
	if _, err := c.node(0).ReplaceMember(t.Context(), 3); err != nil {
		t.Fatal(err)
	}
	os.RemoveAll(c.options[2].Dir)
	c.start(2)
	check("after a replacement")

	start = newCounter(1, func(s *extended) { s.Count++ }, func(s *extended) *map[int]bool {
		return &s.Seen
	})
	c.restart(c.all()...)
	check("after a new field")
	start = newCounter(2, func(s *widened) { s.Count++ }, func(s *widened) *map[int]bool {
		return &s.Seen
	})
	for _, i := range c.all() {
		c.restart(i)
		check("during an upgrade")
	}
	c.restart(c.all()...)
	check("after an upgrade")
	c.restoreFrom(1)
	c.restart(c.all()...)
	check("after a restore")
}

// newCounter returns the Start method of a release. Its write "mark" panics before version 2.
func newCounter[S any](version int, count func(*S), seen func(*S) *map[int]bool) func(
	drystone.Options,
) (*drystone.Node, error) {
	app := drystone.New[S]("counter")
	application.Of(app).CompareInterval = time.Second
	drystone.Write(app, "draw", func(s *S, _ *drystone.Context, _ int) (int, error) {
		count(s)
		return 0, nil
	})
	drystone.Write(app, "mark", func(s *S, ctx *drystone.Context, key int) (int, error) {
		count(s)
		if ctx.Version >= 2 {
			*seen(s) = map[int]bool{}
		}
		(*seen(s))[key] = true
		return 0, nil
	})
	if version == 2 {
		app.Upgrade(2, func(*S, *drystone.Context) {})
	}
	return app.Start
}

// restoreFrom replaces the cluster with one that is restored from a backup of node i.
func (c *cluster) restoreFrom(i int) {
	c.t.Helper()
	var backup bytes.Buffer
	if err := c.node(i).Backup(c.t.Context(), &backup); err != nil {
		c.t.Fatal(err)
	}
	c.stop(c.all()...)
	for i := range c.options {
		c.options[i].Dir = c.t.TempDir()
	}
	if err := drystone.Restore(c.options[0].Dir, &backup); err != nil {
		c.t.Fatal(err)
	}
	c.start(c.all()...)
	awaitComparisons()
}
