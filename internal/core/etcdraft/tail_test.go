package etcdraft

import (
	"testing"

	"github.com/drystone-store/drystone/raft"
)

// The end of the log is that of package raft, also of a log that is shorter than what is asked for.
func TestTail(t *testing.T) {
	d := raft.Restored{
		Hard:     raft.HardState{CurrentTerm: 1},
		Snapshot: raft.SnapshotMeta{Members: raft.Members{Voters: []raft.NodeID{1, 2, 3}}},
	}
	if tail := New(raft.Config{ID: 1}, d).Tail(5); len(tail) > 0 {
		t.Errorf("an empty log ends with %v", tail)
	}
	for i := range raft.Index(3) {
		d.Entries = append(d.Entries, raft.Entry{Index: i + 1, Term: 1, Data: []byte{byte(i)}})
	}
	e, r := New(raft.Config{ID: 1}, d), raft.New(raft.Config{ID: 1}, d)
	for most := 1; most < 5; most++ {
		got, want := e.Tail(most), r.Tail(most)
		if len(got) != len(want) || got[0].Index != want[0].Index || got[0].Data[0] != want[0].Data[0] {
			t.Errorf("the last %d are %v, want %v", most, got, want)
		}
	}
}
