package wal

import (
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/raft"
)

// TestReleaseBesideATornSegment: an abandoned segment, which may still have its first group, is
// older than others. The segments before and after it are released, and the power fails at any
// moment. The log opens again.
func TestReleaseBesideATornSegment(t *testing.T) {
	for _, written := range []bool{false, true} {
		for at, crashed := 1, true; crashed; at++ {
			mem := simdisk.NewMem(uint64(at))
			l, _ := mustOpen(t, mem.Dir(), tiny(1))
			for len(l.segments) < 4 {
				last, _ := l.Last()
				mustAppend(t, l, entries(1, last+1, 1, "some hundred bytes of data or so"))
			}
			mem.Kill()
			l, _ = mustOpen(t, mem.Dir(), tiny(2))
			l.unused, l.segments = append(l.unused, l.segments[0].name), l.segments[1:]
			last, _ := l.Last()
			if written {
				mustAppend(t, l, entries(1, last+1, 1, ""))
			}
			ops := 0
			crashed = false
			mem.SetHook(func(simdisk.Op) error {
				if ops++; ops == at {
					crashed = true
					return simdisk.ErrCrashed
				}
				return nil
			})
			if err := l.Release(last); err != nil && !crashed {
				t.Fatal(err)
			}
			mem.SetHook(nil)
			mem.Crash()
			if _, _, err := Open(mem.Dir(), tiny(3)); err != nil {
				t.Errorf("written=%v, power lost in operation %d: %v", written, at, err)
			}
		}
	}
}

// The log describes itself in the same way before and after a restart, and a release is durable.
func TestReleaseAgreesWithARestart(t *testing.T) {
	for first, base := range map[raft.Index]raft.Index{3: 0, 4: 3, 8: 7, 99: 7} {
		l := newLoadedLog(t, uint64(first), tiny(1), 1)
		for i := range raft.Index(10) {
			mustAppend(t, l.Log, entries(raft.Term(i/2+1), i+1, 1, l.data))
		}
		l.Log, _ = mustOpen(t, l.mem.Dir(), tiny(2)) // a release needs no segment of this process
		l.check(l.Release(first))
		l.mem.Crash()
		read, _, err := Read(l.mem.Dir(), tiny(3), nil)
		l.check(err)
		for _, log := range []*Log{l.Log, read} {
			if log.Base() != base || log.Bytes() != read.Bytes() {
				t.Errorf("released before %d: base %d, %d bytes", first, log.Base(), log.Bytes())
			}
			for i := raft.Index(1); i <= 10; i++ {
				if term, ok := log.Term(i); ok != (i >= base) || ok && term != raft.Term(i+1)/2 {
					t.Errorf("released before %d: the term of entry %d is %d, %t", first, i, term, ok)
				}
			}
		}
	}
}
