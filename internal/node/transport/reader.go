package transport

import (
	"bufio"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// reader reads the messages of an established connection. One goroutine reads at a time. It is
// lent to Config.Borrow after each batch, and replaced if it stays away: see Transport.Reclaim.
type reader struct {
	peer    *peer
	link    *link
	buffer  *bufio.Reader
	scratch []byte

	loans uint64        // how often a goroutine was lent
	loan  atomic.Uint64 // the number of the loan in progress; 0 while a goroutine reads
	seen  uint64        // the loan that Reclaim saw last; guarded by peer.mu
}

// run passes on what arrives, until the connection fails or another goroutine has taken over.
func (r *reader) run() {
	p := r.peer
	for {
		batch, size, err := p.readBatch(r.buffer, r.scratch)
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
			r := p.in.reader
			loan := r.loan.Load()
			if loan != 0 && loan == r.seen && r.loan.CompareAndSwap(loan, 0) {
				t.running.Go(r.run)
			}
			r.seen = loan
		}
		p.mu.Unlock()
	}
}

// readBatch waits for one message, and also returns all that have arrived after it. A message that
// refers to the memory of its frame gets a frame of its own; the others share scratch.
func (p *peer) readBatch(r *bufio.Reader, scratch []byte) ([]wire.Message, int, error) {
	var batch []wire.Message
	size := 0
	for {
		buf := scratch
		if head, err := r.Peek(wire.HeaderBytes + 2); err == nil &&
			wire.Aliases(head[wire.HeaderBytes:]) {
			buf = nil
		}
		body, err := wire.ReadFrame(r, p.t.config.MaxFrameBytes, buf)
		if err != nil {
			p.t.countBad(err)
			return batch, size, err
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
		size += wire.HeaderBytes + len(body)
		head, _ := r.Peek(min(r.Buffered(), wire.HeaderBytes))
		if len(head) < wire.HeaderBytes || wire.FrameBytes(head) > r.Buffered() {
			return batch, size, nil
		}
	}
}

// addressed returns an error for a raft message with another sender or receiver than the two ends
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
