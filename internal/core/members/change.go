package members

import (
	"errors"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// Engine is the part of consensus that a change of the members needs.
type Engine interface {
	Status() raft.Status
	Reconfigure(raft.Members) error
	Transfer(raft.NodeID) error
}

// Change is one change of the members, at the leader that was asked for it.
type Change struct {
	Next  Plan
	Where func(Entry) string // the best address known for a directory
	begun *raft.Members      // what it leads to, once it is proposed
	waits *Refusal           // for what it waits before that; nil: for its turn
}

// Step begins the change when it is its turn, and later looks whether it is complete. Then it
// returns the index of C-new, which is committed (§6), or that of the configuration in force if
// there was nothing to change. If it returns neither an index nor a refusal, call it again.
func (c *Change) Step(e Engine) (raft.Index, *Refusal) {
	s := e.Status()
	if c.begun == nil {
		return c.propose(e, s)
	}
	switch whole := !s.Members.Joint() && s.MembersIndex <= s.Commit; {
	case whole && s.Members.Equal(*c.begun):
		return s.MembersIndex, nil
	case s.Role != raft.Leader || whole:
		// The next leader may still complete it.
		return 0, refusal(api.CodeNoLeader, api.Unknown, "the leader changed during the "+
			"membership change")
	}
	return 0, nil
}

// propose begins the change, if it is its turn.
func (c *Change) propose(e Engine, s raft.Status) (raft.Index, *Refusal) {
	if s.Role != raft.Leader {
		return 0, NotLeader
	}
	if s.Members.Joint() || s.MembersIndex > s.Commit || !s.CommittedTerm {
		return 0, nil
	}
	to, verdict := Target(s, c.Next, c.Where)
	if verdict != nil && verdict.Passing {
		c.waits = verdict
		return 0, nil
	}
	if verdict != nil {
		return 0, verdict
	}
	if len(to.Voters) == 0 {
		return max(s.MembersIndex, 1), nil
	}
	switch err := e.Reconfigure(to); {
	case err == nil:
		c.begun = &to
	case errors.Is(err, raft.ErrBadMembers):
		return 0, Refuse(api.CodeUnsafeChange, "the change would result in an invalid membership")
	case errors.As(err, new(raft.NotLeaderError)):
		return 0, NotLeader
	}
	return 0, nil // its turn comes
}

// Target is the configuration that a plan leads to, with the addresses known by now.
func Target(s raft.Status, next Plan, where func(Entry) string) (raft.Members, *Refusal) {
	to, verdict := next(s, RosterOf(s.Members))
	if verdict != nil || len(to.Voters) == 0 {
		return raft.Members{}, verdict
	}
	to.Directory = RosterOf(to).Located(where).Encode(nil)
	if len(to.Directory) > raft.MaxDirectoryBytes {
		return raft.Members{}, Refuse(api.CodeUnsafeChange,
			"the list of current and former members has reached its maximum size")
	}
	return to, nil
}

// Overdue is the answer to a caller who waits no longer.
func (c *Change) Overdue() *Refusal {
	switch {
	case c.begun == nil && c.waits != nil:
		return c.waits
	case c.begun == nil:
		return Refuse(api.CodeNoLeader, "an earlier membership change is still in progress, or the "+
			"leader has not committed an entry in its term yet")
	}
	return refusal(api.CodeOutcomeUnknown, api.Unknown,
		"the membership change has started, but a majority has not confirmed it yet")
}

// Begun says whether the change was proposed. Then it may take place even if nobody waits for it.
func (c *Change) Begun() bool { return c.begun != nil }
