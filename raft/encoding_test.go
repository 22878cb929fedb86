package raft_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/drystone-store/drystone/raft"
)

// The tests of package wire pin the bytes, which are those between drystone's own nodes.
func encodableMessages() (all []raft.Message) {
	for _, body := range []raft.Body{
		raft.RequestVote{LastLogIndex: 4, LastLogTerm: 5, Transfer: true},
		raft.VoteReply{PreVote: true},
		raft.AppendEntries{PrevLogIndex: 4, PrevLogTerm: 5, LeaderCommit: 6, Entries: []raft.Entry{
			{Index: 5, Term: 7, Kind: raft.EntryNoop}, {Index: 6, Term: 8, Data: []byte("x")},
		}},
		raft.AppendReply{Success: true, MatchIndex: 4, PrevLogIndex: 5, HintIndex: 6, HintTerm: 7},
		raft.Heartbeat{Commit: 4, Read: 5, CommitTerm: 6},
		raft.HeartbeatReply{Read: 4},
		raft.InstallSnapshot{Meta: raft.SnapshotMeta{
			LastIncludedIndex: 4, LastIncludedTerm: 5, Members: raft.Members{Voters: []raft.NodeID{1, 2}},
		}},
		raft.SnapshotReply{MatchIndex: 4},
		raft.TimeoutNow{},
	} {
		all = append(all, raft.Message{From: 1, To: 2, Term: 3, Body: body})
	}
	return all
}

func TestMessageEncoding(t *testing.T) {
	for _, m := range encodableMessages() {
		encoded := raft.EncodeMessage(nil, m)
		if got, err := raft.DecodeMessage(encoded); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%v is decoded as %v, %v", m, got, err)
		}
		for n := range len(encoded) {
			if got, err := raft.DecodeMessage(encoded[:n]); err == nil {
				t.Errorf("the first %d bytes of %v are decoded as %v", n, m, got)
			}
		}
	}
}

func FuzzDecodeMessage(f *testing.F) {
	for _, m := range encodableMessages() {
		f.Add(raft.EncodeMessage(nil, m))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := raft.DecodeMessage(b)
		if err == nil && !bytes.HasPrefix(b, raft.EncodeMessage(nil, m)) {
			t.Errorf("%x is decoded as %v, which has another encoding", b, m)
		}
	})
}
