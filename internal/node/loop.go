package node

import (
	"time"

	"github.com/drystone-store/drystone/internal/host"
	"github.com/drystone-store/drystone/internal/replica"
	"github.com/drystone-store/drystone/internal/wire"
	"github.com/drystone-store/drystone/raft"
)

// observeEvery bounds how old the status may be, in ms.
const observeEvery = 5

// loop hands what has gathered to the host, which no other goroutine uses, and carries out its
// decisions. It never waits for disks, peers or the machine, so heartbeats leave in time.
func (n *member) loop() {
	ticker := time.NewTicker(n.config.tick())
	defer ticker.Stop()
	var events host.Events
	out := make(outbox)
	drained, observedAt := false, uint64(0)
	for {
		ticked := false
		select {
		case <-n.ctx.Done():
			n.abandon()
			return
		case <-ticker.C:
			ticked = true
		case <-n.inbox.wake:
		}
		events = n.inbox.take(events, false)
		if events.Ticked = ticked; ticked {
			events.Calendar = uint64(max(0, time.Now().UnixMilli()))
		}
		now := n.now()
		n.host.Handle(now, &events)
		handedOver := !drained && n.host.HandOver(now)
		for fx, more := n.host.Ready(now); more; fx, more = n.host.Ready(now) {
			n.carryOut(&fx, out)
		}
		if ticked || now >= observedAt+observeEvery {
			n.observe()
			observedAt = now
		}
		// No caller is waiting, so the node can stop: the other nodes send again what they still need.
		if handedOver && n.pending.empty() {
			close(n.drained)
			drained = true
		}
		if err := n.host.Err(); err != nil {
			n.fail(err)
			n.abandon()
			return
		}
		n.inbox.rest(func() bool {
			return n.pending.empty() && n.replica.Status().Role == raft.Follower
		})
	}
}

// abandon answers all callers with what is known by now, because the node stops.
func (n *member) abandon() {
	now := n.now()
	rest := n.inbox.take(host.Events{}, true)
	n.host.Abandon(now, &rest)
	for fx, more := n.host.Ready(now); more; fx, more = n.host.Ready(now) {
		n.pending.answer(fx.Answers, fx.ReadAnswers)
	}
	n.pending.close()
	n.observe()
	close(n.ended)
}

// carryOut does what the host has decided. Messages that need not wait for the disk leave first, so
// that the network and the disk work at the same time (thesis §10.2.1).
func (n *member) carryOut(fx *host.Effects, out outbox) {
	n.send(out, fx.Send, fx.Forward)
	n.writer.push(fx)
	n.applier.push(fx)
	n.shipper.push(fx)
	n.administer(fx)
	n.pending.answer(fx.Answers, fx.ReadAnswers)
}

// outbox groups messages by receiver, so that a burst is one packet a peer. It keeps its memory.
type outbox map[raft.NodeID][]wire.Message

// send hands messages to the transport.
func (n *member) send(out outbox, messages []raft.Message, others []replica.Outgoing) {
	for i := range messages {
		to := messages[i].To
		out[to] = append(out[to], wire.Message{Raft: &messages[i]})
	}
	for _, m := range others {
		out[m.To] = append(out[m.To], wire.Message{Peer: m.Body})
	}
	for to, all := range out {
		if len(all) > 0 {
			n.post(to, all)
			clear(all)
			out[to] = all[:0]
		}
	}
}
