package members

import (
	"errors"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// maxVacant limits the number of vacant IDs, because each configuration lists them all.
const maxVacant = 64

// invite reserves an ID for the next incarnation that asks to join under it.
func invite(q api.AdminRequest, c *Configuration) (*Configuration, *Refusal) {
	if q.Node == 0 { // adding a node by its address alone needs an AdminJoin instead
		return nil, Refuse(api.CodeBadCommand, "a reservation needs a node ID of at least 1")
	}
	if IsMember(c.Members, q.Node) {
		return nil, Refuse(api.CodeMemberExists, "node %d is already a member", q.Node)
	}
	if !c.Roster.Vacant(q.Node) && c.Roster.vacancies() >= maxVacant {
		return nil, Refuse(api.CodeBadCommand, "%d node IDs are already reserved for nodes that have "+
			"not joined: start those nodes, or cancel a reservation with `drystone member remove N`",
			maxVacant)
	}
	r, err := c.Roster.invite(q.Node, q.Peer, false)
	if err != nil {
		return nil, Refuse(api.CodeNumberUsed, "node %d was removed, and node IDs are never reused: "+
			"choose another ID", q.Node)
	}
	return c.withRoster(r), nil
}

// admit makes a joiner a learner, which receives the log and counts in no majority. If an earlier
// start of the joiner was admitted already (see predecessor), admit only dismisses that earlier
// incarnation, and leaves its ID vacant. The next call can then admit the joiner.
func admit(q api.AdminRequest, c *Configuration, f *Facts) (*Configuration, *Refusal) {
	if earlier, found := predecessor(q, c, f); found {
		return dismiss(earlier.Node, vacateID, c, f)
	}
	node, refusal := joinerID(q, c)
	if refusal != nil {
		return nil, refusal
	}
	joiner := Entry{
		Node: node, Incarnation: q.Incarnation, Peer: q.Peer, Name: q.Name, NonVoter: q.NonVoter,
	}
	isMember := IsMember(c.Members, node)
	r, _, err := c.Roster.admit(joiner, isMember)
	switch {
	case errors.Is(err, errMember):
		return nil, Refuse(api.CodeMemberExists, "node %d is already a member with a different data "+
			"directory: choose another --id, or, if that directory is lost, run `drystone member replace "+
			"%[1]d`", node)
	case errors.Is(err, errDismissed):
		return nil, Refuse(api.CodeNumberUsed, "this data directory belonged to node %d, which was "+
			"removed: a removed node cannot rejoin with its old data", node)
	case err != nil:
		return nil, Refuse(api.CodeNumberUsed, "node %d was removed, and node IDs are never reused: "+
			"choose another --id", node)
	case isMember: // the request is a retry
		return nil, nil
	}
	return draft(c.Voters, with(c.Learners, node), r), nil
}

// predecessor returns the member whose admission a joiner may take over. Such a member has the
// joiner's ID or name, is not confirmed, and is an earlier start of the joiner's directory or of a
// copy of that directory.
//
// A member is confirmed once it is known to have stored its admission. The leader may have missed
// that, if the member has been down since the leader's process started. A copy of the member's
// directory can then take its place. This can happen to a learner that is not promoted yet, and to
// a founder whose directory was copied after it had met another founder.
func predecessor(q api.AdminRequest, c *Configuration, f *Facts) (held Entry, found bool) {
	held, _ = c.Roster.Holder(q.Node)
	if q.Node == 0 {
		held, _ = c.Roster.Owner(c.Members, q.Name)
	}
	_, isRetry := c.Roster.FindIncarnation(q.Incarnation)
	return held, !isRetry && IsMember(c.Members, held.Node) &&
		Supersedes(q.Incarnation, held.Incarnation) && !f.Peers.IsConfirmed(held, c)
}

// IsConfirmed reports whether a member is known to have stored its admission.
func (p *Peers) IsConfirmed(member Entry, c *Configuration) bool {
	_, isFounder := p.founder(member)
	wasPromoted := c.IsVoter(raft.NodeID(member.Node)) && !isFounder
	return wasPromoted || member.Confirmed || p.contactOf(member).TookPart
}

// joinerID returns the node ID under which an incarnation is to be admitted. A request without an
// ID gets the vacant ID that has the joiner's name, or else an unused ID.
func joinerID(q api.AdminRequest, c *Configuration) (uint64, *Refusal) {
	if e, isRetry := c.Roster.FindIncarnation(q.Incarnation); isRetry {
		if q.Node != 0 && q.Node != e.Node {
			return 0, Refuse(api.CodeMemberExists, "this data directory was admitted as node %d, so it "+
				"cannot join as node %d", e.Node, q.Node)
		}
		return e.Node, nil
	}
	owner, taken := c.Roster.Owner(c.Members, q.Name)
	_, known := c.Roster.last(q.Node)
	switch {
	case taken && owner.Incarnation != "":
		return 0, Refuse(api.CodeMemberExists, "the name %s belongs to node %d, a member with a "+
			"different data directory. If that directory is lost, run `drystone member replace %[2]d`, "+
			"and the new one joins as node %[2]d. To free the name, run `drystone member remove %[2]d`. "+
			"Otherwise choose another name", words.Quote(q.Name), owner.Node)
	case taken && q.Node != 0 && q.Node != owner.Node:
		return 0, Refuse(api.CodeMemberExists, "the name %s is reserved for the replacement of node "+
			"%d: join with that ID or with none, or free the name with `drystone member remove %[2]d`",
			words.Quote(q.Name), owner.Node)
	case taken:
		return owner.Node, nil
	case q.Waiting && !known:
		return 0, Refuse(api.CodeNoSuchMember, "this node has not been added to the cluster")
	case q.Node == 0:
		return c.Roster.unusedID(), nil
	}
	return q.Node, nil
}
