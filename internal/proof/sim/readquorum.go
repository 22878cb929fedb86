package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

// readQuorum is the property that a leader grants a read exactly when a quorum of the voters has
// confirmed its leadership (thesis §6.4). It is checked directly, because a wrong quorum causes a
// stale read only in the rare case that there is a second leader at that moment.
//
// Reads that a round of heartbeats confirms are checked only on the native engine, because etcd's
// heartbeats do not carry the ID of a read. Reads that the leader answers without a round are
// checked on both engines.
const readQuorum = "Read Quorum"

var markAskConfirmed = newMark("read without round") // requester and leader form a quorum

// pendingReads are the reads that a leader has accepted in a term and not granted, oldest first.
type pendingReads struct {
	term  raft.Term
	reads []pendingRead
}

type pendingRead struct {
	id        uint64
	confirmed []raft.NodeID // the leader, and the nodes that have echoed this read or a later one
	due       bool          // the confirming nodes have been a quorum: the leader must grant it
}

func (p *pendingReads) index(id uint64) int {
	return slices.IndexFunc(p.reads, func(r pendingRead) bool { return r.id == id })
}

// addPendingRead records a read that the engine has accepted.
func (h *server) addPendingRead(id uint64) {
	if h.world.Options.Engine.OrNative().Name != replica.Native.Name {
		return
	}
	p := &h.pendingReads
	p.term = h.core.Status().Hard.CurrentTerm
	p.reads = append(p.reads, pendingRead{id: id, confirmed: []raft.NodeID{h.id}})
}

// confirmReads inspects a message that the engine is about to get. If it is a heartbeat reply that
// echoes the ID of a pending read, its sender has confirmed that read and all earlier ones.
func (h *server) confirmReads(m *raft.Message) {
	p := &h.pendingReads
	reply, _ := m.Body.(raft.HeartbeatReply)
	last := p.index(reply.Read)
	if last < 0 || m.Term != p.term {
		return
	}
	s := h.core.Status()
	if s.Role != raft.Leader || !slices.Contains(s.Members.All(), m.From) {
		return
	}
	for i := range p.reads[:last+1] {
		r := &p.reads[i]
		r.confirmed = append(r.confirmed, m.From)
		r.due = r.due || r.hasQuorum(s.Members)
	}
}

func (r *pendingRead) hasQuorum(m raft.Members) bool {
	return m.Quorum(func(id raft.NodeID) bool { return slices.Contains(r.confirmed, id) })
}

// checkGrants checks the reads that a raft.Ready grants: each must have a quorum, and no read that
// is due may be missing.
func (h *server) checkGrants(grants []raft.ReadGrant) {
	p := &h.pendingReads
	if len(p.reads) == 0 {
		return
	}
	s := h.core.Status()
	for _, g := range grants {
		at := p.index(g.ID)
		if r := p.reads[at]; !r.due && !r.hasQuorum(s.Members) {
			h.fail(readQuorum, "grants a read that only %v have confirmed; the members are %v",
				r.confirmed, s.Members)
		}
		p.reads = slices.Delete(p.reads, at, at+1)
	}
	for _, r := range p.reads {
		if r.due {
			h.fail(readQuorum, "does not grant a read that %v have confirmed; the members are %v",
				r.confirmed, s.Members)
		}
	}
	if s.Role != raft.Leader {
		p.reads = nil
	}
}

// recordLedMembers records the new configuration if a leader has just left joint consensus.
// checkReadAnswer otherwise sees only the configurations before and after the loop turn. It would
// miss this one if a later message of the same turn deposes the leader, and rolls the configuration
// back.
func (h *server) recordLedMembers(m *raft.Message) {
	if _, isReply := m.Body.(raft.AppendReply); !isReply || !h.seen.status.Members.Joint() {
		return
	}
	if s := h.core.Status(); s.Role == raft.Leader && !s.Members.Joint() {
		h.ledMembers = &s.Members
	}
}

// checkReadAnswer checks an answer to a ReadIndex request that a node sends. A leader may answer
// without a round of heartbeats only if it forms a quorum together with the requester. The members
// may have changed during the loop turn, so any configuration of that turn counts.
func (h *server) checkReadAnswer(m replica.Outgoing) {
	if answer, _ := m.Body.(api.ReadAnswer); !answer.OK || h.hasGranted {
		return
	}
	h.world.reach(markAskConfirmed)
	if h.world.story != nil {
		return // let a scenario continue until it shows the stale read
	}
	read := pendingRead{confirmed: []raft.NodeID{h.id, m.To}}
	if h.ledMembers != nil && read.hasQuorum(*h.ledMembers) {
		return
	}
	now := h.core.Status().Members
	if !read.hasQuorum(h.seen.status.Members) && !read.hasQuorum(now) {
		h.fail(readQuorum, "answers n%d without a round; the members are %v", m.To, now)
	}
}

func (e watched) Ready() (raft.Ready, bool) {
	ready, more := e.Engine.Ready()
	e.node.checkGrants(ready.Reads)
	e.node.hasGranted = len(ready.Reads) > 0
	return ready, more
}
