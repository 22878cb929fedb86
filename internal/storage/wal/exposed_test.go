package wal

import (
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// TestExposed: damage can remove only the last groups without being noticed.
func TestExposed(t *testing.T) {
	mem := simdisk.NewMem(1)
	l, _ := mustOpen(t, mem.Dir(), Options{Node: 1, Salt: 1})
	mustAppend(t, l, entries(1, 1, 2, "a")) // at 4096
	mustAppend(t, l, entries(2, 3, 1, "b")) // at 8192
	mustAppend(t, l, entries(2, 4, 2, "c")) // at 12288
	mustAppend(t, l, entries(2, 5, 1, "d")) // at 16384
	file := segmentName(1, mix(1, 1))
	at := func(offset, length int64) disk.Place {
		return disk.Place{File: file, Offset: offset, Length: length}
	}
	none := Exposed{First: 1}
	for _, c := range []struct {
		claim  string
		places []disk.Place
		want   Exposed
	}{
		{"nowhere", nil, none},
		{"the newest group", []disk.Place{at(4*4096+2, 1)}, Exposed{1, 5, 5, false}},
		{"behind it, in its sector", []disk.Place{at(4*4096+4095, 1)}, none},
		{"its first padding byte", []disk.Place{at(4*4096+80, 1)}, none},
		{"the byte before it", []disk.Place{at(4*4096-1, 1)}, none},
		{"one before it", []disk.Place{at(3*4096+64, 1)}, none},
		{"both", []disk.Place{at(3*4096+64, 4200)}, Exposed{2, 4, 5, false}},
		{"both, one by one", []disk.Place{at(4*4096, 1), at(3*4096, 1)}, Exposed{2, 4, 5, false}},
		{"a gap in between", []disk.Place{at(4*4096, 1), at(2*4096, 1)}, Exposed{1, 5, 5, false}},
		{"a term", []disk.Place{at(2*4096, 16000)}, Exposed{3, 3, 5, true}},
		{"the group that the mark names", []disk.Place{at(0, 5*4096)}, none},
		{"another file", []disk.Place{{File: "spare", Offset: 0, Length: 9999}}, none},
	} {
		got, err := FindExposed(mem.Dir(), c.places...)
		if err != nil || got != c.want {
			t.Errorf("%s: %+v, %v, want %+v", c.claim, got, err, c.want)
		}
		// Noise in all these places leaves the rest, or is noticed.
		m := mem.Clone()
		for _, p := range c.places {
			for i := range p.Length {
				_ = m.Flip(p.File, p.Offset+i, 0x55) // behind the file's end there is nothing
			}
		}
		_, r, err := Open(m.Dir(), Options{Node: 1, Salt: 2})
		if err == nil && raft.Index(len(r.Entries)) < min(c.want.First-1, 5) && c.want.Groups > 0 {
			t.Errorf("%s: %d entries are left", c.claim, len(r.Entries))
		}
		if err == nil && c.want.Groups == 0 && len(r.Entries) != 5 {
			t.Errorf("%s: %d entries are left", c.claim, len(r.Entries))
		}
	}
}

// TestExposedSnapshot: if a snapshot replaced the log, losing its marker loses everything that it
// covers. If the log was kept, only the marker is lost.
func TestExposedSnapshot(t *testing.T) {
	for _, c := range []struct {
		keep bool
		want Exposed
	}{
		{false, Exposed{1, 1, 9, false}},
		{true, Exposed{1, 1, 0, false}},
	} {
		mem := simdisk.NewMem(1)
		l, _ := mustOpen(t, mem.Dir(), Options{Node: 1, Salt: 1})
		mustAppend(t, l, entries(1, 1, 2, "a")) // at 4096
		m := raft.SnapshotMeta{LastIncludedIndex: 9, LastIncludedTerm: 1}
		if c.keep {
			m.LastIncludedIndex = 2
		}
		a := raft.Append{Hard: raft.HardState{CurrentTerm: 1}, Snapshot: &m, KeepLog: c.keep}
		mustAppend(t, l, []raft.Append{a}) // at 8192
		place := disk.Place{File: segmentName(1, mix(1, 1)), Offset: 8192, Length: 1}
		got, err := FindExposed(mem.Dir(), place)
		if err != nil || got != c.want {
			t.Errorf("keep %v: %+v, %v, want %+v", c.keep, got, err, c.want)
		}
	}
}

// After a start the mark names the newest group, so only damage to both goes unnoticed.
func TestExposedWithTheMark(t *testing.T) {
	l, names := threeSegments(t)
	mustOpen(t, l.mem.Dir(), tiny(2))
	places := []disk.Place{{File: names[2], Offset: 2 * sectorBytes, Length: 1}, {File: MarkName}}
	for n, want := range map[int]Exposed{1: {First: 1}, 2: {1, 10, 10, false}} {
		if got, err := FindExposed(l.mem.Dir(), places[:n]...); err != nil || got != want {
			t.Errorf("%v: %+v, %v, want %+v", places[:n], got, err, want)
		}
	}
}

func TestExposedRefusesAnUnknownRecord(t *testing.T) {
	mem := forgeLog([][]byte{appendStart(nil, start{}), unknownRecord()})
	if got, err := FindExposed(mem.Dir()); err == nil {
		t.Errorf("%+v is exposed", got)
	}
}
