package raft

import (
	"slices"
	"testing"
)

// Who looks at a node sees how long it has waited for a leader, and who votes for it.
func TestStatusOfAnElection(t *testing.T) {
	r := New(Config{ID: 1, Seed: 7}, Restored{
		Snapshot: SnapshotMeta{Members: Members{Voters: []NodeID{1, 2, 3}}},
	})
	before := r.Status()
	r.Tick()
	if s := r.Status(); s.WaitedTicks != before.WaitedTicks+1 || s.TimeoutTicks <= s.WaitedTicks {
		t.Errorf("after a tick it has waited %d of %d", s.WaitedTicks, s.TimeoutTicks)
	}
	for r.Status().Role == Follower {
		r.Tick()
	}
	if s := r.Status(); !slices.Equal(s.Votes, []Vote{{1, true}}) {
		t.Errorf("a pre-candidate has %v", s.Votes)
	}
	r.Step(Message{From: 3, To: 1, Term: 0, Body: VoteReply{PreVote: true}})
	if s := r.Status(); !slices.Equal(s.Votes, []Vote{{1, true}, {3, false}}) {
		t.Errorf("after a refusal it has %v", s.Votes)
	}
}

// In each role, the timers of a status count every tick, and the timeout predicts the next request.
func TestStatusTimers(t *testing.T) {
	r := newFollower(1)
	r.Step(Message{From: 2, To: 1, Term: 1, Body: Heartbeat{}})
	quiet := 0
	runTimer := func(role Role) {
		t.Helper()
		timeout := r.Status().TimeoutTicks
		for waited := range timeout {
			if s := r.Status(); s.Role != role || s.WaitedTicks != waited || s.QuietTicks != quiet {
				t.Fatalf("after %d ticks as %v, and %d without a leader: %#v", waited, role, quiet, s)
			}
			finishWork(r)
			r.Tick()
			quiet++
		}
		sent, _ := finishWork(r)
		if len(sent) == 0 || sent[0].Body != (RequestVote{PreVote: true}) {
			t.Fatalf("after its timeout of %d ticks, a %v sends %v", timeout, role, sent)
		}
	}
	runTimer(Follower)
	runTimer(PreCandidate)
	r.Step(Message{From: 2, To: 1, Term: 2, Body: VoteReply{Granted: true, PreVote: true}})
	finishWork(r)
	r.Step(Message{From: 3, To: 1, Term: 2, Body: VoteReply{}})
	if s := r.Status(); !slices.Equal(s.Votes, []Vote{{1, true}, {3, false}}) {
		t.Errorf("a candidate has the votes %v", s.Votes)
	}
	runTimer(Candidate)
}

// A leader that has lost its quorum must not appear to have heard a leader recently.
func TestStatusAfterSteppingDown(t *testing.T) {
	r := leaderOf(t, 3, 0)
	tickUntil(t, r, Follower)
	if s := r.Status(); s.Leader != 0 || s.QuietTicks < r.config.ElectionTicks {
		t.Errorf("the leader is n%d, last heard %d ticks ago", s.Leader, s.QuietTicks)
	}
}

func TestStatusAfterAStart(t *testing.T) {
	if s := newFollower(0).Status(); s.CommittedTerm {
		t.Error("a new node has committed an entry of its term")
	}
	meta := SnapshotMeta{7, 1, Members{Voters: firstIDs(3)}}
	s := New(Config{ID: 1}, Restored{Hard: HardState{CurrentTerm: 1}, Snapshot: meta}).Status()
	if s.Applied != 7 || s.Commit != 7 || s.Durable != 7 || s.FirstIndex != 8 || !s.CommittedTerm {
		t.Errorf("with a snapshot at index 7: %#v", s)
	}
}

func TestTail(t *testing.T) {
	r := leaderOf(t, 3, 1, Entry{Index: 1, Term: 1}, Entry{Index: 2, Term: 1})
	for most, first := range map[int]Index{1: 3, 2: 2, 3: 1, 9: 1} {
		tail := r.Tail(most)
		if len(tail) == 0 || tail[0].Index != first || tail[len(tail)-1].Index != 3 {
			t.Errorf("the last %d are %v", most, tail)
		}
	}
}
