package host

import (
	"testing"

	"github.com/drystone-store/drystone/raft"
)

func TestPreparationWaitsForEachMemberWithinBounds(t *testing.T) {
	m := raft.Members{Voters: []raft.NodeID{1, 2}, Learners: []raft.NodeID{3}}
	for name, c := range map[string]struct {
		voterReady, learnerReady bool
		waitedMs                 uint64
		complete                 bool
	}{
		"all are ready":         {voterReady: true, learnerReady: true, complete: true},
		"a busy voter":          {learnerReady: true, waitedMs: maxHandoverMs - 1},
		"a voter out of time":   {waitedMs: maxHandoverMs, complete: true},
		"a busy learner":        {voterReady: true, waitedMs: maxLearnerHandoverMs - 1},
		"a learner out of time": {voterReady: true, waitedMs: maxLearnerHandoverMs, complete: true},
	} {
		p := preparation{began: 1000, ready: map[raft.NodeID]bool{2: c.voterReady, 3: c.learnerReady}}
		if got := p.isComplete([]raft.NodeID{2, 3}, m, p.began+c.waitedMs); got != c.complete {
			t.Errorf("%s: the preparation is complete: %t, want %t", name, got, c.complete)
		}
	}
}
