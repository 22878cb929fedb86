package members

import (
	"errors"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// Plan makes the next configuration from the one in force, at its leader. nil Voters change
// nothing.
type Plan func(raft.Status, Roster) (raft.Members, *Refusal)

// promoteLag is how many entries a learner may lack and still count as caught up: under load, some
// are always on their way. It must stay so close for an election timeout (thesis §4.2.1).
const promoteLag = 200

// PlanFor returns the plan for a request, or refuses one that no cluster could carry out. A peer
// counts as answering if it was heard within quiet ticks.
func PlanFor(q api.AdminRequest, quiet int) (Plan, *Refusal) {
	switch q.Op {
	case api.AdminAdd:
		// With an address and no node ID, the request means a waiting node, and becomes an AdminJoin.
		if q.Node == 0 && q.Peer == "" || !Valid("", q.Peer) || len(q.Name) > MaxNameBytes {
			return nil, Refuse(api.CodeBadCommand, "a member needs a node ID of at least 1 and "+
				"a peer address")
		}
		return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
			return invited(s, r, q)
		}, nil
	case api.AdminJoin:
		identified := q.Name == "" && q.Node != 0 || CheckName(q.Name) == nil
		if !identified || !Valid(q.Incarnation, q.Peer) || q.Incarnation == "" {
			return nil, Refuse(api.CodeBadCommand,
				"the join request lacks a valid node ID, data directory ID, peer address or name")
		}
		return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
			return admitted(s, r, q)
		}, nil
	case api.AdminPromote:
		return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
			return promoted(s, r, q.Node, quiet)
		}, nil
	case api.AdminRepair:
		return repairPlan(q, quiet), nil
	case api.AdminRemove, api.AdminReplace:
		return func(s raft.Status, r Roster) (raft.Members, *Refusal) {
			held, _ := r.Holder(q.Node)
			if q.Op == api.AdminReplace && q.Incarnation != "" && q.Incarnation != held.Incarnation {
				return raft.Members{}, nil // another directory has taken the place of the one that was meant
			}
			return dismissed(s, r, q.Node, q.Op == api.AdminReplace, quiet)
		}, nil
	}
	return nil, Refuse(api.CodeBadCommand, "unknown membership operation %q", q.Op)
}

// HandsOverFirst says whether a leader that is to be removed first hands leadership to the best of
// the other voters, which then removes it (thesis §4.2.2: the other way to remove a leader). If it
// removed itself while the log grows, no other node might have the whole log, and all would wait
// for an election timeout. If nobody takes over, it removes itself.
func HandsOverFirst(q api.AdminRequest, s raft.Status) bool {
	return (q.Op == api.AdminRemove || q.Op == api.AdminReplace) && raft.NodeID(q.Node) == s.ID &&
		// Only the leader knows who answers.
		s.Role == raft.Leader && !s.Members.Joint() && IsMember(s.Members, q.Node)
}

// with is a configuration made of parts.
func with(voters, learners []raft.NodeID, r Roster) raft.Members {
	slices.Sort(voters)
	slices.Sort(learners)
	return raft.Members{Voters: voters, Learners: learners, Directory: r.Encode(nil)}
}

func without(ids []raft.NodeID, id uint64) []raft.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(other raft.NodeID) bool {
		return other == raft.NodeID(id)
	})
}

// maxVacant is how many numbers may wait for a directory: each configuration names them all.
const maxVacant = 64

// invited lets a number be taken by the next directory that asks to join with it.
func invited(s raft.Status, r Roster, q api.AdminRequest) (raft.Members, *Refusal) {
	if IsMember(s.Members, q.Node) {
		return raft.Members{}, Refuse(api.CodeMemberExists, "node %d is already a member", q.Node)
	}
	if !r.Vacant(q.Node) && r.Vacancies() >= maxVacant {
		return raft.Members{}, Refuse(api.CodeBadCommand, "%d node IDs are already reserved for "+
			"nodes that have not joined: start those nodes, or cancel a reservation with `drystone "+
			"member remove N`", maxVacant)
	}
	next, err := r.Invite(q.Node, q.Peer, false)
	if err != nil {
		return raft.Members{}, Refuse(api.CodeNumberUsed, "node %d was removed, and node IDs are "+
			"never reused: choose another ID", q.Node)
	}
	return with(slices.Clone(s.Members.Voters), slices.Clone(s.Members.Learners), next), nil
}

// joinerOf returns the entry that a request to join asks for.
func joinerOf(q api.AdminRequest) Entry {
	return Entry{
		Node: q.Node, Incarnation: q.Incarnation, Peer: q.Peer, Name: q.Name, NonVoter: q.NonVoter,
	}
}

