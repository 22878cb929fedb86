package framework

import (
	"errors"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// The followers reach only the leader, so its successor loses each election, and it leads again.
// Without it, the cluster would have no leader.
func TestLeaderStaysIfItsSuccessorLosesElections(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		app := drystone.New[tally]("tally")
		c := throughProxies.newCluster(t, 5, func(_ int, o drystone.Options) (*drystone.Node, error) {
			return app.Start(o)
		})
		c.Converge()
		leader := c.leader()
		followers, id := c.others(leader), uint64(leader+1)
		c.impose(proxy.Faults{Loss: 1}, followers, followers)
		_, err := c.node(leader).RemoveMember(within(t, 10*time.Second), id)
		if !errors.Is(err, &drystone.Error{Code: "unsafe_change"}) {
			t.Fatalf("the removal has returned %v", err)
		}
		if now := c.leader(); now != leader {
			t.Fatalf("node %d leads", now+1)
		}
		c.heal()
		m, err := c.node(followers[0]).RemoveMember(within(t, time.Minute), id)
		if err != nil || len(m.Members) != 4 {
			t.Errorf("with all links, the removal leaves %+v: %v", m.Members, err)
		}
	})
}
