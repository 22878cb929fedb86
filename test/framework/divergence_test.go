package framework

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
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

// restoreFrom replaces the cluster with one that is restored from a backup of node i.
func (c *cluster) restoreFrom(i int) {
	c.t.Helper()
	var backup bytes.Buffer
	if err := c.node(i).Backup(c.t.Context(), &backup); err != nil {
		c.t.Fatal(err)
	}
	c.restoreBackup(&backup)
}

// restoreBackup replaces the cluster with one that is restored from a backup.
func (c *cluster) restoreBackup(backup io.Reader) {
	c.t.Helper()
	c.stop(c.all()...)
	for i := range c.options {
		c.options[i].Dir = c.t.TempDir()
	}
	if err := drystone.Restore(c.options[0].Dir, backup); err != nil {
		c.t.Fatal(err)
	}
	c.start(c.all()...)
	awaitComparisons()
}
