package wal

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/raft"
)

func salvagedRuns(t *testing.T, mem *simdisk.Mem) string {
	t.Helper()
	s, err := Salvage(mem.Dir())
	if err != nil {
		t.Fatal(err)
	}
	var runs []string
	for _, run := range s.Runs {
		var positions []string
		for _, e := range run {
			positions = append(positions, fmt.Sprintf("%d@%d", e.Index, e.Term))
		}
		runs = append(runs, strings.Join(positions, " "))
	}
	return strings.Join(runs, " | ")
}

// A run joins two entries only if no lost group can have replaced the first of them.
func TestSalvageRuns(t *testing.T) {
	e := entryRecord
	noop := appendEntry(nil, raft.Entry{Index: 3, Term: 3, Kind: raft.EntryNoop})
	vote := appendHard(nil, raft.HardState{CurrentTerm: 3})
	for _, c := range []struct {
		name   string
		middle []byte // the group between the entries 1@2, 2@2 and the last group; nil: it is lost
		last   []byte
		want   string
	}{
		{"a later term", vote, e(3, 3), "1@2 2@2 3@3"},
		{"a replaced entry", vote, e(2, 3), "1@2 2@3"},
		{"a replaced first entry", vote, e(1, 3), "1@2 2@2 | 1@3"},
		{"an earlier term", vote, e(3, 1), "1@2 2@2 | 3@1"},
		{"a gap", nil, e(4, 2), "1@2 2@2 | 4@2"},
		{"the same term after a loss", nil, slices.Concat(e(3, 2), e(4, 3)), "1@2 2@2 3@2 4@3"},
		{"a later term after a loss", nil, e(3, 3), "1@2 2@2 | 3@3"},
		{"a no-op after a loss", nil, noop, "1@2 2@2 3@3"},
		{"a later term after an unknown record", unknownRecord(), e(3, 3), "1@2 2@2 | 3@3"},
	} {
		first := slices.Concat(appendStart(nil, start{}), e(1, 2), e(2, 2))
		mem := forgeLog([][]byte{first, c.middle, c.last})
		if c.middle == nil {
			flipped(segmentName(1, 0), sectorBytes)(mem)
		}
		if got := salvagedRuns(t, mem); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestSalvageSkipsUnreadableSectors(t *testing.T) {
	l, names := threeSegments(t)
	l.check(l.mem.Unreadable(names[1], sectorBytes+1000, 1, 0))
	if got, want := salvagedRuns(t, l.mem), "1@1 2@1 3@1 4@1 | 6@1 7@1 8@1 9@1 10@1"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestLastConfig(t *testing.T) {
	config := func(index raft.Index) []byte {
		data := fmt.Append(nil, "config ", index)
		return appendEntry(nil, raft.Entry{Index: index, Term: 1, Kind: raft.EntryConfig, Data: data})
	}
	after := func(last raft.Index) []byte { return appendStart(nil, start{last: last}) }
	mem := forgeLog(
		[][]byte{after(0), config(1)},
		[][]byte{after(1), config(2), unknownRecord(), entryRecord(3, 1), config(4), entryRecord(5, 1)},
		[][]byte{after(5), entryRecord(6, 1)},
	)
	flipped(segmentName(2, 0), 3*sectorBytes)(mem)
	mem.Put("zebra", []byte("not a segment"))
	for since, want := range map[raft.Index]string{0: "config 4", 4: "config 4", 5: ""} {
		if got, err := LastConfig(mem.Dir(), since); err != nil || string(got.Data) != want {
			t.Errorf("since %d: %q, %v, want %q", since, got.Data, err, want)
		}
	}
}
