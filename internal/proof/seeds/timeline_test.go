package seeds

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/raft"
)

func TestTimeline(t *testing.T) {
	s := newTimeline()
	at := time.Duration(0)
	decided := func(node raft.NodeID, term raft.Term, why raft.Reason, peer raft.NodeID) {
		at += 100 * time.Millisecond
		s.Decided(at, &raft.Event{
			Node: node, Term: term, Reason: why, Peer: peer, A: raft.Position{Index: 7},
		})
	}
	decided(2, 2, raft.NoLeaderHeard, 0)
	decided(2, 3, raft.StandForElection, 0)
	decided(3, 3, raft.Voted, 2)
	decided(1, 3, raft.Voted, 2)
	decided(1, 3, raft.Voted, 2)
	decided(2, 3, raft.MajorityVoted, 0)
	s.Network(at, "node 2 was cut off from node 1")
	s.Network(at, "node 2 was cut off from nodes 1 and 3")
	s.Falls(at, 2, "lost power")
	s.Starts(2)
	s.Falls(at, 2, "could not start")
	s.Starts(2)
	s.Network(at+time.Second, "")
	decided(1, 4, raft.LeaderForgotten, 2)
	decided(1, 4, raft.StandForElection, 0)
	decided(1, 4, raft.MajorityVoted, 0)
	decided(2, 4, raft.Conflicts, 1)
	want := []string{
		"  0.2 s  Node 2 reached its election timeout and became a candidate in term 3. Nodes 1 and 3 " +
			"voted for it, and it became leader.",
		"  0.6 s  Node 2 was cut off from nodes 1 and 3, for 1.0 s.",
		"  0.6 s  Node 2, the leader, lost power. It recovered after 0.4 s, and 1 failed restart.",
		"  0.8 s  Node 1 lost the connection to its leader, node 2, and became a candidate in term 4. " +
			"It became leader with its own vote.",
		"  1.0 s  Node 2 rolled back its uncommitted entries from index 7 on, and replaced them with " +
			"those of node 1.", "",
	}
	if got := strings.Split(s.String(), "\n"); !slices.Equal(got, want) {
		t.Errorf("told\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for range 99 {
		decided(3, 5, raft.Conflicts, 1)
	}
	lines := strings.Split(s.String(), "\n")
	if len(lines) != firstTold+lastTold+2 || !strings.HasSuffix(lines[firstTold], ": 64 rollbacks.") {
		t.Errorf("%d lines, and %q", len(lines), lines[firstTold])
	}
}
