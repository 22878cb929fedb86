package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

func TestRetryIgnoresAnAnswerAboutAnEarlierCopy(t *testing.T) {
	w, _ := clockWorld(t, 3)
	w.run(1000)
	l, n := w.leader(), w.follower()
	var asks []uint64
	copies := 0
	w.drop(func(_, _ raft.NodeID, m any) bool {
		switch m := m.(type) {
		case api.Forward:
			copies++
		case api.BatchAsk:
			asks = append(asks, m.ID)
		default:
			return false
		}
		return true
	})
	answer := func(ask, wantCopies int) {
		t.Helper()
		n.receive(l.id, api.BatchMissing{ID: asks[ask]})
		w.run(20)
		if copies != wantCopies {
			t.Fatalf("%d copies after the answer to question %d, want %d", copies, ask, wantCopies)
		}
	}
	w.submit(n, 60_000)
	w.until(5000, "two questions", func() bool { return len(asks) == 2 })
	answer(0, 2)
	answer(1, 2)
	w.until(5000, "a question about the second copy", func() bool { return len(asks) == 3 })
	answer(1, 2)
	answer(2, 3)
}
