package raft

import "testing"

// §5.4.1: the log with the later last term is more up to date; with equal terms, the longer one.
func TestUpToDate(t *testing.T) {
	r := New(Config{ID: 1}, Restored{
		Hard: HardState{CurrentTerm: 5}, Entries: []Entry{{Index: 1, Term: 2}, {Index: 2, Term: 3}},
	})
	for p, want := range map[Position]bool{
		{2, 3}: true, {3, 3}: true, {1, 4}: true, {1, 3}: false, {9, 2}: false, {0, 0}: false,
	} {
		if r.upToDate(p) != want {
			t.Errorf("%v is up to date with %v: %v", p, r.log.last(), !want)
		}
	}
}

// Fig2/AE.1, RV.1, Fig13/1: the sender of an old term is told the newer one. Old replies are not
// answered.
func TestOldTermsAreAnsweredWithTheNewer(t *testing.T) {
	r := newFollower(7)
	for _, body := range []Body{
		AppendEntries{}, Heartbeat{Read: 3}, InstallSnapshot{}, RequestVote{}, RequestVote{PreVote: true},
	} {
		r.Step(Message{From: 2, To: 1, Term: 6, Body: body})
		rd := drainOne(t, r)
		if len(rd.Send) != 1 || rd.Send[0].Term != 7 || rd.Append.Seq != 0 {
			t.Errorf("%s is answered by %+v", bodyString(body), rd)
		}
	}
	for _, body := range []Body{
		AppendReply{}, HeartbeatReply{}, VoteReply{}, SnapshotReply{}, TimeoutNow{},
	} {
		r.Step(Message{From: 2, To: 1, Term: 6, Body: body})
		if rd, ok := r.Ready(); ok {
			t.Errorf("%s is answered by %+v", bodyString(body), rd)
		}
	}
}

// A11: nodes with equal seeds have different timeouts.
func TestTimeoutsDifferAmongNodes(t *testing.T) {
	seen := map[int]int{}
	for id := range NodeID(60) {
		r := New(Config{ID: id + 1, Seed: 1}, Restored{})
		timeout := r.drawElectionTimeout()
		if timeout < 30 || timeout >= 60 {
			t.Fatalf("timeout of %d ticks", timeout)
		}
		seen[timeout]++
	}
	if len(seen) < 15 {
		t.Errorf("60 nodes have only %d timeouts: %v", len(seen), seen)
	}
}

func TestNodeWithHangingDiskDoesNotStand(t *testing.T) {
	r := newFollower(1)
	r.config.DiskTicks = 10
	r.Step(Message{From: 2, To: 1, Term: 2, Body: RequestVote{}})
	rd := drainOne(t, r)
	for range 500 {
		r.Tick()
	}
	if rd, ok := r.Ready(); ok {
		t.Fatalf("%+v", rd)
	}
	r.Persisted(rd.Append.Seq)
	for range 100 {
		r.Tick()
	}
	if r.role.kind() != PreCandidate {
		t.Errorf("does not ask for pre-votes again: %v", r)
	}
}

// tickUntil ticks until the node has the role, and returns the number of ticks.
func tickUntil(t *testing.T, r *Raft, role Role) int {
	t.Helper()
	for ticks := range 1000 {
		if r.Status().Role == role {
			return ticks
		}
		r.Tick()
	}
	t.Fatalf("the node does not become %v: %v", role, r)
	return 0
}

// A node whose disk begins to hang during its campaign gives up when its timer fires.
func TestCampaignEndsWhenTheDiskHangs(t *testing.T) {
	for _, role := range []Role{PreCandidate, Candidate} {
		r := newFollower(1)
		r.Step(Message{From: 2, To: 1, Term: 2, Body: RequestVote{}})
		tickUntil(t, r, PreCandidate)
		if role == Candidate {
			r.Step(Message{From: 2, To: 1, Term: 3, Body: VoteReply{Granted: true, PreVote: true}})
		}
		r.config.DiskTicks = 1
		drainOne(t, r) // the write never finishes
		before := r.Status()
		if ticks := tickUntil(t, r, Follower); before.Role != role || ticks != before.TimeoutTicks {
			t.Errorf("a %v gives up after %d ticks of %d", before.Role, ticks, before.TimeoutTicks)
		}
	}
}

