package sim

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// TestRot changes bytes on the disk of one node that is down. It refuses its directory, or starts
// with all that it had acknowledged, or misses what it wrote last, as was foreseen; the others go
// on.
func TestRot(t *testing.T) {
	var bases []*world // what may be lost depends on how a disk was left
	for seed := range uint64(3) {
		base := scripted(4+seed, 3)
		base.Options.MinOps = 60
		base.plan.snapEntries = 1 << 40 // the next world's truth begins with the first entry
		mustHold(t, base, "before the damage")
		bases = append(bases, base)
	}
	count := 90
	if testing.Short() || slow.RaceEnabled {
		count = 45
	}
	reached := make([]atomic.Uint64, len(markNames))
	inParallel(count, func(i int) {
		w := successor(bases[i%len(bases)])
		w.random = random{uint64(i)}
		h := w.hosts[0]
		for h.record.rot == nil { // what must not be done is not
			w.spoil(faultRot, h, w.scratches)
		}
		places := h.record.rot.places
		mustHold(t, w, fmt.Sprintf("damage %d, at %v", i, places))
		for m, n := range w.reached {
			reached[m].Add(n)
		}
	})
	for _, m := range []mark{markRotRefused, markRotRepaired, markRotHarmless, markRotNewest} {
		if reached[m].Load() == 0 {
			t.Errorf("no run reached %q", markNames[m])
		}
	}
}

// TestRotForeseen: what damage may take is what an atlas was asked about, and no more.
func TestRotForeseen(t *testing.T) {
	restored := func(missing int, change func(r *record, found *raft.Restored)) func() {
		w, _, f := ended(t)
		r := f.record
		m := &r.durable
		found := raft.Restored{Hard: m.hard, Snapshot: raft.SnapshotMeta{
			LastIncludedIndex: m.last() - raft.Index(missing),
			Members:           w.check.configAt(m.last()).Members,
		}}
		found.Snapshot.LastIncludedTerm, _ = m.term(found.Snapshot.LastIncludedIndex)
		r.rot = &rot{}
		r.rot.loss.Silent, r.rot.loss.First, r.rot.loss.Last = true, uint64(m.last()), uint64(m.last())
		if change != nil {
			change(r, &found)
		}
		return func() { w.check.restored(f, &found) }
	}
	restored(1, nil)()
	breaks(t, durability, restored(2, nil))
	breaks(t, durability, restored(1, func(r *record, found *raft.Restored) {
		r.rot.loss.Silent = false
	}))
	breaks(t, durability, restored(0, func(r *record, found *raft.Restored) {
		found.Hard.VotedFor++
	}))
	breaks(t, durability, restored(2, func(r *record, found *raft.Restored) {
		r.rot.loss.First--
		found.Entries = []raft.Entry{{Index: r.durable.last() - 1, Term: r.durable.lastTerm(),
			Data: []byte("?")}}
	}))
}

// TestLostSinceItCounted: of four, one lost what it had acknowledged. Two others have it, so that
// nobody without it is elected, and it may be committed. With one it may not.
func TestLostSinceItCounted(t *testing.T) {
	w := scripted(3, 4)
	mustHold(t, w, "the run")
	last := raft.Index(len(w.check.committed))
	all := make([]*record, len(w.hosts))
	for i, h := range w.hosts {
		all[i] = h.record
	}
	loses := func(r *record) { r.durable.terms = r.durable.terms[:len(r.durable.terms)-1] }
	by, end := w.hosts[0], raft.Position{Index: last, Term: w.check.committed[last-1].term}
	loses(all[3])
	loses(all[2])
	breaks(t, committedOnQuorum, func() { w.check.onQuorum(by) })
	all[2].short = end
	w.check.onQuorum(by)
	all[1].short = end
	loses(all[1])
	breaks(t, committedOnQuorum, func() { w.check.onQuorum(by) })
}

// TestRotOfACutLog: a node that was removed never reads its log again, so damage stays there. Where
// the log was cut, its damage begins at the end of the file, and there is no byte to change.
func TestRotOfACutLog(t *testing.T) {
	w, _, f := ended(t)
	name, end := lastRecord(t, f.mem)
	f.mem.Put(name, f.mem.Content(name)[:end])
	for range 100 {
		m := f.mem.Clone()
		places, _ := w.scratches(f, m)
		for _, p := range places {
			if p.Length == 0 || bytes.Equal(m.Content(p.File), f.mem.Content(p.File)) {
				t.Fatalf("%v changes nothing", p)
			}
		}
	}
}

// TestRotAfterCleanStop damages the last write of a node that has stopped cleanly. A single node
// refuses its directory, and one of three repairs itself.
func TestRotAfterCleanStop(t *testing.T) {
	for nodes, want := range map[int]mark{1: markRotRefused, 3: markRotAfterStop} {
		w := scripted(1, nodes)
		w.Options.Duration = 6 * time.Second
		w.plan.selfRepair = true
		h := w.hosts[0]
		damaged := h.record
		w.always(2*second, func() {
			damaged = h.record
			h.ill = true // it stays down
			h.stop()
		})
		w.always(4*second, func() {
			w.spoil(faultRot, h, func(_ *server, m *simdisk.Mem) ([]disk.Place, bool) {
				name, end := lastRecord(t, m)
				if err := m.Flip(name, end-1, 1); err != nil {
					t.Fatal(err)
				}
				return []disk.Place{{File: name, Offset: end - 1, Length: 1}}, false
			})
			h.ill = false
			h.restart()
		})
		mustHold(t, w, fmt.Sprint(nodes, " nodes"))
		if w.reached[want] == 0 || damaged.discarded != (nodes == 3) {
			t.Errorf("%d nodes: %q was reached %d times; repaired: %t", nodes, markNames[want],
				w.reached[want], damaged.discarded)
		}
	}
}

// TestPowerLossDuringCleanStop loses power at each disk operation of the mark at a stop.
func TestPowerLossDuringCleanStop(t *testing.T) {
	var died uint64
	for seed := range uint64(12) {
		w := scripted(seed, 1)
		w.Options.Duration = 2 * time.Second
		h := w.hosts[0]
		w.always(second, func() {
			h.crashAt = h.changes + 1 + seed%2
			h.exit()
		})
		mustHold(t, w, fmt.Sprint("seed ", seed))
		died += w.reached[markDiskOp]
	}
	if died != 12 {
		t.Errorf("%d of 12 runs lost power", died)
	}
}
