package storage

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/raft"
)

// replicas are the disks of three voters, with the length of the log on each.
type replicas struct {
	random *rand.Rand
	disks  [3]*simdisk.Mem
	last   [3]raft.Index
	atlas  *simdisk.Atlas
}

// replicate writes the same log to all disks, to a different length on each.
func replicate(seed uint64) (*replicas, error) {
	r := &replicas{random: rand.New(rand.NewPCG(seed, 3)), atlas: simdisk.NewAtlas(3)}
	for i := range r.disks {
		r.disks[i] = simdisk.NewMem(seed + uint64(i))
		s, _, err := tryOpen(r.disks[i], 1)
		if err != nil {
			return nil, err
		}
		n := 5 + r.random.IntN(4)
		for j := range n {
			if err := s.Write(appendOf(1, raft.Index(1+j), 1)); err != nil {
				return nil, err
			}
			r.atlas.Hold(i, uint64(1+j))
		}
		r.last[i] = raft.Index(n)
		r.disks[i].Crash()
	}
	return r, nil
}

// committed returns the last entry that a majority of the disks has.
func (r *replicas) committed() raft.Index {
	a, b, c := r.last[0], r.last[1], r.last[2]
	return max(min(a, b), min(b, c), min(a, c))
}

// damage flips bits as long as the atlas still promises something, and returns its last promise.
func (r *replicas) damage() (simdisk.Promise, error) {
	owed := simdisk.Survives
	for range 1 + r.random.IntN(3) {
		voter := r.random.IntN(3)
		m := r.disks[voter]
		names, err := m.Dir().List()
		if err != nil {
			return 0, err
		}
		name := names[r.random.IntN(len(names))]
		p := disk.Place{File: name, Offset: r.random.Int64N(6000), Length: 1}
		e, err := wal.FindExposed(m.Dir(), p)
		if err != nil {
			continue // it is damaged already
		}
		l := simdisk.Loss{
			Voter: voter, Silent: e.Groups > 0, First: uint64(e.First), Last: uint64(e.Last), Vote: e.Hard,
		}
		promise := r.atlas.Judge(l)
		if promise == simdisk.Unprotected || m.Flip(p.File, p.Offset, 4) != nil {
			continue
		}
		r.atlas.Note(l)
		owed = max(owed, promise)
	}
	return owed, nil
}

// TestAtlas: the disks have any damage that the atlas allows. If a majority starts, it has
// everything that a majority had before. If the atlas promises survival, a majority does start.
func TestAtlas(t *testing.T) {
	slow.Long(t)
	ends := map[string]int{}
	for seed := range uint64(600) {
		r, err := replicate(seed)
		if err != nil {
			t.Fatal(err)
		}
		owed, err := r.damage()
		if err != nil {
			t.Fatal(err)
		}
		started, short := 0, 0
		for i, m := range r.disks {
			_, found, err := tryOpen(m, 2)
			switch {
			case err == nil:
				started++
				if raft.Index(len(found.Raft.Entries)) < r.committed() {
					short++
				}
			case !loud(err):
				t.Fatalf("seed %d: voter %d: %v", seed, i, err)
			}
		}
		if short > 1 || owed == simdisk.Survives && started < 2 {
			t.Fatalf("seed %d: %v is owed; %d voters start, %d of them without entry %d",
				seed, owed, started, short, r.committed())
		}
		ends[fmt.Sprint(owed, " ", started, " start, ", short, " short")]++
	}
	for _, want := range []string{"survives 2 start, 0 short", "survives 3 start, 1 short",
		"halts 1 start, 0 short"} {
		if ends[want] == 0 {
			t.Errorf("never seen: %s; %v", want, ends)
		}
	}
}
