package node

import (
	"errors"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// skewed is a tape whose replicas are compared. Its hash differs by skew once it has a command.
type skewed struct {
	tape
	skew uint64
}

func (m *skewed) Hash() uint64 { return uint64(len(m.commands)) * (1 + m.skew) }

func (m *skewed) Traits() statemachine.Traits {
	return statemachine.Traits{Hashing: statemachine.Hashing{Hash: m.Hash, Compared: true}}
}

func startSkewed(t *testing.T, skews ...uint64) *cluster {
	c := newCluster(t, len(skews))
	for i, skew := range skews {
		id := uint64(i + 1)
		config := c.configs[id]
		config.Compare = 200 * time.Millisecond
		config.Machine = func() statemachine.Machine { return &skewed{skew: skew} }
		c.configs[id] = config
		c.Start(id)
	}
	c.Leader()
	return c
}

func TestComparisonEndsTheMinority(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := startSkewed(t, 0, 0, 1)
		do(t, c.Nodes[1], "a")
		poll.Eventually(t, "node 3 ends", func() bool {
			return errors.Is(c.Nodes[3].Err(), host.ErrDiverged)
		})
		c.Stop(3)
		do(t, c.Nodes[c.Leader()], "b")
	})
}

func TestComparisonWithoutMajorityDegrades(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := startSkewed(t, 0, 1, 2)
		op := do(t, c.Nodes[1], "a").Op
		for id, n := range c.Nodes {
			poll.Eventually(t, "a node reports the difference", func() bool {
				return n.joined().seen.Load().diverged && n.status().Health == api.HealthDegraded
			})
			if s := n.status(); n.Err() != nil || s.Op != op {
				t.Errorf("node %d is at op %d, not %d, with the error %v", id, s.Op, op, n.Err())
			}
		}
	})
}
