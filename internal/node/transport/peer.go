package transport

import (
	"context"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// idleQueueBytes limits the queue while there is no connection. It is enough for the votes of a
// first election, and a peer that returns after hours does not get much old data.
const idleQueueBytes = 1 << 20

// peer is one other node: the connection to it, the one from it, and what waits to be sent.
type peer struct {
	t    *Transport
	id   raft.NodeID
	kick chan struct{} // the peer is alive: dial now

	events sync.Mutex // held while Met or Lost runs, one at a time; lock it before mu

	mu      sync.Mutex
	address string
	cancel  context.CancelFunc // ends the dialer; nil: none
	// reportsMiss is set while Config.Missed runs. An address that results from it is dialed after the
	// usual backoff, because it may be just as dead.
	reportsMiss bool

	in, out  *link
	bulks    map[*link]struct{} // connections that carry snapshots
	hello    wire.Hello         // of the last handshake that both accepted
	met      bool
	asked    time.Time // when the first message was sent since it was heard; zero: none was
	lost     bool      // Lost was called since the last Met
	refusal  wire.HelloReply
	queue    queue
	sorted   []wire.Message // scratch space of send
	counters peerCounters
}

func newPeer(t *Transport, id raft.NodeID) *peer {
	return &peer{t: t, id: id, kick: make(chan struct{}, 1)}
}

// dialTo starts to keep a connection to address. Called with t.mu held.
func (p *peer) dialTo(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed := p.address != address
	p.address = address
	switch {
	case p.cancel == nil:
		p.startDialer()
	case changed && p.out == nil && !p.reportsMiss:
		p.cancel() // a dial of the former address may take seconds to fail
		p.startDialer()
	}
}

// startDialer starts to dial. Called with mu held.
func (p *peer) startDialer() {
	ctx, cancel := context.WithCancel(p.t.ctx)
	p.cancel = cancel
	p.t.running.Go(func() { p.dial(ctx) })
}

// undial ends the dialer and both connections, and does not call Lost.
func (p *peer) undial() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cancel == nil {
		return
	}
	p.cancel()
	p.cancel = nil
	p.counters.dropped += uint64(p.queue.clear())
	for _, l := range []*link{p.in, p.out} {
		if l != nil {
			l.close()
		}
	}
	p.in, p.out = nil, nil
	p.closeBulks(nil)
}

func (p *peer) send(messages []wire.Message) {
	p.mu.Lock()
	dropped, isConnected := 0, p.out != nil
	switch {
	case p.cancel == nil:
		dropped = len(messages)
	case isConnected:
		for _, s := range p.out.senders {
			dropped += p.sendOn(s, messages)
		}
	default:
		dropped = p.enqueue(messages, min(p.t.config.MaxQueueBytes, idleQueueBytes))
	}
	p.counters.dropped += uint64(dropped)
	p.mu.Unlock()
	if dropped > 0 && isConnected {
		p.t.warn("dropped", p.id, "dropped messages to a peer: its send queue is full, or a "+
			"message is too large", "peer", p.id, "messages", dropped)
	}
}

// sendOn writes or queues those of the messages that a sender carries. It returns how many messages
// were dropped. The caller holds mu.
func (p *peer) sendOn(s *sender, messages []wire.Message) (dropped int) {
	own := p.sorted[:0]
	for _, m := range messages {
		if p.queue.laneOf(m) == s.lane {
			own = append(own, m)
		}
	}
	if len(own) > 0 && !s.sendDirect(own) {
		dropped = p.enqueue(own, p.t.config.MaxQueueBytes-p.out.writingBytes())
		signal(s.wake)
	}
	clear(own)
	p.sorted = own
	return dropped
}

// enqueue queues messages, and returns how many were dropped. The caller holds mu.
func (p *peer) enqueue(messages []wire.Message, limit int) (dropped int) {
	for _, m := range messages {
		dropped += p.queue.push(m, limit, p.t.config.MaxFrameBytes)
	}
	return dropped
}

// stale says whether h is from before the last start of the peer that this node has met. It may be
// a late message of a process that has ended, or the directory was replaced by an older copy. Such
// a copy does not know all votes and acknowledgements of the node, so it must be refused. A
// directory without a cluster has none, and may itself be the copy.
func (p *peer) stale(h wire.Hello) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.staleLocked(h)
}

func (p *peer) staleLocked(h wire.Hello) bool {
	return p.hello.Cluster != "" && h.Incarnation == p.hello.Incarnation &&
		(h.Boot < p.hello.Boot || h.Boot == p.hello.Boot && h.Life != p.hello.Life)
}

func isSameProcess(a, b wire.Hello) bool {
	return a.Incarnation == b.Incarnation && a.Boot == b.Boot && a.Life == b.Life
}

// establish makes l the peer's connection in its direction, and calls the Handler. If there is a
// newer one already, it closes l and returns false.
func (p *peer) establish(ctx context.Context, l *link, inbound bool) bool {
	p.events.Lock()
	defer p.events.Unlock()
	p.mu.Lock()
	if ctx.Err() != nil || p.staleLocked(l.hello) {
		p.mu.Unlock()
		l.close()
		return false
	}
	lost := false
	var overtaken []*link
	if p.met && !isSameProcess(l.hello, p.hello) {
		// The peer has started again, so the connections of the old process are dead, even if the system
		// has not noticed yet.
		lost = !p.lost && (p.in != nil || p.out != nil)
		overtaken = append(overtaken, p.in, p.out)
		p.in, p.out = nil, nil
		p.closeBulks(&l.hello)
		p.counters.dropped += uint64(p.queue.clear())
		if lost {
			p.counters.breaks++
		}
	}
	side := &p.out
	if inbound {
		side = &p.in
	}
	overtaken = append(overtaken, *side)
	*side = l
	p.hello, p.met, p.lost = l.hello, true, false
	p.asked = time.Time{}
	if !inbound {
		p.refusal = wire.HelloReply{}
		select {
		case <-p.kick:
		default:
		}
	}
	p.mu.Unlock()
	for _, old := range overtaken {
		if old != nil {
			old.close()
		}
	}
	if lost {
		p.t.handler.Lost(p.id)
	}
	p.t.handler.Met(l.hello)
	p.reportIfDisconnected()
	return true
}

// reportIfDisconnected calls Handler.Lost if Disconnect has closed the connection that Handler.Met
// has just reported. Disconnect may have come first, and then the Handler would count the peer as
// connected for good. It is called with p.events held.
func (p *peer) reportIfDisconnected() {
	p.mu.Lock()
	p.lost = p.in == nil && p.out == nil
	report := p.lost && p.t.ctx.Err() == nil
	p.mu.Unlock()
	if report {
		p.t.handler.Lost(p.id)
	}
}

// breaks ends l, and calls the Handler if l was in use.
func (p *peer) breaks(l *link, cause error) {
	p.events.Lock()
	defer p.events.Unlock()
	p.mu.Lock()
	used := true
	switch l {
	case p.in:
		p.in = nil
	case p.out:
		p.out = nil
		p.counters.dropped += uint64(p.queue.clear())
	default:
		used = false
	}
	tell := used && !p.lost && p.t.ctx.Err() == nil
	if tell {
		p.lost = true
		p.counters.breaks++
	}
	p.mu.Unlock()
	l.close()
	if tell {
		p.t.log.Debug("lost the connection to a peer", "peer", p.id, "cause", cause)
		p.t.handler.Lost(p.id)
	}
}

// lives lets the dialer try at once, unless there is a connection.
func (p *peer) lives() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.out == nil {
		signal(p.kick)
	}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
