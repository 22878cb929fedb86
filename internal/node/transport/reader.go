package transport

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// reader reads the messages of an established connection, on one goroutine at a time. After each
// batch, it lends that goroutine to the node by calling Config.Borrow; one such call is a loan. If
// a loan takes too long, Transport.Reclaim continues the reading on a new goroutine.
type reader struct {
	peer    *peer
	link    *link
	buffer  *bufio.Reader
	scratch []byte

	watch     *entryWatch // shared by the two readers of the link
	isControl bool        // this is the control connection

	loans uint64        // counts the calls of Config.Borrow (loans)
	loan  atomic.Uint64 // the number of the loan in progress; 0 while a goroutine reads
	seen  uint64        // the loan that Reclaim saw last; guarded by peer.mu
}

func (p *peer) newReader(l *link, input io.Reader, watch *entryWatch) *reader {
	return &reader{
		peer: p, link: l, buffer: bufio.NewReaderSize(input, readBuffer),
		scratch: make([]byte, 0, handshakeBuffer), watch: watch,
	}
}

// newReaderPair returns the readers of a link's two connections.
func (p *peer) newReaderPair(l *link, controlInput, entryInput io.Reader) []*reader {
	watch := newEntryWatch(p.t.config.Election)
	entries := p.newReader(l, watchedInput{entryInput, watch}, watch)
	control := p.newReader(l, controlInput, watch)
	control.isControl = true
	return []*reader{entries, control}
}

// run passes the received messages to the handler, until the connection fails or another goroutine
// has taken over.
func (r *reader) run() {
	p := r.peer
	for {
		batch, size, err := r.readBatch()
		if err == nil {
			batch, err = r.checkProgress(batch)
		}
		if len(batch) > 0 {
			p.mu.Lock()
			p.counters.receivedFrames += uint64(len(batch))
			p.counters.receivedBytes += uint64(size)
			p.asked = time.Time{}
			p.mu.Unlock()
			p.t.handler.Receive(r.link.hello, batch)
		}
		if err != nil {
			p.breaks(r.link, err)
			return
		}
		r.loans++
		loan := r.loans
		r.loan.Store(loan)
		p.t.config.Borrow()
		if !r.loan.CompareAndSwap(loan, 0) {
			return
		}
	}
}

// checkProgress returns the messages of batch to deliver. On the entry connection, it counts them
// for the entryWatch. On the control connection, it blocks while the entry connection is stalled,
// and fails if the stall lasts too long.
func (r *reader) checkProgress(batch []wire.Message) ([]wire.Message, error) {
	if !r.isControl {
		r.watch.onMessages(len(batch))
		return batch, nil
	}
	// Time out before the sending node's WriteTimeout closes the link, because only this side can log
	// the cause of the stall.
	p := r.peer
	err := r.watch.awaitProgress(r.link, p.t.config.WriteTimeout*4/5)
	if errors.Is(err, errStalled) {
		p.t.warn("stalled", p.id, "small messages from a peer arrive, but its entries do not; check "+
			"the MTU, and the firewalls between the nodes", "peer", p.id)
	}
	if err != nil {
		return nil, err
	}
	return batch, nil
}

// Reclaim starts a new goroutine for each connection whose goroutine has been in Config.Borrow
// since the previous call. Call it periodically: Borrow then delays a peer's messages by at most
// two periods.
func (t *Transport) Reclaim() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return
	}
	for _, p := range t.peers {
		p.mu.Lock()
		if p.in != nil {
			for _, r := range p.in.readers {
				r.reclaim()
			}
		}
		p.mu.Unlock()
	}
}

// reclaim starts a new goroutine for r, if r's goroutine is still in the same call of Config.Borrow
// as at the previous call of reclaim. The caller holds peer.mu.
func (r *reader) reclaim() {
	loan := r.loan.Load()
	if loan != 0 && loan == r.seen && r.loan.CompareAndSwap(loan, 0) {
		r.peer.t.running.Go(r.run)
	}
	r.seen = loan
}

// readBatch waits for one message, and also returns all that have arrived after it.
func (r *reader) readBatch() (batch []wire.Message, size int, err error) {
	p := r.peer
	for len(batch) == 0 || r.hasFrame() {
		body, err := r.readFrame()
		if err != nil {
			p.t.countBad(err)
			return batch, size, err
		}
		size += wire.HeaderBytes + len(body)
		if sent, isTally := wire.DecodeTally(body); isTally {
			if r.isControl { // on the entry connection, a tally frame only serves as a keepalive
				r.watch.onTally(sent)
			}
			continue
		}
		m, err := wire.DecodeMessage(body)
		if err == nil {
			err = p.addressed(m)
		}
		if err != nil {
			p.t.counters.badFrames.Add(1)
			return batch, size, err
		}
		batch = append(batch, m)
	}
	return batch, size, nil
}

// readFrame returns the body of the next frame. If the decoded message will alias the frame's
// memory, the frame gets its own buffer. Other frames reuse r.scratch.
func (r *reader) readFrame() ([]byte, error) {
	buf := r.scratch
	head, err := r.buffer.Peek(wire.HeaderBytes + 2)
	if err == nil && wire.Aliases(head[wire.HeaderBytes:]) {
		buf = nil
	}
	return wire.ReadFrame(r.buffer, r.peer.t.config.MaxFrameBytes, buf)
}

// hasFrame reports whether a whole frame can be read without waiting.
func (r *reader) hasFrame() bool {
	buffered := r.buffer.Buffered()
	head, _ := r.buffer.Peek(min(buffered, wire.HeaderBytes))
	return len(head) == wire.HeaderBytes && wire.FrameBytes(head) <= buffered
}

// addressed returns an error if the sender and the receiver of a Raft message are not the two ends
// of the connection. Package raft does not check that.
func (p *peer) addressed(m wire.Message) error {
	if m.Raft == nil {
		return nil
	}
	if m.Raft.From != p.id || uint64(m.Raft.To) != p.t.self.Load() {
		return fmt.Errorf("node %d sent a Raft message whose sender (node %d) or recipient (node %d) "+
			"does not match the connection",
			p.id, m.Raft.From,
			m.Raft.To)
	}
	return nil
}
