package host

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

// An operator may ask any node. That node relays the request to the leader, and again to the next
// one when the leader changes, and answers once. The leader executes it (execution.go).

// admin is what a node does for operators.
type admin struct {
	relays     []*relay
	executions []*execution
	changing   *members.Change // the change of the members that is under way
	asked      uint64          // counts the questions to leaders
}

// adminCall is a request of an operator, or of a node.
type adminCall struct {
	request  api.AdminRequest
	until    uint64               // when it must be answered, in ms
	answer   func(api.AdminReply) // called once
	answered bool
}

func (c *adminCall) end(r api.AdminReply) {
	if !c.answered {
		c.answered = true
		c.answer(r)
	}
}

// relay is a request at the node that was asked.
type relay struct {
	adminCall
	id    uint64          // of the question that is not answered; 0: there is none
	asked raft.NodeID     // the node that was asked last: the leader, or this one
	term  raft.Term       // in which it was asked
	begun raft.Term       // of the first leader that may have begun; 0: none has
	pause uint64          // nobody is asked before, in ms
	reply *api.AdminReply // the leader's: given once this node has applied the entry that it names

	identifyAt uint64 // if not 0, the index at which to look up request.Incarnation; see identify
}

// relayPauseMs is how long a relay waits after it has asked a node that did not lead.
const relayPauseMs = 10

// Administering says whether a request of an operator is under way at this node.
func (h *Host) Administering() bool { return len(h.admin.relays)+len(h.admin.executions) > 0 }

// Administer takes an operator's request. answer is called once, after timeoutMs at the latest.
func (h *Host) Administer(q api.AdminRequest, timeoutMs uint64, answer func(api.AdminReply)) {
	if q.Op == api.AdminAdd { // the leader need not read what it would refuse: it may be large
		if _, verdict := members.PlanFor(q, 0); verdict != nil {
			answer(verdict.Reply())
			return
		}
	}
	x := &relay{adminCall: adminCall{request: q, until: h.now + timeoutMs, answer: answer}}
	if h.admin.relays = append(h.admin.relays, x); q.Op == api.AdminReplace && q.Incarnation == "" {
		h.identify(x)
	}
}

// identify names the directory that a replacement means: the one that has the node ID now. The
// request may be executed late or twice, and by then another directory may have joined.
//
// If this node knows no such directory, it may lag. The request then waits until the node has
// applied a read index, and times out if that read fails.
func (h *Host) identify(x *relay) {
	if held, known := h.applied.Roster.Holder(x.request.Node); known {
		x.request.Incarnation = held.Incarnation
		return
	}
	x.identifyAt = never
	read := Read{Options: api.ReadOptions{Kind: api.SettingsQuery}, Until: x.until}
	h.readOwn(read, func(r api.ReadResult) {
		if r.Code == "" {
			x.identifyAt = r.Index
		}
	})
}

// replaceNothing answers the replacement of a node ID that has neither a directory nor a member. It
// changes nothing, so it is not sent: a leader of an older release would remove a later joiner.
func (h *Host) replaceNothing(node uint64, s *raft.Status) api.AdminReply {
	if !h.applied.Roster.Vacant(node) {
		return members.Refuse(api.CodeNoSuchMember, "node %d is not a member", node).Reply()
	}
	return h.describe(s, h.applied.Members, s.Applied)
}

// lost says that the connection to a peer broke: an answer may have been lost with it.
func (a *admin) lost(peer raft.NodeID) {
	for _, x := range a.relays {
		if x.id != 0 && x.asked == peer {
			x.giveUp()
		}
	}
}

// giveUp stops waiting for a leader, which may have begun.
func (x *relay) giveUp() { x.id, x.begun = 0, cmp.Or(x.begun, x.term) }

// advanceAdmin goes on with everything that operators have asked for.
func (h *Host) advanceAdmin() {
	if !h.Administering() {
		return
	}
	a := &h.admin
	for _, x := range a.relays {
		h.advanceRelay(x)
	}
	a.relays = slices.DeleteFunc(a.relays, func(x *relay) bool { return x.answered })
	for i := 0; i < len(a.executions); i++ { // the end of one may begin another
		if x := a.executions[i]; !x.answered {
			x.next()
		}
	}
	a.executions = slices.DeleteFunc(a.executions, func(x *execution) bool { return x.answered })
}

func (h *Host) connected(peer raft.NodeID) (yes bool) {
	h.config.Membership(func(m *Membership) { yes = m.contact(uint64(peer)).connected })
	return yes
}

func (h *Host) advanceRelay(x *relay) {
	s := h.replica.Status()
	here := x.id != 0 && x.asked == s.ID
	if x.id != 0 && !here && (s.Leader != x.asked || !h.connected(x.asked)) {
		x.giveUp()
	}
	if x.identifyAt != 0 && uint64(s.Applied) >= x.identifyAt {
		held, known := h.applied.Roster.Holder(x.request.Node)
		x.request.Incarnation, x.identifyAt = held.Incarnation, 0
		if !known && !members.IsMember(h.applied.Members, x.request.Node) {
			x.reply = new(h.replaceNothing(x.request.Node, &s))
		}
	}
	switch {
	case x.reply != nil:
		// Then this node shows what it reports. It does not hear of its own removal.
		if uint64(s.Applied) >= x.reply.Index || h.now >= x.until || h.removed != "" {
			x.end(*x.reply)
		}
	case h.removed != "":
		x.end(h.replyOfRemoved(x, &s))
	case here: // the execution ends in time
	case h.now >= x.until:
		x.end(x.noAnswer(api.CodeNoLeader, "timed out waiting for the leader"))
	case h.now < x.pause || x.id != 0 || x.identifyAt != 0:
	case x.request.Stale:
		h.ask(x, &s, s.ID, x.request)
	case s.Leader == s.ID || s.Leader != 0 && h.connected(s.Leader):
		if q, verdict := members.Onward(x.request, x.begun, &s); verdict != nil {
			x.end(verdict.Reply())
		} else {
			h.ask(x, &s, s.Leader, q)
		}
	}
}

