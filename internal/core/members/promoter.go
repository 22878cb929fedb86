package members

import "github.com/drystone-store/drystone/raft"

// Promoter decides when a learner becomes a voter: it has caught up with the leader's log, and has
// stayed so for an election timeout (thesis §4.2.1). It must also have reported to the leader
// since, which shows that it has applied that log. Until then it accepts only as many entries
// as fit in its memory, and could stall a majority that needs it.
//
// A non-voter is never due. It is tracked all the same, because an operator may promote it.
type Promoter struct {
	since map[raft.NodeID]uint64 // ms; who has caught up, since when
}

// Due returns a learner to be promoted now; 0: there is none. A leader calls it at each tick. now
// is monotonic, in ms, and so is the time of a member's last report.
func (p *Promoter) Due(
	s raft.Status, r Roster, now uint64, c Clock, reportedAt func(raft.NodeID) uint64,
) (due raft.NodeID) {
	before := p.since
	p.since = nil
	if s.Role != raft.Leader {
		return 0
	}
	for _, id := range s.Members.Learners {
		if !CaughtUp(s, id, c.Quiet) {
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

// HasApplied reports whether a learner has caught up, and has reported to the leader since.
func (p *Promoter) HasApplied(id raft.NodeID, reportedAt uint64) bool {
	since, caughtUp := p.since[id]
	return caughtUp && reportedAt > since
}
