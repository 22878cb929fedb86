package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// TestVersionRises once all members of the configuration in force know the next one, with the first
// entry if they do by then, and under a new leader too.
func TestVersionRises(t *testing.T) {
	versions := func(w *world) (all []uint64) {
		for _, n := range w.nodes {
			all = append(all, n.state.Point().Version)
		}
		return all
	}
	raised := func(w *world) bool { return min(versions(w)[0], versions(w)[1], versions(w)[2]) == 2 }
	agree := func(w *world, m raft.Members, version uint64) {
		for _, n := range w.nodes {
			n.replica.Agree(m, version)
			n.pump()
		}
	}

	w := newWorld(t, defaults(3, 5))
	m := w.nodes[0].replica.Status().Members
	agree(w, m, 2)
	l := w.elect()
	w.until(1000, "the version rises", func() bool { return raised(w) })
	if at := l.state.Point(); at.Op != 1 || at.Index != 2 {
		t.Errorf("with the settings, at %+v", at)
	}

	w = newWorld(t, defaults(3, 6))
	l = w.elect()
	agree(w, m, 1)
	others := m
	others.Learners = []raft.NodeID{4}
	agree(w, others, 2)
	w.run(1000)
	if raised(w) || l.replica.ClusterVersion() != 0 {
		t.Fatalf("raised to %v while nobody knows of all members that they know it", versions(w))
	}
	w.isolate(l.id, true) // what it proposes now is lost
	l.replica.Agree(m, 2)
	l.pump()
	if got := l.replica.ClusterVersion(); got != 2 {
		t.Errorf("a joiner needs to know version %d of a leader that raises it", got)
	}
	w.run(3000)
	w.heal()
	w.run(3000)
	if raised(w) {
		t.Fatalf("raised to %v by an entry that is lost", versions(w))
	}
	agree(w, m, 2)
	w.until(1000, "the version rises", func() bool { return raised(w) })
	log := w.leader().state.Point().Index
	w.run(1000)
	if got := w.leader().state.Point().Index; got != log {
		t.Errorf("the log grows from %d to %d, for nothing", log, got)
	}
	if got := (&Replica{}).ClusterVersion(); got != api.ClusterVersion {
		t.Errorf("of a node that does not lead: %d", got)
	}
}
