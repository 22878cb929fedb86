package raft

import "testing"

// follower returns n1 of three, in the given term under leader n2.
func newFollower(term Term) *Raft {
	r := New(Config{ID: 1}, Restored{
		Hard:     HardState{CurrentTerm: term},
		Snapshot: SnapshotMeta{Members: Members{Voters: []NodeID{1, 2, 3}}},
	})
	return r
}

func drainOne(t *testing.T, r *Raft) Ready {
	t.Helper()
	rd, ok := r.Ready()
	if !ok {
		t.Fatal("nothing to do")
	}
	if more, ok := r.Ready(); ok {
		t.Fatalf("more to do: %+v", more)
	}
	return rd
}

// finishWork completes all writes of a node, and returns the messages and the snapshot transfers
// that the node requested.
func finishWork(r *Raft) (sent []Message, transfers []SnapshotSend) {
	for rd, ok := r.Ready(); ok; rd, ok = r.Ready() {
		sent = append(append(sent, rd.Send...), rd.Append.After...)
		transfers = append(transfers, rd.Ship...)
		r.Persisted(rd.Append.Seq)
	}
	return sent, transfers
}

// Each write contains the commit index of that time. After a restart, the node knows that these
// entries are committed, and applies them: DIFFERS(12). The disk may lack some of them.
func TestCommitIsRemembered(t *testing.T) {
	r := newFollower(1)
	r.Step(Message{From: 2, To: 1, Term: 1, Body: AppendEntries{
		Entries: []Entry{{Index: 1, Term: 1}, {Index: 2, Term: 1}, {Index: 3, Term: 1}}, LeaderCommit: 2,
	}})
	a := drainOne(t, r).Append
	if a.Commit != 2 {
		t.Fatalf("%+v", a)
	}
	for on, want := range map[int]Index{0: 0, 1: 1, 2: 2, 3: 2} { // entries on the disk → committed
		again := New(Config{ID: 1}, Restored{
			Hard: a.Hard, Entries: a.Entries[:on], Commit: a.Commit,
			Snapshot: SnapshotMeta{Members: Members{Voters: []NodeID{1, 2, 3}}},
		})
		rd, _ := again.Ready()
		if s := again.Status(); s.Commit != want || len(rd.Apply) != int(want) {
			t.Errorf("with %d entries: commits %d, applies %v", on, s.Commit, rd.Apply)
		}
	}
}

// Several messages that arrive together get one acknowledgement.
func TestBurstIsAcknowledgedOnce(t *testing.T) {
	r := newFollower(1)
	for i := range Index(5) {
		r.Step(Message{From: 2, To: 1, Term: 1, Body: AppendEntries{
			PrevLogIndex: i, PrevLogTerm: min(1, Term(i)), Entries: []Entry{{Index: i + 1, Term: 1}},
		}})
	}
	rd := drainOne(t, r)
	want := AppendReply{Success: true, MatchIndex: 5}
	if len(rd.Append.After) != 1 || rd.Append.After[0].Body != Body(want) ||
		len(rd.Append.Entries) != 5 {
		t.Fatalf("%+v", rd.Append)
	}
}

// The entries that are handed out and not yet reported as applied stay within MaxApplyBytes.
func TestApplyIsBounded(t *testing.T) {
	const most = 3 * entryOverheadBytes
	r := New(Config{ID: 1, MaxApplyBytes: most}, Restored{
		Snapshot: SnapshotMeta{Members: Members{Voters: []NodeID{1, 2, 3}}},
	})
	var es []Entry
	for i := range Index(10) {
		es = append(es, Entry{Index: i + 1, Term: 1})
	}
	es[5].Data = make([]byte, 10*most)
	r.Step(Message{From: 2, To: 1, Term: 1, Body: AppendEntries{Entries: es, LeaderCommit: 10}})
	rd, _ := r.Ready()
	r.Persisted(rd.Append.Seq)
	applied := Index(0)
	for applied < 10 {
		rd, _ := r.Ready()
		total := 0
		for _, e := range rd.Apply {
			if e.Index != applied+1 {
				t.Fatalf("applies %v after %d", e, applied)
			}
			applied, total = e.Index, total+e.bytes()
		}
		if len(rd.Apply) == 0 || len(rd.Apply) > 1 && total > most {
			t.Fatalf("%d entries of %d bytes at once", len(rd.Apply), total)
		}
		if rd, ok := r.Ready(); ok && len(rd.Apply) > 0 && total > most-entryOverheadBytes {
			t.Fatalf("hands out %d more before any was reported", len(rd.Apply))
		}
		r.Applied(applied)
	}
	if r.applying.bytes != 0 || len(r.applying.chunks) != 0 {
		t.Errorf("%+v is never given back", r.applying)
	}
}
