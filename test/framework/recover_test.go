package framework

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// loseMajority stops a cluster, empties all directories but one, and recovers that one.
func (c *cluster) loseMajority(survivor int) {
	c.t.Helper()
	c.Converge()
	clusterID := c.node(survivor).Status().ClusterID
	c.stop(c.all()...)
	for _, i := range c.others(survivor) {
		if err := os.RemoveAll(c.options[i].Dir); err != nil {
			c.t.Fatal(err)
		}
	}
	if err := drystone.Recover(c.options[survivor].Dir, clusterID); err != nil {
		c.t.Fatal(err)
	}
}

// A service keeps its state through two recoveries, and the fencing tokens that it makes from
// Context.Op never go back, also not when a panic rolls the state back.
func TestRecoverService(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		type locks struct{ Tokens []uint64 }
		app := drystone.New[locks]("locks")
		take := drystone.Write(app, "take", func(s *locks, ctx *drystone.Context, fail bool) (
			[]uint64, error,
		) {
			if s.Tokens = append(s.Tokens, ctx.Op); fail {
				panic("the operation fails")
			}
			return s.Tokens, nil
		})
		c := newCluster(t, 3, func(_ int, o drystone.Options) (*drystone.Node, error) {
			return app.Start(o)
		})
		ctx, floor := within(t, 2*time.Minute), uint64(0)
		for round := range 3 {
			if round > 0 {
				c.loseMajority(round)
				other := drystone.New[locks]("other")
				drystone.Read(other, "get", func(*locks, *drystone.Context, bool) (bool, error) {
					return true, nil
				})
				if _, err := other.Start(connect(c.network, c.options[round])); err == nil ||
					!strings.Contains(err.Error(), `belongs to the service "locks"`) {
					t.Fatalf("another service on the restored directory: %v", err)
				}
				floor = max(floor, uint64(time.Now().UnixMicro()))
				c.start(c.all()...)
			}
			c.leader()
			if _, err := take.Call(ctx, c.node(0), true); err == nil {
				t.Error("a panic is no error")
			}
			tokens, err := take.Call(ctx, c.node(0), false)
			if err != nil || len(tokens) != round+1 || tokens[round] <= floor {
				t.Fatalf("after %d recoveries: tokens %d, %v; want one above %d", round, tokens, err, floor)
			}
			floor = tokens[round]
		}
	})
}

func TestRecoverLog(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newTables(t, 3, "--snapshot-entries=1")
		c.add(0, "key")
		c.loseMajority(1)
		c.start(c.all()...)
		c.leader()
		if version := c.add(2, "key"); version != 2 {
			t.Errorf("the second write makes version %d", version)
		}
		c.agree()
	})
}
