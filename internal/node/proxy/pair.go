package proxy

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
)

const (
	chunkBytes = 16 << 10 // read at once from a line without frames
	frameMax   = 64 << 20 // anything longer is no frame
	waitingMax = 256      // pieces on the way, at most; then the sender waits
)

// piece is passed on as a whole. One without bytes is the end of the connection, which is delayed
// and held back like everything else.
type piece struct {
	bytes   []byte
	message bool      // a message that may be lost
	isTally bool      // a count of messages for wire.EntryWatch
	breaks  bool      // the connection breaks in the middle of it
	broken  bool      // the end of a connection that broke
	due     time.Time // it is not passed on before
}

// pair is a connection from the dialer, and the one on to the target.
type pair struct {
	line     *Line
	down, up net.Conn
	cut      atomic.Bool // break in the middle of the dialer's next piece
	ctx      context.Context
	end      context.CancelFunc
}

// run passes on data in both directions until both have ended or one is broken.
func (p *pair) run() {
	defer p.end()
	stop := context.AfterFunc(p.ctx, func() {
		reset(p.down)
		reset(p.up)
	})
	defer stop()
	var both sync.WaitGroup
	both.Go(func() { p.relay(p.down, p.up, true) })
	both.Go(func() { p.relay(p.up, p.down, false) })
	both.Wait()
	p.down.Close()
	p.up.Close()
}

// relay passes on data in one direction. It reads and writes in different goroutines, so that each
// piece is delayed by the same time, however many there are.
func (p *pair) relay(from, to net.Conn, forward bool) {
	waiting := make(chan piece, waitingMax)
	var reader sync.WaitGroup
	reader.Go(func() {
		defer close(waiting)
		p.read(from, forward, waiting)
	})
	defer reader.Wait()
	if p.write(to, forward, waiting) {
		return
	}
	p.end()
	for range waiting { // the reader ends when its connection does
	}
}

// read reads pieces from a connection and decides which fault each of them meets.
func (p *pair) read(from net.Conn, forward bool, waiting chan<- piece) {
	framed := p.line.framed && forward
	r := bufio.NewReaderSize(from, chunkBytes)
	var last time.Time
	for {
		b, err := nextPiece(r, framed)
		x := piece{bytes: b}
		var m wire.Message
		if framed && len(b) > wire.HeaderBytes {
			var strange error
			m, strange = wire.DecodeMessage(b[wire.HeaderBytes:])
			x.message = strange == nil
			_, x.isTally = wire.DecodeTally(b[wire.HeaderBytes:])
		}
		f, _ := p.line.faults()
		lost := x.message && rand.Float64() < f.Loss
		if lost {
			p.line.hasLost.Store(true)
		}
		if lost && p.line.lost != nil {
			p.line.lost(m)
		}
		if len(b) > 0 && !lost {
			x.breaks = x.message && rand.Float64() < f.Break
			x.due = later(last, f.Latency, f.Delay)
			last = x.due
			waiting <- x
			if x.message && rand.Float64() < f.Duplicate {
				waiting <- x
			}
		}
		if err != nil {
			waiting <- piece{due: last, broken: err != io.EOF}
			return
		}
	}
}

// later returns when something that arrives now is passed on, which is not before last.
func later(last time.Time, latency, delay time.Duration) time.Time {
	due := time.Now().Add(latency)
	if delay > 0 {
		due = due.Add(delay + rand.N(delay))
	}
	if due.Before(last) {
		return last
	}
	return due
}

// nextPiece reads a frame, or without frames whatever there is.
func nextPiece(r *bufio.Reader, framed bool) ([]byte, error) {
	if !framed {
		if _, err := r.Peek(1); err != nil {
			return nil, err
		}
		b := make([]byte, r.Buffered())
		n, err := r.Read(b)
		return b[:n], err
	}
	head, err := r.Peek(wire.HeaderBytes)
	if err != nil {
		rest := make([]byte, len(head)) // part of a header, then the end
		io.ReadFull(r, rest)
		return rest, err
	}
	if binary.LittleEndian.Uint32(head) > frameMax {
		return nil, io.ErrUnexpectedEOF
	}
	b := make([]byte, wire.FrameBytes(head))
	n, err := io.ReadFull(r, b)
	return b[:n], err
}

// write passes on pieces when they are due. It returns false when the connection is broken.
func (p *pair) write(to net.Conn, forward bool, waiting <-chan piece) bool {
	var free time.Time // when Rate allows more
	for x := range waiting {
		if !p.await(&x, forward, free) {
			return false
		}
		if len(x.bytes) == 0 {
			half, ok := to.(interface{ CloseWrite() error })
			return !x.broken && ok && half.CloseWrite() == nil
		}
		// A tally relies on TCP. If it counted a lost message, the receiver would take its link for
		// stalled from then on. It may overtake the messages that it counts, so this check comes
		// after the wait.
		if x.isTally && p.line.mayHaveLost() {
			x.bytes = wire.AppendTallyFrame(nil, 0)
		}
		if x.breaks || forward && p.cut.Load() {
			to.Write(x.bytes[:len(x.bytes)/2]) // an error does not matter: the connection breaks
			return false
		}
		if _, err := to.Write(x.bytes); err != nil {
			return false
		}
		if f, _ := p.line.faults(); f.Rate > 0 {
			took := time.Duration(float64(len(x.bytes)) / float64(f.Rate) * float64(time.Second))
			free = time.Now().Add(took)
		}
	}
	return false
}

// await waits until a piece may be passed on. It returns false if the connection ends before.
func (p *pair) await(x *piece, forward bool, free time.Time) bool {
	if free.After(x.due) {
		x.due = free
	}
	timer := time.NewTimer(time.Until(x.due))
	defer timer.Stop()
	for due := timer.C; ; {
		f, changed := p.line.faults()
		held := f.HoldBack
		if forward {
			held = f.Hold || f.Loss >= 1 && p.line.framed && !x.message
		}
		if due == nil && !held {
			return true
		}
		select {
		case <-due:
			due = nil
		case <-changed:
		case <-p.ctx.Done():
			return false
		}
	}
}