// admitted lets a directory in as a learner: it gets the log, and counts for nothing yet.
func admitted(s raft.Status, r Roster, q api.AdminRequest) (raft.Members, *Refusal) {
	node, verdict := joinerID(s.Members, r, q)
	if verdict != nil {
		return raft.Members{}, verdict
	}
	q.Node = node
	next, e, err := r.Admit(joinerOf(q), IsMember(s.Members, q.Node))
	switch {
	case errors.Is(err, errMember):
		return raft.Members{}, Refuse(api.CodeMemberExists, "node %d is already a member with a "+
			"different data directory: choose another --id, or, if that directory is lost, run "+
			"`drystone member replace %d`", q.Node, q.Node)
	case errors.Is(err, errGone):
		return raft.Members{}, Refuse(api.CodeNumberUsed, "this data directory belonged to node %d, "+
			"which was removed: a removed node cannot rejoin with its old data", q.Node)
	case err != nil:
		return raft.Members{}, Refuse(api.CodeNumberUsed, "node %d was removed, and node IDs are "+
			"never reused: choose another --id", q.Node)
	case IsMember(s.Members, e.Node):
		return raft.Members{}, nil
	}
	learners := append(slices.Clone(s.Members.Learners), raft.NodeID(q.Node))
	return with(slices.Clone(s.Members.Voters), learners, next), nil
}

// promoted makes a learner that has caught up a voter. If one that lags became a voter, every write
// would wait for it as soon as another voter is away.
func promoted(s raft.Status, r Roster, node uint64, quiet int) (raft.Members, *Refusal) {
	id := raft.NodeID(node)
	switch {
	case s.Members.IsVoter(id):
		return raft.Members{}, nil
	case !IsMember(s.Members, node):
		return raft.Members{}, Refuse(api.CodeNoSuchMember, "node %d is not a member", node)
	case !CaughtUp(s, id, quiet):
		return raft.Members{}, NotPromoted(r, id, "has not caught up with the log, or is not responding")
	}
	voters := append(slices.Clone(s.Members.Voters), id)
	return with(voters, without(s.Members.Learners, node), r.promote(node)), nil
}

// dismissed removes a member. With replace, its number then waits for another directory.
func dismissed(s raft.Status, r Roster, node uint64, replace bool, quiet int) (
	raft.Members, *Refusal,
) {
	_, known := r.Holder(node)
	if !IsMember(s.Members, node) {
		switch vacant := r.Vacant(node); {
		case vacant == replace && (vacant || known):
			return raft.Members{}, nil // done before
		case vacant:
			return with(slices.Clone(s.Members.Voters), slices.Clone(s.Members.Learners),
				r.Withdraw(node)), nil
		case known:
			return raft.Members{}, Refuse(api.CodeNumberUsed, "node %d was removed, and node IDs are "+
				"never reused: start a node with another --id and --join", node)
		}
		return raft.Members{}, Refuse(api.CodeNoSuchMember, "node %d is not a member", node)
	}
	voters := without(s.Members.Voters, node)
	if verdict := safe(s, voters, node, quiet); verdict != nil {
		return raft.Members{}, verdict
	}
	if replace {
		next, err := r.Invite(node, "", true)
		if err != nil {
			return raft.Members{}, Refuse(api.CodeUnsafeChange, "node %d: %v", node, err)
		}
		r = next
	}
	return with(voters, without(s.Members.Learners, node), r), nil
}

// safe refuses a change after which no majority would answer: nothing could be read or written any
// more.
func safe(s raft.Status, voters []raft.NodeID, node uint64, quiet int) *Refusal {
	if len(voters) == 0 {
		return Refuse(api.CodeUnsafeChange, "node %d is the last voter, and a cluster needs at least "+
			"one: add another node first", node)
	}
	answers, unheard, needed := 0, 0, len(voters)/2+1
	for _, id := range voters {
		at := slices.IndexFunc(s.Progress, func(p raft.Progress) bool { return p.ID == id })
		switch {
		case id == s.ID || at >= 0 && s.Progress[at].QuietTicks <= quiet && s.Progress[at].Match > 0:
			answers++
		case at >= 0 && s.Progress[at].QuietTicks <= quiet:
			unheard++ // it may answer: this leader is new, and has not heard it yet
		}
	}
	if answers >= needed {
		return nil
	}
	verdict := Refuse(api.CodeUnsafeChange, "without node %d there would be %d voters, %d of them "+
		"responding, but a quorum needs %d: the cluster would become unavailable. Bring the other "+
		"nodes back first", node, len(voters), answers, needed)
	verdict.Passing = answers+unheard >= needed
	return verdict
}

// CaughtUp says whether a leader hears a member that has almost all of its log.
func CaughtUp(s raft.Status, id raft.NodeID, quiet int) bool {
	at := slices.IndexFunc(s.Progress, func(p raft.Progress) bool { return p.ID == id })
	if at < 0 || s.Progress[at].QuietTicks > quiet {
		return false
	}
	// A member that reconnects with the whole log stays in ProgressProbe until the next entry, and an
	// idle cluster appends none.
	p := s.Progress[at]
	return p.Match == s.LastIndex ||
		p.State == raft.ProgressReplicate && p.Match+promoteLag >= s.LastIndex
}

// Heir returns the best voter to lead next: the one with most of the log, of those that were heard
// within quiet ticks and are not in passed; 0: there is none.
func Heir(s raft.Status, quiet int, passed []raft.NodeID) (best raft.NodeID) {
	var match raft.Index
	for _, p := range s.Progress {
		there := p.ID != s.ID && s.Members.IsVoter(p.ID) && p.QuietTicks <= quiet
		if !there || slices.Contains(passed, p.ID) {
			continue
		}
		if best == 0 || p.Match > match {
			best, match = p.ID, p.Match
		}
	}
	return best
}
