package etcdraft

import (
	"testing"

	"github.com/drystone-store/drystone/raft"
)

// flush finishes the engine's writes, and returns how many AppendEntries it has sent.
func flush(e *Engine) (appends int) {
	for rd, more := e.Ready(); more; rd, more = e.Ready() {
		for _, m := range rd.Send {
			if _, isAppend := m.Body.(raft.AppendEntries); isAppend {
				appends++
			}
		}
		if rd.Append.Seq > 0 {
			e.Persisted(rd.Append.Seq)
		}
	}
	return appends
}

// A refusal can arrive after later acknowledgements. Each one would restart the whole window.
func TestStepIgnoresARefusalFromBeforeTheMatch(t *testing.T) {
	members := raft.Members{Voters: []raft.NodeID{1}, Learners: []raft.NodeID{2}}
	e := New(raft.Config{ID: 1}, raft.Restored{Snapshot: raft.SnapshotMeta{Members: members}})
	for ticks := 0; e.Status().Role != raft.Leader; ticks++ {
		if ticks == 1000 {
			t.Fatal("the only voter is not elected")
		}
		e.Tick()
		flush(e)
	}
	for range 4 {
		if err := e.Propose([]byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	flush(e)
	term := e.Status().Hard.CurrentTerm
	reply := func(r raft.AppendReply) (appends int) {
		e.Step(raft.Message{From: 2, To: 1, Term: term, Body: r})
		return flush(e)
	}
	reply(raft.AppendReply{Success: true, MatchIndex: 3})
	if sent := reply(raft.AppendReply{PrevLogIndex: 5, HintIndex: 2, HintTerm: term}); sent > 0 {
		t.Errorf("an outdated refusal causes %d messages", sent)
	}
	if sent := reply(raft.AppendReply{PrevLogIndex: 5, HintIndex: 3, HintTerm: term}); sent == 0 {
		t.Error("a current refusal causes no probe")
	}
}
