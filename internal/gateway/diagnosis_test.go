package gateway_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
)

// An error names the cause that the node's status shows, so that an operator fixes the right thing.
func TestDiagnosisNamesTheCause(t *testing.T) {
	recent, silent := uint64(2000), uint64(2001)
	voters := func(second, third *uint64) func(*stage) {
		return func(s *stage) {
			s.status.Members = []api.MemberStatus{
				{ID: 1, Voter: true}, {ID: 2, Voter: true, HTTP: "b:1", ContactMs: second},
				{ID: 3, Voter: true, ContactMs: third}, {ID: 4},
			}
		}
	}
	follows := func(s *stage) { s.status.LeaderID = 2 }
	lags := func(s *stage) { s.status.LagMs = 1 }
	noQuota := func(s *stage) { s.status.Settings.MaxDataBytes = 0 }
	warns := func(kind warning.Kind) func(*stage) {
		return func(s *stage) { s.status.Warn(kind, "warning") }
	}
	memoryFull, diskFull := withHealth(api.HealthMemoryFull), withHealth(api.HealthDiskFull)
	for _, c := range []struct {
		code  api.Code
		given given
		want  string
	}{
		{api.CodeNoLeader, given{leaderIsGone, voters(nil, nil)}, "No leader: Node 1 has no leader " +
			"(term 0); it reaches 1 of 3 voters, including itself, and needs 2: nodes 2 and 3 are"},
		{api.CodeNoLeader, given{leaderIsGone, voters(&recent, &silent)},
			"so an election should follow: node 3 is unreachable."},
		{api.CodeNoLeader, given{follows, voters(&recent, &silent)},
			"follows node 2 (b:1), the leader of term 0; it reaches 3 of 3 voters"},
		{api.CodeNoLeader, given{diskFull}, "is the leader of term 0; it has no list of voters yet. " +
			"On node 1, the reason."},
		{api.CodeNoLeader, given{lags}, "too slow in applying its log"},
		{api.CodeQuarantined, nil, "Node 1 is quarantined: the reason."},
		{api.CodeQuarantined, given{withHealth(api.HealthNeedsUpgrade)}, "Node 1 needs an upgrade"},
		{api.CodeNoSpace, given{memoryFull}, "Memory full: Node 1: the reason. Remove data"},
		{api.CodeNoSpace, given{memoryFull, warns(warning.SnapshotFailing)}, "the program's encoder"},
		{api.CodeNoSpace, given{diskFull}, "Disk full: Node 1: the reason. Free up space"},
		{api.CodeNoSpace, given{warns(warning.FilesMissing)}, "Files missing: Node 1"},
		{api.CodeNoSpace, given{warns(warning.SnapshotFailing)}, "cannot write a snapshot"},
		{api.CodeNoSpace, given{noQuota}, "Disk full: There is not enough disk space"},
		{api.CodeKeyReused, given{inSession}, "Sequence number already used: Sequence number 2 of " +
			"session 4 was already used for a different command. Use a new sequence number"},
		{api.CodeWindowFull, given{inSession}, "Sequence number 2 is too far ahead"},
		{api.CodeSessionExpired, given{calledBy("app", operation.Writer), inSession},
			"Session 4 does not exist for this token's name"},
		{api.CodeReplyForgotten, given{withKey}, "a later write of the same client"},
	} {
		s := newStage(t)
		s.status.Reason = "the reason"
		for _, prepare := range c.given {
			prepare(s)
		}
		e := s.call().Refusal(c.code)
		if got := e.Title + ": " + e.Detail + " " + e.Next; !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q in it", c.code, got, c.want)
		}
	}
}

// The metrics count each command of a call with its own outcome.
func TestDiagnosisByMetrics(t *testing.T) {
	get, set := &operation.Description{Name: "get", Read: true}, &operation.Description{Name: "set"}
	parts := []*operation.Description{set, set, get}
	for _, c := range []struct {
		parts   []*operation.Description
		atLimit int // how many of the first parts have exceeded a limit
		answer  answer
		want    string
	}{
		{nil, 0, succeeds, "1 set:applied:"},
		{nil, 0, losesResult, "1 set:unknown:outcome_unknown"},
		{nil, 1, succeeds, "1 set:not_applied:limit"},
		{parts, 0, succeeds, "2 set:applied:, 1 get::"},
		{parts, 0, leaderless, "2 set:not_applied:no_leader, 1 get:not_applied:no_leader"},
		{parts, 1, succeeds, "1 set:not_applied:limit, 1 set:applied:, 1 get::"},
	} {
		s := newStage(t)
		s.script = script{{"write", c.answer}}
		call, options := s.call(), gateway.ProtocolOptions{Parts: c.parts}
		call.Operation = set
		call.SetProtocolOptions(&options)
		call.Do(s.ctx)
		if c.atLimit > 0 {
			options.MarkAtLimit(0, c.atLimit)
		}
		call.Finish()
		expect(t, "counts", []string{strings.Join(s.observed, ", ")}, c.want)
	}
}
