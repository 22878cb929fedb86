package storage

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/raft"
)

func TestPeekMembers(t *testing.T) {
	mem := simdisk.NewMem(1)
	s, _ := open(t, mem, 1)
	defer s.Close()
	expect := func(when string, want raft.Members) {
		t.Helper()
		if got := PeekMembers(mem.Dir()); !got.Equal(want) {
			t.Errorf("%s: %v, want %v", when, got, want)
		}
	}
	last := raft.Index(0)
	write := func(kind raft.EntryKind, data []byte) {
		t.Helper()
		last++
		err := s.Write([]raft.Append{{
			Hard:    raft.HardState{CurrentTerm: 1},
			Entries: []raft.Entry{{Index: last, Term: 1, Kind: kind, Data: data}},
		}})
		if err != nil {
			t.Fatal(err)
		}
	}
	expect("at first", raft.Members{})
	for voter := range raft.NodeID(2) {
		logged := raft.Members{Voters: []raft.NodeID{voter + 1}}
		write(raft.EntryConfig, raft.EncodeMembers(nil, logged))
		expect("in the last segment", logged)
		for range 10 {
			write(raft.EntryNoop, nil)
		}
		expect("in an earlier segment", logged)

		saved := raft.Members{Voters: []raft.NodeID{voter + 7}}
		meta := raft.SnapshotMeta{LastIncludedIndex: last, LastIncludedTerm: 1, Members: saved}
		if _, err := s.SaveSnapshot(meta, strings.NewReader("state")); err != nil {
			t.Fatal(err)
		}
		expect("in a snapshot", saved)
	}
}
