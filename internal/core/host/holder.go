package host

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// The holder of a node ID is the newest incarnation under that ID. A request to replace a member is
// meant for the holder at the time when the request arrives. The request may be executed late or
// twice, and by then another incarnation may have joined. So the node that receives the request
// writes the holder into it (it pins the holder).
//
// That node may have missed a replacement, so it first gets the leader's list of members. The
// holder in that list may also have joined while the request waited, and must then be spared:
//
// If the node knew a different holder, the request goes ahead only if the leader has known the
// listed holder for longer than the request has waited, and gets no replies from it.
//
// If the node knew no holder, it has nothing to compare. The request then spares the listed holder
// only if it responds, and the leader has known it for less than that wait. A silent holder may be
// a lost member, however new it seems: after a restart, the leader has known every holder for only
// a moment.
//
// A request may also be sent again after the replacement has joined, as when a script runs twice.
// So a holder that has replaced another one is dismissed only if it is lost: if an empty directory
// runs under its ID, or after replacementSilenceMs without contact. The request waits for that, and
// is refused as soon as the leader receives a message from the holder. Only a request that names
// the incarnation, and lacks api.AdminRequest.IfLost, skips this check.

const (
	// replacementSilenceMs outlasts the restart of a process, and leaves a request with the default
	// timeout of 10 s the time to commit.
	replacementSilenceMs = 7000
	// relistMs is the interval at which a request that waits for a silent holder lists the members.
	relistMs = 200
)

// holderSearch tracks the search for the incarnation that a request to replace a member is meant
// for: the one that held the node ID when the request arrived.
type holderSearch struct {
	arrivedAt uint64 // ms
	known     string // the incarnation that this node knew for the ID at arrivedAt, or ""

	// index is the log index of the leader's list of members, or the constant never until that list
	// arrives.
	index  uint64
	isLost bool // the listed incarnation is silent; the leader knew it before arrivedAt
	isNew  bool // the listed incarnation responds; the leader has known it only since arrivedAt

	isAlive bool    // the leader has received a message from it since arrivedAt
	quietMs *uint64 // the age of its last message at the leader; nil if they are not connected

	isWaiting bool   // the request waits, because the holder is a silent replacement
	relistAt  uint64 // when to list the members again, in ms; 0 while a list is under way
}

// pinHolder begins to find out which incarnation a request to replace a member is meant for, by
// asking the leader for its list of members. If no list arrives, the request times out.
func (r *adminRelay) pinHolder(h *Host, timeoutMs uint64) {
	held, _ := h.applied.Roster.Holder(r.request.Node)
	r.pin = &holderSearch{arrivedAt: h.now, known: held.Incarnation, index: never}
	r.listHolders(h, timeoutMs)
}

// listHolders asks the leader for its list of members, and records what that shows of the holder.
func (r *adminRelay) listHolders(h *Host, timeoutMs uint64) {
	node, p, askedAt := r.request.Node, r.pin, h.now
	p.relistAt = 0
	h.Administer(api.AdminRequest{Op: api.AdminList}, timeoutMs, func(list api.AdminReply) {
		if list.Code != "" {
			return
		}
		responds := func(m api.MemberStatus) bool { return m.ID == node && m.Responding }
		p.index = list.Index
		heldMs, hasAge := list.HeldMs[node] // it is missing until the leader has applied the admission
		isResponding := slices.ContainsFunc(list.Members, responds)
		p.isLost = heldMs > h.now-p.arrivedAt && !isResponding
		p.isNew = hasAge && heldMs < h.now-p.arrivedAt && isResponding
		p.quietMs = nil
		for _, m := range list.Members {
			if m.ID == node {
				p.quietMs = m.ContactMs
			}
		}
		p.isAlive = list.Leader == node || p.quietMs != nil && *p.quietMs < askedAt-p.arrivedAt
	})
}

// isHolderLost reports whether the data directory of a replacement counts as lost. The leader does
// not report since when a member is disconnected, so this node goes by its own connection.
func (p *holderSearch) isHolderLost(h *Host, held members.Entry) bool {
	if p.quietMs != nil {
		return *p.quietMs >= replacementSilenceMs
	}
	id, silentSince := raft.NodeID(held.Node), p.arrivedAt
	c := h.config.Membership.Contact(id)
	if admittedAt, isKnown := h.holderSince[held.Incarnation]; isKnown && !c.Connected {
		silentSince = min(silentSince, max(admittedAt, h.lostAt[id]))
	}
	return c.IsWiped || h.now-silentSince >= replacementSilenceMs
}

// finishPinning writes the incarnation that holds the node ID into a request to replace that
// member, once this node is up to date. If no incarnation holds the ID, the request would change
// nothing, so it is answered here.
func (r *adminRelay) finishPinning(h *Host, s *raft.Status) {
	node, p := r.request.Node, r.pin
	held, hasHolder := h.applied.Roster.Holder(node)
	isMember := members.IsMember(h.applied.Members, node)
	r.pin = nil
	if r.request.Incarnation != "" && r.request.Incarnation != held.Incarnation {
		return // the named incarnation has been replaced, which the leader confirms
	}
	isReplacement := isMember && held.Generation > 0
	switch {
	case isMember && p.known != "" && p.known != held.Incarnation && !p.isLost,
		isMember && p.known == "" && p.isNew:
		r.reply = new(members.RefuseNewHolder(node).Reply())
	case isReplacement && p.isAlive:
		r.reply = new(members.RefuseRunningReplacement(node).Reply())
	case isReplacement && !p.isHolderLost(h, held):
		p.index = never
		p.relistAt = h.now + relistMs
		p.isWaiting = true
		r.pin = p
	case hasHolder || isMember:
		r.request.Incarnation = held.Incarnation
	case h.applied.Roster.Vacant(node):
		r.reply = new(h.describe(s, h.applied.Members, s.Applied))
	default:
		r.reply = new(members.Refuse(api.CodeNoSuchMember, "node %d is not a member", node).Reply())
	}
}

// noteHolders records when this node has applied the admission of each member.
func (h *Host) noteHolders() {
	since := map[string]uint64{}
	for _, id := range h.applied.All() {
		held, _ := h.applied.Roster.Holder(uint64(id))
		at, isKnown := h.holderSince[held.Incarnation]
		if !isKnown {
			at = h.now
		}
		since[held.Incarnation] = at
	}
	h.holderSince = since
}

// heldMs returns, for each member, how long ago this node applied its admission. The result is
// api.AdminReply.HeldMs in a leader's list of members.
func (h *Host) heldMs(m raft.Members) map[uint64]uint64 {
	ages, roster := map[uint64]uint64{}, members.RosterOf(m)
	for _, id := range m.All() {
		held, _ := roster.Holder(uint64(id))
		if at, isApplied := h.holderSince[held.Incarnation]; isApplied {
			ages[uint64(id)] = h.now - at
		}
	}
	return ages
}

// addIncarnations adds each member's incarnation to a reply, from the roster that this node has
// applied. With the incarnation, a client can name the holder that it wants replaced.
func (h *Host) addIncarnations(reply *api.AdminReply) {
	for i := range reply.Members {
		held, _ := h.applied.Roster.Holder(reply.Members[i].ID)
		reply.Members[i].Incarnation = held.Incarnation
		reply.Members[i].Replacement = held.Generation > 0
	}
}
