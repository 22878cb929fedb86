package replica

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

const belowFloor = api.MinClusterVersion - 1

// oldWorld returns a cluster of the previous release that is below the floor, and its leader. A
// node that starts from now on has the floor.
func oldWorld(t *testing.T, seed uint64) (*world, *node) {
	o := defaults(3, seed)
	o.config.MinVersion = 0
	o.version = belowFloor
	w, l := quiet(t, o)
	w.until(1000, "a write", w.submit(l, 0).done)
	w.run(100)
	w.o.config.MinVersion = api.MinClusterVersion
	return w, l
}

func (n *node) restart() {
	n.crash()
	n.start()
}

// forbidRefusals fails the test if a node ever refuses requests because of the floor.
func (w *world) forbidRefusals() {
	w.spy = func() {
		for _, n := range w.nodes {
			if n.up && n.replica.IsKeptBelowFloor() {
				w.t.Fatalf("seed %d: n%d refuses requests at entry %d", w.o.seed, n.id, n.replica.applied)
			}
		}
	}
}

func TestFloorIsReachedWithAMemberDown(t *testing.T) {
	for seed := range uint64(10) {
		w, _ := oldWorld(t, seed)
		w.forbidRefusals()
		w.nodes[2].crash()
		var requests []*op
		for _, n := range w.nodes[:2] {
			n.restart()
			requests = append(requests, w.submit(n, 0), w.read(n, api.ReadOptions{}, 0))
		}
		before := w.nodes[0].disk.entries
		for _, o := range requests {
			w.until(5000, "a request", o.done)
			w.expect(o, api.Applied, "")
		}
		for _, e := range w.leader().disk.entries[len(before):] {
			if e.Kind != raft.EntryCommand {
				continue
			}
			if first, err := api.DecodeEntry(e.Data); err != nil || first.Raise != api.MinClusterVersion {
				t.Errorf("seed %d: the first new entry is %+v, %v", seed, first, err)
			}
			break
		}
		w.settle()
	}
}

func TestFloorRefusesRequestsUnderAnOldLeader(t *testing.T) {
	w, l := oldWorld(t, 1)
	n := w.follower()
	n.restart()
	w.keep = func(from, _ raft.NodeID, m any) bool {
		if _, isBatch := m.(api.Forward); isBatch && from == n.id {
			t.Error("a batch was sent below the floor")
		}
		return true
	}
	for _, timeoutMs := range []uint64{1500, 1} { // the first requests wait, and the later ones do not
		write, read := w.submit(n, 0), w.read(n, api.ReadOptions{}, 0)
		n.pump()
		w.run(timeoutMs)
		w.expect(write, api.NotApplied, api.CodeQuarantined)
		w.expect(read, api.NotApplied, api.CodeQuarantined)
	}
	stale := w.read(n, api.ReadOptions{Consistency: api.Stale}, 0)
	n.pump()
	w.run(10)
	w.expect(stale, api.Applied, "")

	w.keep = nil
	l.replica.Agree(l.replica.Status().Members, api.MinClusterVersion)
	w.until(1000, "the raise", func() bool { return !n.replica.IsKeptBelowFloor() })
	write := w.submit(n, 0)
	w.until(1000, "a write", write.done)
	w.expect(write, api.Applied, "")
	w.settle()
}

func TestFloorWaitsForASlowReplay(t *testing.T) {
	w, l := oldWorld(t, 2)
	n := w.follower()
	n.crash()
	l.replica.Agree(l.replica.Status().Members, api.MinClusterVersion)
	w.run(100)
	w.forbidRefusals()
	w.o.execMin, w.o.execMax = 5000, 5000
	n.start()
	write := w.submit(n, 0)
	w.until(60_000, "a write", write.done)
	w.expect(write, api.Applied, "")
}

// A leader of the previous release raises a new cluster once it has met all members.
func TestFloorWaitsForALateRaise(t *testing.T) {
	w, l := oldWorld(t, 3)
	n := w.follower()
	w.forbidRefusals()
	n.restart()
	write := w.submit(n, 0)
	w.run(2 * w.o.config.RetryMs)
	l.replica.Agree(l.replica.Status().Members, api.MinClusterVersion)
	w.until(1000, "a write", write.done)
	w.expect(write, api.Applied, "")
}

// A restored cluster that has its final version already still gets its first entry.
func TestFloorNeedsNoRaiseAfterARestore(t *testing.T) {
	w, _ := quiet(t, defaults(1, 4))
	n := w.nodes[0]
	w.o.config.Lineage = 7
	n.restart()
	w.until(2000, "the first entry", func() bool { return n.state.Point().Lineage == 7 })
}
