package framework

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

// wordings is a cluster of three nodes, whose releases differ only in the wording of their reply.
type wordings struct {
	*bubble
	options [3]drystone.Options
	logs    [3]*drystone.Log
}

func newWordings(b *bubble, flags ...string) *wordings {
	w := &wordings{bubble: b}
	for i := range w.logs {
		w.options[i] = b.options(i+1, len(w.logs), flags...)
		w.start(i, "denied")
	}
	w.propose(w.logs[0], "x", 5)
	return w
}

// start starts or restarts a node with the release that has a reply.
func (w *wordings) start(i int, reply string) {
	if w.logs[i] != nil {
		w.logs[i].Close()
	}
	var x text
	w.logs[i] = follow(w.open(w.options[i]), func(e *drystone.Entry) {
		x.apply(e)
		if e.Command != nil {
			e.Reply([]byte(reply))
		}
	})
}

// awaitComparison returns after the nodes have compared their states.
func (w *wordings) awaitComparison() { time.Sleep(35 * time.Second) }

func TestChangedReplyIsNamedAsACause(t *testing.T) {
	inBubble(t, func(b *bubble) {
		w := newWordings(b)
		w.start(2, "not allowed")
		if err := w.logs[2].Node().Wait(); !strings.Contains(fmt.Sprint(err), "changed a reply") {
			b.Errorf("Wait returns %v", err)
		}
	})
}

// The test follows the manual, after a rollout that was faster than a comparison.
func TestChangedReplyIsCuredByReplacingFollowers(t *testing.T) {
	inBubble(t, func(b *bubble) {
		// A replaced node must get the leader's snapshot. A restarted node must catch up from the log,
		// or it would form a majority with the leader.
		w := newWordings(b, "--snapshot-entries=1", "--trailing-bytes=16KiB")
		w.propose(w.logs[0], strings.Repeat("x", 8<<10), 5)
		for i := range w.logs {
			time.Sleep(100 * time.Millisecond) // until the node's snapshot includes all old replies
			w.start(i, "not allowed")
			w.propose(w.logs[i], "x", 5)
		}
		w.awaitComparison()
		for _, log := range w.logs {
			if s := log.Node().Status(); !strings.Contains(s.Reason, "no majority has the same state") {
				b.Fatalf("after the rollout, node %d is %s: %s", s.NodeID, s.Health, s.Reason)
			}
		}
		leader := slices.IndexFunc(w.logs[:], func(log *drystone.Log) bool {
			return log.Node().Status().Role == client.RoleLeader
		})
		for _, i := range []int{(leader + 1) % 3, (leader + 2) % 3} {
			w.logs[i].Close()
			time.Sleep(10 * time.Second)
			_, err := w.logs[leader].Node().ReplaceMember(b.Context(), uint64(i+1))
			b.must(err)
			w.options[i].Dir = b.TempDir()
			w.start(i, "not allowed")
			w.awaitComparison()
		}
		for _, log := range w.logs {
			if s := log.Node().Status(); s.Health != client.HealthOK {
				b.Errorf("after the replacements, node %d is %s: %s", s.NodeID, s.Health, s.Reason)
			}
		}
	})
}