func TestCampaignOfASoleVoterBeginsAtOnce(t *testing.T) {
	r := New(Config{ID: 1}, Restored{Snapshot: SnapshotMeta{Members: Members{Voters: firstIDs(1)}}})
	if ticks := tickUntil(t, r, Candidate); ticks != 1 {
		t.Errorf("a sole voter waits for %d ticks", ticks)
	}
}

// DIFFERS(3): a node that defers its campaign gives the other node more than one heartbeat, and at
// most two.
func TestCampaignIsDeferredBriefly(t *testing.T) {
	for _, role := range []Role{Follower, PreCandidate} {
		r := newFollower(1)
		r.Step(Message{From: 2, To: 1, Term: 1, Body: Heartbeat{}})
		r.Unreachable(2)
		tickUntil(t, r, role)
		ask := RequestVote{LastLogIndex: 1, LastLogTerm: 1, PreVote: true}
		r.Step(Message{From: 3, To: 1, Term: 2, Body: ask})
		heartbeat := r.config.HeartbeatTicks
		if ticks := tickUntil(t, r, PreCandidate); ticks <= heartbeat || ticks > 2*heartbeat {
			t.Errorf("a %v defers its campaign for %d ticks", role, ticks)
		}
	}
}

// A voter that refused the pre-vote may still grant its vote, and that vote must count.
func TestCampaignIgnoresALatePreVoteRefusal(t *testing.T) {
	r := newFollower(1)
	tickUntil(t, r, PreCandidate)
	r.Step(Message{From: 2, To: 1, Term: 2, Body: VoteReply{Granted: true, PreVote: true}})
	finishWork(r)
	r.Step(Message{From: 3, To: 1, Term: 2, Body: VoteReply{PreVote: true}})
	r.Step(Message{From: 3, To: 1, Term: 2, Body: VoteReply{Granted: true}})
	if r.Status().Role != Leader {
		t.Errorf("two of three votes do not elect the node: %v", r)
	}
}

// thesis §4.2.2: a removed node campaigns until it knows that its removal is committed. From then
// on, it only stops naming a leader that has fallen silent.
func TestCampaignOfARemovedNode(t *testing.T) {
	removal := Entry{2, 1, EntryConfig, EncodeMembers(nil, Members{Voters: []NodeID{2, 3}})}
	for commit, want := range map[Index]Role{1: PreCandidate, 2: Follower} {
		r := newFollower(1)
		r.Step(Message{From: 2, To: 1, Term: 1, Body: AppendEntries{
			Entries: []Entry{{Index: 1, Term: 1}, removal}, LeaderCommit: commit,
		}})
		finishWork(r)
		for range 2 * r.config.ElectionTicks {
			r.Tick()
		}
		if s := r.Status(); s.Role != want || s.Leader != 0 {
			t.Errorf("with commit index %d: %v", commit, s)
		}
	}
}

// The vote of a voter counts once, however often it arrives (A5).
func TestDuplicateVotesCountOnce(t *testing.T) {
	members := Members{Voters: firstIDs(4)}
	r := New(Config{ID: 1}, Restored{Snapshot: SnapshotMeta{Members: members}})
	for r.role.kind() != PreCandidate {
		r.Tick()
	}
	reply := func(from NodeID, term Term, pre bool) {
		r.Step(Message{From: from, To: 1, Term: term, Body: VoteReply{Granted: true, PreVote: pre}})
	}
	for range 5 {
		reply(2, 1, true)
	}
	if r.role.kind() != PreCandidate {
		t.Fatal("two of four would be a majority")
	}
	reply(3, 1, true)
	rd, _ := r.Ready()
	for range 5 {
		reply(2, 1, false)
	}
	reply(3, 1, false)
	if r.role.kind() != Candidate {
		t.Fatal("leads before its own vote is durable")
	}
	r.Persisted(rd.Append.Seq)
	if r.role.kind() != Leader {
		t.Fatalf("three of four are a majority: %v", r)
	}
}

// A learner is never a candidate, and neither is a node without a configuration.
func TestOnlyVotersStand(t *testing.T) {
	for _, m := range []Members{{}, {Voters: firstIDs(1), Learners: []NodeID{2}}} {
		r := New(Config{ID: 2}, Restored{Snapshot: SnapshotMeta{Members: m}})
		for range 1000 {
			r.Tick()
		}
		if rd, ok := r.Ready(); ok || r.role.kind() != Follower {
			t.Errorf("%v: %+v", m, rd)
		}
	}
}
