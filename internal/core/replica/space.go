package replica

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// Full disks. Nodes tell the leader how much room their logs have, and hear how much a majority
// has. Where there is little, requests are refused before the log. The log has a reserve for
// elections, changes of members, reads, and what frees space.

// space is what a node knows of it.
type space struct {
	own     api.Space // of this node's disk
	cluster api.Space // of a majority's, as the leader says
}

// SetSpace says how much room this node's disk has for the log.
func (r *Replica) SetSpace(s api.Space) {
	if r.space.own == s {
		return
	}
	r.space.own, r.touched = s, true
	r.reads.refreshAt = 0 // the leader is told at once
	r.refusePending()
}

// learnSpace takes what is known of a majority's disks.
func (r *Replica) learnSpace(s api.Space) {
	more := s > r.space.cluster
	r.space.cluster = s
	if more {
		r.refusePending()
		r.sendBack()
	}
}

// fits says whether a request may be taken where there is so much room.
func (r *Replica) fits(q *api.Request, s api.Space) bool {
	if s < api.SpaceLow {
		return s == api.SpaceEnough || len(q.Command) <= s.Largest()
	}
	// Frees gets a copy. Passing q itself would move every request of Submit to the heap.
	return s == api.SpaceLow && r.config.Frees != nil && r.config.Frees(new(*q))
}

// refusePending refuses what was never sent and has no room any more.
func (r *Replica) refusePending() {
	s := max(r.space.own, r.space.cluster)
	r.refuseUnsent(api.CodeNoSpace, func(request *api.Request, w *waiter) bool {
		return !w.internal && !r.fits(request, s)
	})
}

// allFit says whether a leader may take a batch where there is so much room. One that was given up
// needs next to none, and has to come through: its callers wait for that.
func (r *Replica) allFit(b *api.Batch, s api.Space) bool {
	return !slices.ContainsFunc(b.Requests, func(q api.Request) bool {
		return !givenUp(&q) && q.Kind != api.SettingsCommand && !r.fits(&q, s)
	})
}

// sendBack gives up what a leader had taken and not proposed, when there is no room for it any
// more. What others sent they are told of; what is its own is taken again, as little as it became.
func (r *Replica) sendBack() {
	l := r.lead
	if l == nil {
		return
	}
	l.queue = slices.DeleteFunc(l.queue, func(h held) bool {
		if b := mustDecodeBatch(h.encoded); r.allFit(&b, r.space.cluster) {
			return false
		}
		l.queueBytes -= len(h.encoded)
		if h.node != uint64(r.config.ID) {
			r.refuse(h.batchID, api.CodeNoSpace)
		} else if h.boot == r.config.Boot {
			r.origin.sentCount = 0
		}
		return true
	})
}

// spare gives up a batch that was sent if there is no room for it. A copy of what it was may still
// come out first, so its callers are answered when either does.
func (r *Replica) spare(b *outBatch) {
	if was := mustDecodeBatch(b.encoded); !r.allFit(&was, r.space.cluster) {
		b.giveUp(api.CodeNoSpace)
	}
}

// giveUp makes a batch that was sent do nothing, for a reason that its callers are told.
func (b *outBatch) giveUp(why api.Code) {
	if b.giveUpReason != "" {
		return
	}
	was := mustDecodeBatch(b.encoded)
	for i := range was.Requests {
		if q := &was.Requests[i]; q.Kind != api.SettingsCommand {
			owner := api.Identity{Scope: q.Identity.Scope} // may still ask for the outcome
			*q = api.Request{Identity: owner, Kind: api.KeepSession, Serial: q.Serial}
		}
	}
	b.encoded, b.giveUpReason = api.EncodeBatch(nil, was), why
}

// givenUp says whether a request is what giveUp leaves: without a session, it is a bad command.
func givenUp(q *api.Request) bool {
	return q.Kind == api.KeepSession && len(q.Command) == 0
}

// onNoSpace: the leader did not take a batch for want of room. From now on callers are refused at
// once, and those of this batch and of the later ones as soon as it is sure.
func (r *Replica) onNoSpace(number uint64) {
	o := &r.origin
	first := int(number - o.inFlight[0].number)
	if o.inFlight[first].giveUpReason != "" {
		return // an earlier copy was refused
	}
	b := mustDecodeBatch(o.inFlight[first].encoded)
	// A large request may be all that has no room: the small ones go on. But the batch must not fit,
	// or it would be resent and refused without a pause.
	s := r.space.cluster
	for s < api.SpaceNone && r.allFit(&b, s) {
		s++
	}
	r.learnSpace(s)
	for i := first; i < len(o.inFlight); i++ {
		r.spare(&o.inFlight[i])
	}
	o.sentCount = min(o.sentCount, first)
}

// sparing limits a full node, which drops most entries, to one message with data in RetryMs. It
// also leaves out the AppendEntries without data in between: the node would refuse them because of
// the gap, and each refusal would cause another probe at once.
func (r *Replica) sparing(send []raft.Message) []raft.Message {
	if r.lead == nil {
		return send
	}
	return slices.DeleteFunc(send, func(m raft.Message) bool {
		p := r.lead.peers[m.To]
		a, isAppend := m.Body.(raft.AppendEntries)
		if p.space != api.SpaceNone || !isAppend {
			return false
		}
		if r.now < p.sparedUntil {
			return true
		}
		if slices.ContainsFunc(a.Entries, func(e raft.Entry) bool { return len(e.Data) > 0 }) {
			p.sparedUntil = r.now + r.config.RetryMs
			r.lead.peers[m.To] = p
		}
		return false
	})
}

// IsFullUnreported reports whether this node's disk is full while it withholds its reports, as
// during a replay. The leader then cannot spare it.
func (r *Replica) IsFullUnreported() bool {
	if r.space.own != api.SpaceNone {
		return false
	}
	r.observe()
	return r.withholdsReports()
}

func (r *Replica) spaceOf(id raft.NodeID) api.Space {
	if id == r.config.ID {
		return r.space.own
	}
	return r.lead.peers[id].space
}

// weighSpace finds out, on a leader, how much room a majority has.
func (r *Replica) weighSpace(m raft.Members) {
	s := api.SpaceEnough
	for s < api.SpaceNone && !m.Quorum(func(id raft.NodeID) bool { return r.spaceOf(id) <= s }) {
		s++
	}
	r.learnSpace(s)
}

// PeerSpace returns how much space a member has reported to this leader.
func (r *Replica) PeerSpace(id raft.NodeID) api.Space {
	r.observe()
	if r.lead == nil {
		return api.SpaceEnough
	}
	return r.spaceOf(id)
}
