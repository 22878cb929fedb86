package replica

import (
	"slices"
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
	const floor, next = api.ClusterVersion - 1, api.ClusterVersion
	raised := func(w *world) bool { return slices.Min(versions(w)) == next }
	atFloor := func(seed uint64) *world {
		o := defaults(3, seed)
		o.config.MinVersion = floor
		o.version = 0
		return newWorld(t, o)
	}
	agree := func(w *world, m raft.Members, version uint64) {
		for _, n := range w.nodes {
			n.replica.Agree(m, version)
			n.pump()
		}
	}

	w := atFloor(5)
	m := w.nodes[0].replica.Status().Members
	agree(w, m, next)
	l := w.elect()
	w.until(1000, "the version rises", func() bool { return raised(w) })
	if at := l.state.Point(); at.Op != 1 || at.Index != 2 {
		t.Errorf("with the settings, at %+v", at)
	}

	w = atFloor(6)
	l = w.elect()
	agree(w, m, floor)
	others := m
	others.Learners = []raft.NodeID{4}
	agree(w, others, next)
	w.run(1000)
	if raised(w) || l.replica.ClusterVersion() != floor {
		t.Fatalf("raised to %v while nobody knows of all members that they know it", versions(w))
	}
	w.isolate(l.id, true) // what it proposes now is lost
	l.replica.Agree(m, next)
	l.pump()
	if got := l.replica.ClusterVersion(); got != next {
		t.Errorf("a joiner needs to know version %d of a leader that raises it", got)
	}
	w.run(3000)
	w.heal()
	w.run(3000)
	if raised(w) {
		t.Fatalf("raised to %v by an entry that is lost", versions(w))
	}
	agree(w, m, next)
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
