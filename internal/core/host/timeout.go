package host

import (
	"fmt"

	"github.com/drystone-store/drystone/raft"
)

// TimeOut lets the node's election timer run out now, as if that much time had passed. The answer
// says why it has none; "": it has run out.
func (h *Host) TimeOut() (refusal string) {
	engine := h.replica.Engine()
	s := engine.Status()
	switch {
	case s.Role == raft.Leader:
		return fmt.Sprintf("node %d is the leader, and a leader has no election timer", s.ID)
	case !s.Members.IsVoter(s.ID):
		return fmt.Sprintf("node %d is not a voter, so it never campaigns", s.ID)
	}
	// A write under way then seems to have taken that long, too: the node asks a heartbeat later.
	for range s.TimeoutTicks - s.WaitedTicks {
		engine.Tick()
	}
	if s.Role == raft.Candidate && engine.Status().Role == raft.Follower {
		return h.TimeOut() // it gave up because of that write, and would wait for a whole timeout
	}
	return ""
}
