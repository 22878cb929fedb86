package host

import (
	"errors"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// follower is a node in term 3 with five entries of it, the first four committed.
func follower(t *testing.T) *Host {
	t.Helper()
	members := raft.Members{Voters: []raft.NodeID{1, 2, 3}}
	store, _, err := storage.Open(simdisk.NewMem(1).Dir(), storage.Identity{Node: 1},
		storage.Options{InitialMembers: members, SegmentBytes: 64 << 10})
	if err == nil {
		err = store.Prepare()
	}
	if err != nil {
		t.Fatal(err)
	}
	found := raft.Restored{Hard: raft.HardState{CurrentTerm: 3}, Commit: 4}
	found.Snapshot.Members = members
	for i := range raft.Index(5) {
		found.Entries = append(found.Entries, raft.Entry{Index: i + 1, Term: 3})
	}
	r := replica.New(replica.Config{ID: 1, Boot: 1, RetryMs: 1, MaxEntryBytes: 1, MaxInflightBytes: 1},
		raft.New(raft.Config{ID: 1}, found), statemachine.Point{}, 0)
	c := plainConfig(members)
	c.Store = store
	return New(r, c)
}

func entry(i raft.Index, term raft.Term, data string) raft.AppendEntries {
	return raft.AppendEntries{Entries: []raft.Entry{{Index: i, Term: term, Data: []byte(data)}}}
}

func snapshotOf(i raft.Index) raft.InstallSnapshot {
	return raft.InstallSnapshot{Meta: raft.SnapshotMeta{LastIncludedIndex: i, LastIncludedTerm: 3}}
}

// A deposed leader may count the log of an earlier holder of this node's ID.
func TestMayStepBeforeTheAdmission(t *testing.T) {
	h := follower(t)
	h.config.Admitted = 8
	s := h.replica.Status()
	m := raft.Message{From: 2, To: 1, Term: 3, Body: raft.Heartbeat{Commit: 7}}
	if h.mayStep(&s, &m) || h.Err() != nil {
		t.Errorf("the heartbeat is not simply dropped: %v", h.Err())
	}
	m.Body = raft.Heartbeat{Commit: 8}
	if h.mayStep(&s, &m) || !errors.Is(h.Err(), ErrSetBack) {
		t.Errorf("a leader that counts this node's admission: %v", h.Err())
	}
}

// TestMayStep: which messages reach the replica, and which end the node.
func TestMayStep(t *testing.T) {
	for name, c := range map[string]struct {
		term   raft.Term
		body   raft.Body
		stands bool
		err    error
	}{
		"an entry in place of one that is not committed": {4, entry(5, 4, "x"), true, nil},
		"an entry in place of a committed one":           {4, entry(4, 4, "x"), false, ErrForked},
		"a committed entry, repeated":                    {4, entry(4, 3, ""), true, nil},
		"a leader counts what is here":                   {3, raft.Heartbeat{Commit: 5}, true, nil},
		"a leader counts one more": {3, raft.Heartbeat{Commit: 6}, false,
			ErrSetBack},
		"a former leader counted more":    {2, raft.Heartbeat{Commit: 6}, true, nil},
		"a snapshot that is not here":     {3, snapshotOf(9), false, nil},
		"a snapshot of what is committed": {3, snapshotOf(4), true, nil},
	} {
		h := follower(t)
		s := h.replica.Status()
		m := raft.Message{From: 2, To: 1, Term: c.term, Body: c.body}
		if got := h.mayStep(&s, &m); got != c.stands || !errors.Is(h.Err(), c.err) {
			t.Errorf("%s: %v, %v", name, got, h.Err())
		}
		m.Body = raft.Heartbeat{}
		if h.mayStep(&s, &m) != (c.err == nil) {
			t.Errorf("%s: what comes after it", name)
		}
	}
}

// TestNoRoomForEntries: a full log takes a leader's first entry, and others while there is room.
func TestNoRoomForEntries(t *testing.T) {
	h := follower(t)
	h.space = api.SpaceNone
	takes := func(b raft.AppendEntries) bool {
		s := h.replica.Status()
		return h.mayStep(&s, &raft.Message{From: 2, To: 1, Term: 3, Body: b})
	}
	if !takes(entry(6, 3, "")) || !takes(entry(6, 3, "x")) {
		t.Error("refused while there is room")
	}
	h.config.Reserve = 8 * h.config.Store.Room()
	if !takes(entry(6, 3, "")) || takes(entry(6, 3, "x")) {
		t.Error("what is kept for votes is used up, or not even an empty entry is taken")
	}
	h.config.Reserve = 0
	e := entry(6, 3, "x")
	e.PrevLogIndex, e.PrevLogTerm = 5, 3
	h.replica.Engine().Step(raft.Message{From: 2, To: 1, Term: 3, Body: e})
	if takes(entry(7, 3, "x")) {
		t.Error("taken while another one waits for the disk")
	}
}

// The leader of term 5 has committed an entry of term 3. A message of the leader of term 4, which
// had another entry there, arrives late.
func TestMayStepFromAFormerLeader(t *testing.T) {
	h := follower(t)
	s := h.replica.Status()
	s.Hard.CurrentTerm = 5
	if h.mayStep(&s, &raft.Message{From: 2, To: 1, Term: 4, Body: entry(4, 4, "x")}); h.Err() != nil {
		t.Error(h.Err())
	}
}

// A follower takes no entries while committed ones fill its memory, or its snapshot is behind.
func TestFollowerBackpressure(t *testing.T) {
	h := follower(t)
	h.config.MemoryBytes = 16 << 20 // shares.UnappliedLog is then 1 MiB
	message := func(b raft.Body) raft.Message { return raft.Message{From: 2, To: 1, Term: 3, Body: b} }
	expect := func(when string, want bool) {
		s := h.replica.Status()
		if h.mayStep(&s, new(message(entry(7, 3, "x")))) != want ||
			!h.mayStep(&s, new(message(raft.AppendEntries{}))) {
			t.Errorf("%s: want %v", when, want)
		}
	}
	large := entry(6, 3, string(make([]byte, 2<<20)))
	large.PrevLogIndex, large.PrevLogTerm = 5, 3
	h.replica.Engine().Step(message(large))
	fx, _ := h.Ready(0)
	expect("the commit may need the next entry", true)
	h.replica.Engine().Step(message(raft.Heartbeat{Commit: 6}))
	h.Handle(0, &Events{Persisted: fx.Append.Seq})
	h.Ready(0)
	expect("the applier is behind", false)
	var done Applied
	for i := range uint64(6) {
		done.Entries = append(done.Entries, statemachine.EntryDone{Index: i + 1, Term: 3})
	}
	h.Handle(0, &Events{Applied: []Applied{done}, SnapshotBehind: true})
	expect("the snapshot is behind", false)
	h.Handle(0, &Events{})
	expect("both have caught up", true)
}

// After a refusal, the leader finds the last matching entry, and sends its whole window again.
func TestDelayingFollowerRefusesNothing(t *testing.T) {
	h := follower(t)
	h.Handle(0, &Events{SnapshotBehind: true})
	s := h.replica.Status()
	for name, test := range map[string]struct {
		index raft.Index
		term  raft.Term
		takes bool
	}{
		"a committed entry":   {2, 3, true},
		"the last entry":      {5, 3, true},
		"beyond the log":      {6, 3, false},
		"a conflicting entry": {5, 4, false},
		"an older entry":      {5, 2, false},
	} {
		empty := raft.AppendEntries{PrevLogIndex: test.index, PrevLogTerm: test.term}
		if h.mayStep(&s, &raft.Message{From: 2, To: 1, Term: 4, Body: empty}) != test.takes {
			t.Errorf("an empty message after %s: want %v", name, test.takes)
		}
	}
}

// A node that replays its log sends no reports, so the leader cannot spare its full disk.
func TestFullFollowerRefusesNothingUntilItReports(t *testing.T) {
	h := follower(t)
	takesProbe := func() bool {
		s := h.replica.Status()
		probe := raft.AppendEntries{PrevLogIndex: 6, PrevLogTerm: 3}
		return h.mayStep(&s, &raft.Message{From: 2, To: 1, Term: 3, Body: probe})
	}
	h.Ready(0)
	h.Handle(0, &Events{Space: api.SpaceLow})
	if !takesProbe() {
		t.Error("a node with some space ignores a probe during its replay")
	}
	h.Handle(0, &Events{Space: api.SpaceNone})
	if takesProbe() {
		t.Error("a full node answers a probe during its replay")
	}
	first := entry(6, 4, "")
	first.PrevLogIndex, first.PrevLogTerm = 5, 3
	if !h.mayStep(new(h.replica.Status()), &raft.Message{From: 2, To: 1, Term: 4, Body: first}) {
		t.Error("a full node drops a new leader's first entry during its replay")
	}
	var done Applied
	for i := range uint64(4) {
		done.Entries = append(done.Entries, statemachine.EntryDone{Index: i + 1, Term: 3})
	}
	h.Handle(0, &Events{Space: api.SpaceNone, Applied: []Applied{done}})
	if !takesProbe() {
		t.Error("a full node ignores a probe after its replay")
	}
}
