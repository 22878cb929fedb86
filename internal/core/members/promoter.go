package members

import "github.com/drystone-store/drystone/raft"

// Promoter decides when a learner becomes a voter: it has caught up with the leader's log, and has
// stayed so for an election timeout (thesis §4.2.1).
type Promoter struct {
	since map[raft.NodeID]uint64 // ms; who has caught up, since when
}

// Due returns a learner to be promoted now; 0: there is none. A leader calls it at each tick. now
// is monotonic, in ms.
func (p *Promoter) Due(s raft.Status, now uint64, c Clock) (due raft.NodeID) {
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
		if p.since[id] = since; due == 0 && now-since >= c.Election {
			due = id
		}
	}
	return due
}
