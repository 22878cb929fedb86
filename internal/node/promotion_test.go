package node

import (
	"io"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// slowRestore is a machine that calls wait before it restores a snapshot.
type slowRestore struct {
	tape
	wait func()
}

func (m *slowRestore) Restore(r io.Reader) error {
	m.wait()
	return m.tape.Restore(r)
}

// TestNoPromotionDuringRestore checks that a learner with the whole log stays a learner until it
// has restored its snapshot. As a voter, its backpressure could stall the majority.
func TestNoPromotionDuringRestore(t *testing.T) {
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
	delete(first.Cluster, 2) // the two share the map
	first.SnapshotCount, first.TrailingBytes = 1, 1
	second.Join = []string{first.Cluster[1]}
	second.Machine = func() statemachine.Machine { return &slowRestore{wait: wait} }
	c.configs[1], c.configs[2] = first, second
	c.start(1)
	eventually(t, "the log is compacted", func() bool {
		do(t, c.nodes[1], "x")
		return c.nodes[1].status().FirstIndex > 3
	})
	c.start(2)
	<-restoring
	time.Sleep(3 * election)
	if role := c.nodes[2].status().Role; role != "learner" {
		t.Errorf("the node is a %s while it restores its snapshot", role)
	}
	close(release)
	eventually(t, "the learner is promoted", func() bool {
		role := c.nodes[2].status().Role
		return role == "follower" || role == "leader"
	})
}
