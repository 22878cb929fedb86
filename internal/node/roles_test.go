package node

import (
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// A connection's goroutine that hangs in a write is replaced, so the follower still responds to the
// leader's heartbeats, which a linearizable read needs.
func TestBorrowedWriteHangs(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c, gates := hangable(t, 2, patience, time.Second)
		leader, follower := c.Nodes[c.Leader()], c.Follower()
		do(t, leader, "a")
		m := c.Nodes[follower].joined()
		poll.Eventually(t, "the writer is idle", func() bool {
			m.roles.mu.Lock()
			defer m.roles.mu.Unlock()
			w := &m.roles.writer
			w.quick = true // however busy this machine is
			return !w.running && !w.due
		})
		gates[follower].hold()
		go tryDo(leader, "b", patience)
		poll.Eventually(t, "the write hangs", func() bool { return m.writer.stalledMs() > 0 })
		if code := tryRead(leader, patience); code != "" {
			t.Errorf("a read failed with %s", code)
		}
		gates[follower].release()
		do(t, leader, "c")
		c.same("a", "b", "c")
	})
}

func TestRolesWakeAWorkerOnlyIfNeeded(t *testing.T) {
	quick, slow := role{quick: true, lendable: true}, role{lendable: true}
	service := role{quick: true}
	for _, c := range []struct {
		name            string
		writer, applier role
		may             func(*role) bool
		takes           bool
		wakes           int
	}{
		{"a reader does two quick roles", quick, quick, quickAndLendable, true, 0},
		{"a reader leaves a service to a worker", quick, service, quickAndLendable, true, 1},
		{"a reader leaves slow roles to workers", slow, slow, quickAndLendable, false, 2},
		{"a worker does two roles if the first is quick", quick, slow, anyRole, true, 0},
		{"nothing waits for a slow role", slow, quick, anyRole, true, 1},
	} {
		s := roles{writer: c.writer, applier: c.applier, wake: make(chan struct{}, workerCount)}
		s.request(&s.writer)
		s.request(&s.applier)
		if r := s.take(c.may); (r == &s.writer) != c.takes || len(s.wake) != c.wakes {
			t.Errorf("%s: took %v, and woke %d workers", c.name, r != nil, len(s.wake))
		}
	}
}
