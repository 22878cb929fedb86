package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// outrunScene is a leader's view of follower 2.
type outrunScene struct {
	*Host
	first raft.Index // of the leader's log
}

func (s *outrunScene) send(snapshot raft.Index, ok bool) {
	meta := raft.SnapshotMeta{LastIncludedIndex: snapshot}
	s.recordTransfer(Shipped{To: 2, Meta: meta, OK: ok}, s.first)
}

// needSnapshot lets a tick pass at which the follower needs a snapshot.
func (s *outrunScene) needSnapshot(quietTicks int) {
	s.checkOutrun(&raft.Status{FirstIndex: s.first, Progress: []raft.Progress{
		{ID: 2, State: raft.ProgressSnapshot, QuietTicks: quietTicks},
	}})
}

// outrun sends a new snapshot, and compacts the entries after it.
func (s *outrunScene) outrun() {
	s.send(s.first, true)
	s.first += 100
	s.needSnapshot(0)
}

func TestOutrunSnapshotsAreCounted(t *testing.T) {
	for name, c := range map[string]struct {
		afterFirst func(*outrunScene)
		warns      bool
	}{
		"one snapshot":  {func(s *outrunScene) { s.needSnapshot(0) }, false},
		"two snapshots": {(*outrunScene).outrun, true},
		"two snapshots between ticks": {func(s *outrunScene) {
			s.send(s.first, true)
			s.first += 100
			s.send(s.first, true)
		}, true},
		"a late reply": {func(s *outrunScene) {
			s.needSnapshot(31)
			s.outrun()
		}, true},
		"a second snapshot that the log continues": {func(s *outrunScene) {
			s.send(s.first-1, true)
			s.send(s.first, true)
		}, false},
		"the same snapshot again": {func(s *outrunScene) { s.send(1, true) }, false},
		"failed transfers": {func(s *outrunScene) {
			for range 3 {
				s.send(s.first, false)
				s.first += 100
				s.needSnapshot(0)
			}
		}, false},
		"a restart": {func(s *outrunScene) {
			s.Handle(0, &Events{Lost: []raft.NodeID{2}})
			s.outrun()
		}, false},
		"a silent outage": {func(s *outrunScene) {
			s.needSnapshot(301)
			s.outrun()
		}, false},
		"another leadership": {func(s *outrunScene) {
			s.checkOutrun(&raft.Status{})
			s.outrun()
		}, false},
	} {
		s := &outrunScene{Host: follower(t), first: 1}
		s.config.Clock = members.Clock{Election: 300, Quiet: 30}
		s.outrun()
		c.afterFirst(s)
		s.needSnapshot(0)
		if warns := len(s.OutrunFollowers()) > 0; warns != c.warns {
			t.Errorf("%s: the leader warns: %t", name, warns)
		}
	}
}

// A follower has caught up once it has loaded the snapshot, and has the entries that were committed
// by then. Under load, it may never have the latest one.
func TestOutrunEndsAfterTheLoad(t *testing.T) {
	c := catchUp{snapshot: 100}
	for _, step := range []struct {
		now, reportedAt uint64
		match, commit   raft.Index
		caughtUp        bool
	}{
		{now: 10, reportedAt: 9, match: 110, commit: 110},
		{now: 20, reportedAt: 10, match: 120, commit: 120},
		{now: 30, reportedAt: 29, match: 120, commit: 200},
		{now: 40, reportedAt: 39, match: 199, commit: 210},
		{now: 50, reportedAt: 49, match: 200, commit: 220, caughtUp: true},
	} {
		p := raft.Progress{State: raft.ProgressReplicate, Match: step.match}
		if c.advance(step.now, &raft.Status{Commit: step.commit}, p, step.reportedAt) != step.caughtUp {
			t.Errorf("the result differs from %+v", step)
		}
	}
}
