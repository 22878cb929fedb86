package node

import (
	"io"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// slowRestore is a machine that calls wait before it restores a snapshot or applies a command.
type slowRestore struct {
	tape
	wait func()
}

func (m *slowRestore) Restore(r io.Reader) error {
	m.wait()
	return m.tape.Restore(r)
}

func (m *slowRestore) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	m.wait()
	return m.tape.Apply(ctx, command)
}

func TestNoPromotionDuringRestore(t *testing.T) { testNoEarlyPromotion(t, true) }
func TestNoPromotionDuringReplay(t *testing.T)  { testNoEarlyPromotion(t, false) }

// testNoEarlyPromotion checks that a learner with the whole log stays a learner until it has the
// state too, also if an operator asks. As a voter, its backpressure could stall the majority.
func testNoEarlyPromotion(t *testing.T, compacted bool) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 2)
		restoring, release := make(chan struct{}), make(chan struct{})
		wait := sync.OnceFunc(func() {
			close(restoring)
			select {
			case <-release:
			case <-t.Context().Done():
			}
		})
		first, second := c.configs[1], c.configs[2]
		delete(first.Cluster, 2)
		delete(second.Cluster, 2)
		if compacted {
			first.SnapshotCount, first.TrailingBytes = 1, 1
		}
		second.Join = []string{first.Cluster[1]}
		second.Machine = func() statemachine.Machine { return &slowRestore{wait: wait} }
		c.configs[1], c.configs[2] = first, second
		c.Start(1)
		poll.Eventually(t, "the log is compacted", func() bool {
			do(t, c.Nodes[1], "x")
			return !compacted || c.Nodes[1].status().FirstIndex > 3
		})
		c.Start(2)
		<-restoring
		time.Sleep(3 * election)
		promote := api.AdminRequest{Op: api.AdminPromote, Node: 2}
		if r := c.Nodes[1].Administer(t.Context(), promote); r.Code != api.CodeLearnerBehind {
			t.Errorf("the operator's request ends with %q %s", r.Code, r.Detail)
		}
		if role := c.Nodes[2].status().Role; role != "learner" {
			t.Errorf("the node is a %s although it has applied no command", role)
		}
		close(release)
		poll.Eventually(t, "the learner is promoted", func() bool {
			role := c.Nodes[2].status().Role
			return role == "follower" || role == "leader"
		})
	})
}

// TestFullVotersAreReplaced: if all voters refuse writes, a replacement is promoted, whether it has
// more space or is as full as they are.
func TestFullVotersAreReplaced(t *testing.T) {
	for name, isFull := range map[string]bool{"with space": false, "full too": true} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := fullCluster(t)
				id := c.Follower()
				holder := c.Nodes[id].status().Incarnation
				c.Stop(id)
				for _, n := range c.Nodes {
					fillMemory(n)
				}
				replace := api.AdminRequest{Op: api.AdminReplace, Node: id, Incarnation: holder}
				if r := c.Nodes[c.Leader()].Administer(t.Context(), replace); r.Code != "" {
					t.Fatalf("the replacement ends with %q %s", r.Code, r.Detail)
				}
				c.mems[id] = simdisk.NewMem(id)
				c.Start(id)
				n := c.Nodes[id]
				poll.Eventually(t, "the node joins", func() bool { return n.status().Role == "learner" })
				poll.Eventually(t, "the learner is promoted", func() bool {
					if isFull {
						fillMemory(n) // each time, because the cluster's settings cause a new measurement
					}
					role := n.status().Role
					return role == "follower" || role == "leader"
				})
			})
		})
	}
}

// fillMemory makes a node refuse writes, as if its heap were full.
func fillMemory(n *Node) {
	m := n.joined()
	m.space.with(func(s *host.DiskSpace) {
		m.heapFull = true
		m.reportSpace(s)
	})
}
