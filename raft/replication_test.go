package raft

import (
	"slices"
	"testing"
)

// replyOfPeer delivers a reply of n2 to the leader n1, and completes the work that follows.
func replyOfPeer(r *Raft, body Body) (sent []Message, transfers []SnapshotSend) {
	r.Step(Message{From: 2, To: 1, Term: r.Status().Hard.CurrentTerm, Body: body})
	return finishWork(r)
}

// The peer may refuse a probe, so a probe leaves out an entry of over twice the message limit.
func TestProbeOmitsALargeEntry(t *testing.T) {
	const limit = 100
	for size, want := range map[int]int{2 * limit: 1, 2*limit + 1: 0} {
		r := leaderOf(t, 2, 1, Entry{Index: 1, Term: 1, Data: make([]byte, size)})
		r.config.MaxAppendBytes = limit
		finishWork(r)
		sent, _ := replyOfPeer(r, AppendReply{PrevLogIndex: 1})
		if len(sent) != 1 || len(sent[0].Body.(AppendEntries).Entries) != want {
			t.Errorf("the probe for an entry of %d bytes is %v", size, sent)
		}
	}
}

// A peer ignores the commit index of a message that it refuses. If its entries then arrive after
// all, the leader sends the commit index again without waiting for the next heartbeat.
func TestCommitIndexIsResentAfterARefusal(t *testing.T) {
	r := leaderOf(t, 3, 0)
	finishWork(r)
	replyOfPeer(r, AppendReply{Success: true, MatchIndex: 1})
	if err := r.Propose(nil); err != nil {
		t.Fatal(err)
	}
	finishWork(r)
	r.Step(ack(3, 1, 2))
	replyOfPeer(r, HeartbeatReply{}) // the leader asks whether entry 2 has arrived
	r.Step(Message{From: 2, To: 1, Term: 1, Body: AppendReply{PrevLogIndex: 2, HintIndex: 1}})
	sent, _ := replyOfPeer(r, AppendReply{Success: true, MatchIndex: 2})
	want := Message{From: 1, To: 2, Term: 1, Body: Heartbeat{Commit: 2, CommitTerm: 1}}
	if !slices.Contains(sent, want) {
		t.Errorf("the leader sends %v", sent)
	}
}

// §7: a peer that is slow to install a snapshot gets the same number of reminders after each
// transfer. Otherwise every heartbeat would start another transfer of the whole snapshot.
func TestSnapshotRetriesAreCountedPerTransfer(t *testing.T) {
	r := leaderOf(t, 3, 1, Entry{Index: 1, Term: 1})
	finishWork(r)
	r.Step(ack(3, 2, 2))
	finishWork(r)
	meta := SnapshotMeta{2, 2, r.Status().Members}
	r.Compact(meta)
	_, transfers := replyOfPeer(r, AppendReply{PrevLogIndex: 1})
	for transfer := range 3 {
		if len(transfers) != 1 {
			t.Fatalf("transfer %d: the leader requests %v", transfer, transfers)
		}
		r.Shipped(2, meta, true)
		finishWork(r)
		for retry := range installsMax {
			if sent, early := replyOfPeer(r, HeartbeatReply{}); len(sent) != 1 || len(early) > 0 {
				t.Fatalf("transfer %d, retry %d: sends %v, requests %v", transfer, retry, sent, early)
			}
		}
		_, transfers = replyOfPeer(r, HeartbeatReply{})
	}
}
