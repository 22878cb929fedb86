package host

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/wire"
)

// A waiting node was told to join, but has no address to ask. It enters a cluster in three steps:
//
//  1. An operator gives its address to a member. The leader asks the node there who it is, and
//     admits that directory as a learner.
//  2. The members dial it, as they dial every member and every vacant node ID.
//  3. It refuses the connection, and sends an ordinary join request to the dialer. The answer has
//     the grant.
//
// Only the first step depends on a leader, and its result is in the log. The others are repeated
// until they succeed, also after a restart of either side. A dial alone admits nobody, because the
// address may have been another node's: see api.AdminRequest.Waiting.

// Probe is what a leader has found at a peer address.
type Probe struct {
	Connected bool       // the address accepts connections
	Hello     wire.Hello // of the node there; zero if none has answered
	Mismatch  string     // how the TLS settings differ, after the words "the peer"; "": they do not
}

// add executes a request to add the node at an address. It admits a waiting node. For any other
// node it only reserves the ID, because that node sends a join request by itself.
func (h *Host) add(x *execution) {
	q := x.request
	if _, verdict := members.PlanFor(q, 0); verdict != nil {
		x.end(verdict.Reply())
		return
	}
	if q.Peer == "" {
		h.reconfigure(x, h.config.Reach)
		return
	}
	h.await(x, h.unreachable(q))
	timeoutMs := min((x.until-h.now)/2, reachMs)
	h.beside(func() func() {
		found := h.config.Identify(q.Peer, timeoutMs)
		return func() {
			if !x.answered {
				h.addProbed(x, found)
			}
		}
	})
}

// addProbed goes on with a request to add a node, once its address has been tried.
func (h *Host) addProbed(x *execution, found Probe) {
	q := x.request
	var verdict *members.Refusal
	switch {
	case h.now >= x.until:
		verdict = h.unreachable(q)
	case found.Mismatch != "":
		verdict = members.Refuse(api.CodeMemberUnreachable, "the leader, node %d, cannot connect to "+
			"the peer at %s, which %s", h.replica.Status().ID, q.Peer, found.Mismatch)
	case found.Hello.Features&wire.FeatureWaiting != 0:
		h.config.Membership(func(m *Membership) { x.request, verdict = m.admission(q, found.Hello) })
		if verdict == nil {
			h.reconfigure(x, nil)
		}
	case q.Node != 0 && found.Connected:
		h.reconfigure(x, nil)
	case q.Node != 0:
		plan, _ := members.PlanFor(q, 0)
		s := h.replica.Status()
		if _, verdict = plan(s, members.RosterOf(s.Members)); verdict == nil {
			verdict = h.unreachable(q)
		}
	case found.Hello.Incarnation == "":
		verdict = h.unreachable(q)
	case h.isMember(found.Hello) && (q.Name == "" || q.Name == found.Hello.Name):
		// Its join request changes nothing, and is answered like a repeated one.
		h.config.Membership(func(m *Membership) { x.request = m.joinRequestOf(found.Hello) })
		h.reconfigure(x, nil)
	default:
		verdict = members.Refuse(api.CodeBadRequest, "the node at %s is not waiting to be added. A "+
			"waiting node is started with --join and without --cluster; a node with both joins by itself",
			q.Peer)
	}
	if verdict != nil {
		x.end(verdict.Reply())
	}
}

// isMember reports whether the directory of a peer belongs to a member.
func (h *Host) isMember(peer wire.Hello) bool {
	current := h.replica.Status().Members
	holder, _ := members.RosterOf(current).Holder(peer.Node)
	return holder.Incarnation == peer.Incarnation && members.IsMember(current, peer.Node)
}

// admission turns a request to add a waiting node into the join request of that node.
func (m *Membership) admission(add api.AdminRequest, h wire.Hello) (
	api.AdminRequest, *members.Refusal,
) {
	if add.Name != "" && add.Name != h.Name {
		return add, members.Refuse(api.CodeBadRequest, "the node at %s is not named %s: its name is %s",
			add.Peer, words.Quote(add.Name), words.Quote(h.Name))
	}
	if add.Node != 0 && h.Node != 0 && add.Node != h.Node {
		return add, members.Refuse(api.CodeBadRequest, "the node at %s has the ID %d, not %d: add it "+
			"under that ID, or start it with another one", add.Peer, h.Node, add.Node)
	}
	if verdict := m.checkJoiner(h); verdict.Code != wire.HelloOK {
		return add, members.Refuse(api.CodeBadRequest, "%s", verdict.Detail)
	}
	h.Node = max(h.Node, add.Node) // one of them is 0, or they are equal
	return m.joinRequestOf(h), nil
}

// onDialed sends a waiting node's join request to a member that has dialed it.
func (m *Membership) onDialed(h wire.Hello) {
	j, self := m.joining, m.self.Identity.Node
	if j == nil || !j.waits || h.Cluster == "" || self != 0 && h.To != self {
		return
	}
	if h.Peer == "" || !members.Valid(h.Incarnation, h.Peer) {
		return
	}
	j.addresses = []string{h.Peer}
	if !j.asking {
		m.ask(0)
	}
}

// awaitDial ends a waiting node's join request that has failed. The node waits for the next dial,
// unless another directory has its ID or name: it then keeps asking, to notice when that changes.
func (m *Membership) awaitDial() {
	j := m.joining
	j.asking = false
	if len(j.told) > maxAddresses {
		clear(j.told)
	}
	if m.LeftOut() {
		m.ask(joinPauseMs)
	}
}

// waitingAdvice returns the reason in the status of a waiting node.
func (m *Membership) waitingAdvice() string {
	who := words.Shell(m.config.Hello.Name)
	if id := m.self.Identity.Node; id != 0 {
		who = strconv.FormatUint(id, 10)
	}
	return fmt.Sprintf("this node is waiting to be added to a cluster: run `drystone member add %s "+
		"%s` at a member, or call AddMember there", who, words.Shell(m.config.Hello.Peer))
}

// expectedAt returns the address at which a node may be waiting for a vacant ID, or "". Unless an
// operator has given one, it is the address of the directory that is being replaced.
func (m *Membership) expectedAt(vacancy members.Entry) string {
	former, _ := m.self.InForce.Roster.Holder(vacancy.Node)
	return cmp.Or(vacancy.Peer, former.Peer, m.config.Cluster[vacancy.Node], m.founderAddress(former))
}