// ask has a node execute a request. The ID of such a question is never used again, over all boots
// of this node: a leader may still answer what an earlier boot has asked.
func (h *Host) ask(x *relay, s *raft.Status, node raft.NodeID, q api.AdminRequest) {
	h.admin.asked++
	x.id, x.asked, x.term = h.config.Boot<<32|h.admin.asked, node, s.Hard.CurrentTerm
	if q.TimeoutMs = x.until - h.now; node == s.ID {
		h.execute(q, q.TimeoutMs, func(r api.AdminReply) { h.takeReply(x, r) })
	} else {
		h.sendPeer(node, api.AdminAsk{ID: x.id, Body: encode(q)})
	}
}

// encode writes down what nodes say to each other for operators, which always can be.
func encode(plain any) []byte {
	body, err := json.Marshal(plain)
	if err != nil {
		panic("host: " + err.Error())
	}
	return body
}

func (h *Host) sendPeer(to raft.NodeID, m api.PeerMessage) {
	h.out.Forward = append(h.out.Forward, replica.Outgoing{To: to, Body: m})
}

// takeReply takes a node's answer. If that node does not lead, the next leader is asked.
func (h *Host) takeReply(x *relay, r api.AdminReply) {
	x.id, x.pause = 0, h.now+relayPauseMs
	withoutID := x.request.Op == api.AdminAdd && x.request.Node == 0
	if withoutID && r.Code == api.CodeBadCommand && !h.knowsNames(x.asked) {
		r = members.TooEarly(h.replica.Version()).Reply()
	}
	switch {
	case x.request.Stale, x.request.Op == api.AdminRead && r.Code != api.CodeNoLeader:
		x.end(r)
	case r.Code != api.CodeNoLeader:
		x.reply = &r
	case r.Outcome == api.Unknown:
		x.begun = cmp.Or(x.begun, x.term)
	}
}

// noAnswer is the reply to a request that no leader has answered.
func (x *relay) noAnswer(code api.Code, detail string) api.AdminReply {
	if !x.request.Stale && (x.begun != 0 || x.id != 0) {
		return api.AdminReply{
			Code: api.CodeOutcomeUnknown, Outcome: api.Unknown,
			Detail: detail + ", and the change may have started: check the member list before you retry",
		}
	}
	return members.Refuse(code, "%s", detail).Reply()
}

// replyOfRemoved is the reply of a removed node, which can still tell of its own removal.
func (h *Host) replyOfRemoved(x *relay, s *raft.Status) api.AdminReply {
	q := &x.request
	if q.Op != api.AdminRemove && q.Op != api.AdminReplace || raft.NodeID(q.Node) != s.ID {
		return x.noAnswer(api.CodeQuarantined, h.removed)
	}
	// If only a peer has told it, this node knows no index. It may not even have applied its
	// admission.
	var shownAt raft.Index
	h.config.Membership(func(m *Membership) {
		if h.applied.Dismissed(q.Node, m.self.Identity.Incarnation) {
			shownAt = s.Commit
		}
	})
	out := h.describe(s, s.Members, shownAt)
	out.Members = slices.DeleteFunc(out.Members, func(m api.MemberStatus) bool {
		return m.ID == q.Node
	})
	return out
}

// abandonAdmin answers all operators, because the node stops.
func (h *Host) abandonAdmin() {
	s := h.replica.Status()
	for _, x := range h.admin.relays {
		switch {
		case x.reply != nil:
			x.end(*x.reply)
		case h.removed != "":
			x.end(h.replyOfRemoved(x, &s))
		default:
			x.end(x.noAnswer(api.CodeDraining, "the node is stopping"))
		}
	}
}

// receiveAdmin takes another node's request, or its reply to one. It is false for other messages.
func (h *Host) receiveAdmin(from raft.NodeID, m api.PeerMessage) bool {
	switch m := m.(type) {
	case api.AdminAsk:
		var q api.AdminRequest
		if json.Unmarshal(m.Body, &q) != nil {
			return true // of a later version: the node that sent it says that nobody has answered
		}
		h.execute(q, min(q.TimeoutMs, 60_000), func(r api.AdminReply) {
			h.beside(func() func() {
				body := encode(r)
				return func() { h.sendPeer(from, api.AdminAnswer{ID: m.ID, Body: body}) }
			})
		})
	case api.AdminAnswer:
		awaits := func(x *relay) bool { return x.id == m.ID }
		if m.ID != h.comparison.id && !slices.ContainsFunc(h.admin.relays, awaits) {
			return true
		}
		h.beside(func() func() {
			var r api.AdminReply
			err := json.Unmarshal(m.Body, &r)
			return func() {
				if err == nil {
					h.takeHash(from, m.ID, &r)
				}
				for _, x := range h.admin.relays {
					if err == nil && x.id == m.ID {
						h.takeReply(x, r)
					}
				}
			}
		})
	default:
		return false
	}
	return true
}

// beside has f called outside the loop, and then what f returns inside.
func (h *Host) beside(f func() (then func())) { h.out.Background = append(h.out.Background, f) }

// describe is a configuration as of an index, with what this node knows of its members.
func (h *Host) describe(s *raft.Status, of raft.Members, index raft.Index) (out api.AdminReply) {
	h.config.Membership(func(m *Membership) { out = m.describe(h.now, s, of, index) })
	return out
}
