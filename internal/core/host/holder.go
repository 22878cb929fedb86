package host

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/raft"
)

// A replacement means the incarnation that holds the ID when the request arrives. The request may
// be executed late or twice, and by then another incarnation may have joined. So it names the
// holder.
//
// The node that receives the request may have missed a replacement, so it first gets the leader's
// list of members. If the holder there is not the one that it knew, that holder may also have
// joined while the request waited. The request then means it only if the leader has known it for
// longer than that wait, and does not hear from it. A node that knew no holder has no such
// comparison, so its request spares only a holder that responds, and is newer than the wait. A
// silent one may be a lost member: after a restart, the leader has known every holder for only a
// moment.

// holderSearch is the search for the holder that a replacement means.
type holderSearch struct {
	arrivedAt uint64 // ms
	known     string // the holder that this node knew at that time, or ""

	index  uint64 // of the leader's list; never until that has come
	isLost bool   // the holder in that list is silent, and older than the request
	isNew  bool   // that holder responds, and is newer than the request
}

// pinHolder begins the search. The request times out if there is no list.
func (r *adminRelay) pinHolder(h *Host, timeoutMs uint64) {
	node := r.request.Node
	held, _ := h.applied.Roster.Holder(node)
	p := &holderSearch{arrivedAt: h.now, known: held.Incarnation, index: never}
	r.pin = p
	h.Administer(api.AdminRequest{Op: api.AdminList}, timeoutMs, func(list api.AdminReply) {
		if list.Code != "" {
			return
		}
		responds := func(m api.MemberStatus) bool { return m.ID == node && m.Responding }
		p.index = list.Index
		heldMs, hasAge := list.HeldMs[node] // a leader of an older release sends none
		isResponding := slices.ContainsFunc(list.Members, responds)
		p.isLost = heldMs > h.now-p.arrivedAt && !isResponding
		p.isNew = hasAge && heldMs < h.now-p.arrivedAt && isResponding
	})
}

// finishPinning looks up the holder once the node is up to date. If the ID has none, the
// request changes nothing, and is not sent: a leader of an older release would remove a later
// joiner.
func (r *adminRelay) finishPinning(h *Host, s *raft.Status) {
	node, p := r.request.Node, r.pin
	held, hasHolder := h.applied.Roster.Holder(node)
	isMember := members.IsMember(h.applied.Members, node)
	r.request.Incarnation = held.Incarnation
	r.pin = nil
	switch {
	case isMember && p.known != "" && p.known != held.Incarnation && !p.isLost,
		isMember && p.known == "" && p.isNew:
		r.reply = new(members.RefuseNewHolder(node).Reply())
	case hasHolder || isMember:
		return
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

// heldMs returns api.AdminReply.HeldMs for a leader's list of members.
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

// addIncarnations adds each member's incarnation to a reply that this node has applied. With that,
// a client can name the holder that it wants replaced.
func (h *Host) addIncarnations(reply *api.AdminReply) {
	for i := range reply.Members {
		held, _ := h.applied.Roster.Holder(reply.Members[i].ID)
		reply.Members[i].Incarnation = held.Incarnation
	}
}
