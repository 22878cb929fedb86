package raft_test

import (
	"slices"
	"testing"

	"github.com/drystone-store/drystone/raft"
)

// The host passes its unsorted first configuration to New, and later to Compact and Shipped.
func TestUnsortedFirstConfiguration(t *testing.T) {
	first := raft.Members{Voters: []raft.NodeID{3, 1, 2}, Learners: []raft.NodeID{5, 4}}
	sorted := raft.Members{Voters: []raft.NodeID{1, 2, 3}, Learners: []raft.NodeID{4, 5}}
	r := raft.New(raft.Config{ID: 1}, raft.Restored{Snapshot: raft.SnapshotMeta{Members: first}})
	if got := r.Status().Members; !got.Equal(sorted) {
		t.Fatalf("the members are %v", got)
	}

	var sent []raft.Message
	step := func(from raft.NodeID, body raft.Body) {
		r.Step(raft.Message{From: from, To: 1, Term: 1, Body: body})
		for rd, ok := r.Ready(); ok; rd, ok = r.Ready() {
			r.Persisted(rd.Append.Seq)
			sent = append(sent, rd.Send...)
		}
	}
	for r.Status().Role != raft.PreCandidate {
		r.Tick()
	}
	step(2, raft.VoteReply{Granted: true, PreVote: true})
	step(2, raft.VoteReply{Granted: true})
	step(2, raft.AppendReply{Success: true, MatchIndex: 1})
	meta := raft.SnapshotMeta{LastIncludedIndex: 1, LastIncludedTerm: 1, Members: first}
	r.Compact(meta)
	step(3, raft.HeartbeatReply{})
	r.Shipped(3, meta, true)
	if err := r.Reconfigure(raft.Members{Voters: []raft.NodeID{1, 2}}); err != nil {
		t.Fatal(err)
	}
	step(2, raft.HeartbeatReply{})
	installs := 0
	for _, m := range sent {
		if _, err := raft.DecodeMessage(raft.EncodeMessage(nil, m)); err != nil {
			t.Errorf("a peer cannot decode %v: %v", m, err)
		}
		if _, ok := m.Body.(raft.InstallSnapshot); ok {
			installs++
		}
	}
	if installs == 0 {
		t.Error("the leader has sent no InstallSnapshot")
	}

	// A receiving host may make the InstallSnapshot itself.
	peer := raft.New(raft.Config{ID: 3}, raft.Restored{})
	peer.Step(raft.Message{From: 1, To: 3, Term: 1, Body: raft.InstallSnapshot{Meta: meta}})
	if got := peer.Status().Members; !got.Equal(sorted) {
		t.Errorf("the members of the installed snapshot are %v", got)
	}
	if !slices.Equal(slices.Concat(first.Voters, first.Learners), []raft.NodeID{3, 1, 2, 5, 4}) {
		t.Errorf("the caller's lists have become %v", first)
	}
}
