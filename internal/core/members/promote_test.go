package members

import (
	"testing"

	"github.com/drystone-store/drystone/raft"
)

// TestPromoter: a learner becomes a voter once it has kept up for an election timeout.
func TestPromoter(t *testing.T) {
	s, _ := aLeader()
	learner := &s.Progress[2]
	clock := Clock{Election: 100, Quiet: 30}
	var p Promoter
	for _, step := range []struct {
		now   uint64
		match raft.Index
		want  raft.NodeID
	}{
		{0, 10, 0}, {50, 990, 0}, {149, 990, 0}, {150, 990, 4}, {160, 10, 0}, {170, 990, 0},
		{260, 990, 0}, {270, 990, 4},
	} {
		learner.Match = step.match
		if got := p.Due(s, nil, step.now, clock, always, reported(step.now)); got != step.want {
			t.Errorf("at %d ms, with %d of %d entries: %d, want %d", step.now, step.match, s.LastIndex,
				got, step.want)
		}
	}
	if got := p.Due(s, nil, 900, clock, always, reported(170)); got != 0 {
		t.Errorf("%d is promoted without a report since it caught up", got)
	}
	s.Role = raft.Follower
	if got := p.Due(s, nil, 1000, clock, always, reported(1000)); got != 0 {
		t.Errorf("a follower promotes %d", got)
	}
}

// TestPromoterAfterReconnect: a leader probes a learner that has restarted, and in an idle cluster
// no entry ends that.
func TestPromoterAfterReconnect(t *testing.T) {
	s, _ := aLeader()
	learner := &s.Progress[2]
	learner.State = raft.ProgressProbe
	for match, want := range map[raft.Index]raft.NodeID{s.LastIndex - 1: 0, s.LastIndex: 4} {
		learner.Match = match
		var p Promoter
		clock := Clock{Election: 100, Quiet: 30}
		p.Due(s, nil, 0, clock, always, reported(0))
		if got := p.Due(s, nil, 100, clock, always, reported(100)); got != want {
			t.Errorf("with %d of %d entries: %d, want %d", match, s.LastIndex, got, want)
		}
	}
}

func TestNonVoterIsPromotedOnlyOnRequest(t *testing.T) {
	s, r := aLeader()
	r = r.update(4, func(e *Entry) { e.NonVoter = true })
	s.Progress[2].Match = s.LastIndex
	var p Promoter
	for _, now := range []uint64{0, 100, 100_000} {
		if due := p.Due(s, r, now, Clock{Election: 100, Quiet: 30}, always, reported(now)); due != 0 {
			t.Errorf("at %d ms, node %d is due", now, due)
		}
	}
	if !p.HasApplied(4, 1) {
		t.Error("an operator could not promote it either")
	}
}

// TestPromoterWaitsForAvailability: the election timeout and the learner's report count only from
// the time when it would be available as a voter.
func TestPromoterWaitsForAvailability(t *testing.T) {
	s, _ := aLeader()
	s.Progress[2].Match = 990
	clock := Clock{Election: 100, Quiet: 30}
	var p Promoter
	for _, step := range []struct {
		now         uint64
		isAvailable bool
		want        raft.NodeID
	}{{0, false, 0}, {500, false, 0}, {510, true, 0}, {609, true, 0}, {610, true, 4}} {
		isAvailable := func(raft.NodeID) bool { return step.isAvailable }
		if got := p.Due(s, nil, step.now, clock, isAvailable, reported(step.now)); got != step.want {
			t.Errorf("at %d ms: %d, want %d", step.now, got, step.want)
		}
	}
}

func always(raft.NodeID) bool { return true }

func reported(at uint64) func(raft.NodeID) uint64 {
	return func(raft.NodeID) uint64 { return at }
}
