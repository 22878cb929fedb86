package members

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// promoteLag is how many entries a learner may lack and still count as caught up. Under load, some
// entries are always in flight. They may be large, so this bound alone does not allow a promotion.
const promoteLag = 200

// promote makes a learner a voter. If a learner that lags became a voter, every write would wait
// for it as soon as another voter is down, or at once in a cluster of two.
func promote(node uint64, c *Configuration, f *Facts) (*Configuration, *Refusal) {
	id := raft.NodeID(node)
	progress, _ := progressOf(&f.Raft, id)
	switch {
	case c.IsVoter(id):
		return nil, nil
	case !IsMember(c.Members, node):
		return nil, Refuse(api.CodeNoSuchMember, "node %d is not a member", node)
	case slices.Contains(f.Full, id) && f.responds(id):
		return nil, Refuse(api.CodeLearnerBehind, "node %d has no space left on its disk or in its "+
			"memory, and is not promoted, because as a voter it could stop all writes. Give it more "+
			"space, or remove it", node)
	case !CaughtUp(f.Raft, id, f.QuietTicks):
		return nil, refuseLagging(c, id, "has not caught up with the log, or is not responding")
	case progress.Match < f.Required:
		refusal := refuseLagging(c, id, "has not received all committed entries yet")
		return nil, refusal.transientIf(true)
	case !slices.Contains(f.Applied, id):
		// The learner's next report is due within an election timeout.
		refusal := refuseLagging(c, id, "has received the log, but has not applied it yet")
		return nil, refusal.transientIf(true)
	}
	r := c.Roster.update(node, func(e *Entry) {
		e.Promoted = e.Promoted || e.NonVoter
		e.NonVoter = false
		e.Confirmed = false
	})
	return draft(with(c.Voters, node), without(c.Learners, node), r), nil
}

// refuseLagging refuses to promote a learner. cause continues "node N".
func refuseLagging(c *Configuration, id raft.NodeID, cause string) *Refusal {
	next := "it is promoted to voter automatically once it has caught up"
	if c.Roster.IsNonVoter(id) {
		next = "it stays a non-voter. Promote it again once it has caught up"
	}
	return Refuse(api.CodeLearnerBehind, "node %d %s: %s", id, cause, next)
}

// CaughtUp reports whether a member has almost all of the leader's log, and has answered the leader
// within quiet ticks.
func CaughtUp(s raft.Status, id raft.NodeID, quiet int) bool {
	p, found := progressOf(&s, id)
	if !found || p.QuietTicks > quiet {
		return false
	}
	// A member that reconnects with the whole log stays in ProgressProbe until the next entry, and an
	// idle cluster appends none.
	return p.Match == s.LastIndex ||
		p.State == raft.ProgressReplicate && p.Match+promoteLag >= s.LastIndex
}

// Promoter decides when a learner becomes a voter: it has caught up with the leader's log, would be
// available as a voter, and has stayed so for an election timeout (thesis §4.2.1). It must also
// have reported to the leader since, which shows that it has applied that log, and still has space.
// Until then it accepts only as many entries as fit in its memory, and could stall a majority that
// needs it.
//
// A non-voter is never due. It is tracked all the same, because an operator may promote it.
type Promoter struct {
	since map[raft.NodeID]uint64 // ms; who has caught up, since when
}

// Due returns a learner to be promoted now; 0: there is none. A leader calls it at each tick. now
// is monotonic, in ms, and so is the time of a member's last report.
func (p *Promoter) Due(
	s raft.Status, r Roster, now uint64, c Clock,
	wouldBeAvailable func(raft.NodeID) bool, reportedAt func(raft.NodeID) uint64,
) (due raft.NodeID) {
	before := p.since
	p.since = nil
	if s.Role != raft.Leader {
		return 0
	}
	for _, id := range s.Members.Learners {
		if !CaughtUp(s, id, c.Quiet) || !wouldBeAvailable(id) {
			continue
		}
		since, known := before[id]
		if !known {
			since = now
		}
		if p.since == nil {
			p.since = make(map[raft.NodeID]uint64)
		}
		p.since[id] = since
		if r.IsNonVoter(id) {
			continue
		}
		if due == 0 && now-since >= c.Election && p.HasApplied(id, reportedAt(id)) {
			due = id
		}
	}
	return due
}

// HasApplied reports whether a learner has caught up, and has reported to the leader since. A
// learner sends no report while it restores a snapshot (replica/lag.go: restoresAsLearner).
func (p *Promoter) HasApplied(id raft.NodeID, reportedAt uint64) bool {
	since, caughtUp := p.since[id]
	return caughtUp && reportedAt > since
}
