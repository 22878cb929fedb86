package sim

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// echo is what comes late of a boot that is over: the first that it said to its peers about
// requests, and what they answered to its questions. It comes to who it was meant for, once the
// next boot is under way, the answers just when that one asks.
type echo struct {
	said, answers []packet // of this boot
	late          []packet // answers to the boot before
}

const (
	echoSaid    = 12
	echoAnswers = 48
	echoWithin  = 5 * second
)

// remember keeps what the host says to a peer about requests, if it may come again in its next
// boot, or in the peer's.
func (h *server) remember(p packet, m api.PeerMessage) {
	w, x := h.world, &h.echo
	if m == nil || w.healing || !w.plan.echo {
		return
	}
	if _, isCall := m.(api.Call); isCall {
		late := p.copy() // by then the members may have changed
		w.disturb(w.random.spread(echoWithin), func() { w.repeat(late, w.plan.delayMin) })
	}
	switch m.(type) {
	case api.ClockAsk, api.ClockAnswer: // they would displace the messages about requests
		return
	case api.ReadAnswer, api.CallReply:
		if to := &p.conn.to.echo; len(to.answers) < echoAnswers {
			to.answers = append(to.answers, p.copy())
		}
		return
	case api.ReadAsk, api.Call:
		if len(x.late) > 0 {
			w.reach(markEcho)
			w.repeat(x.late[0], w.plan.delayMin)
			x.late = x.late[1:]
		}
	}
	if len(x.said) < echoSaid {
		x.said = append(x.said, p.copy())
	}
}

// echoes lets come what the boot before left, now that the next one begins.
func (h *server) echoes() {
	w, x := h.world, &h.echo
	for _, p := range x.said {
		if !w.healing && p.conn.speaker == h.record {
			w.reach(markEcho)
			w.repeat(p, w.random.between(0, echoWithin))
		}
	}
	*x = echo{late: x.answers}
}

// vaguer may make a refusal hint at less than its sender knows, as one of an older version would
// that has no hints but its log's length. A leader that goes by it sends what the follower holds
// already, in front of whatever else that has.
func (h *server) vaguer(m *raft.Message) *raft.Message {
	w := h.world
	a, ok := m.Body.(raft.AppendReply)
	log := &h.record.handed
	if !ok || a.Success || w.healing || a.HintIndex <= log.base || !w.random.chance(w.plan.vague) {
		return m
	}
	lower := a.HintIndex - 1 - raft.Index(w.random.below(int(min(a.HintIndex-log.base, 8))))
	term, ok := log.term(lower)
	if !ok {
		return m
	}
	w.reach(markVague)
	a.HintIndex, a.HintTerm = lower, term
	vague := *m
	vague.Body = a
	return &vague
}
