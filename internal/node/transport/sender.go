package transport

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/sockets"
)

// maxDirectBytes is the size limit of a direct write, in which the caller of Send encodes and
// writes the messages itself.
const maxDirectBytes = 128 << 10

// maxCopiedBytes is the size of the largest entry or batch that is copied into the frame buffer. A
// larger one is written from its own memory.
const maxCopiedBytes = 1 << 20

// sender writes messages to an established connection. If nothing is queued, the caller of Send
// writes as much as the socket takes without blocking. All else is left to the sender's goroutine.
type sender struct {
	peer    *peer
	link    *link
	conn    net.Conn
	socket  *sockets.Conn // nil if the connection cannot be written without blocking
	write   writeFunc     // encrypts, if the connection has TLS, and calls toSocket
	lane    *lane         // the part of the peer's queue (control or bulk) that it sends
	entries *sender       // on a control connection: the sender of the link's entry connection
	wake    chan struct{} // something is queued

	throttled atomic.Bool   // the receiver's TCP window was recently closed; see watch
	begun     atomic.Uint64 // counts the messages whose write has begun

	// writing is the number of bytes that the sender's goroutine has taken from the queue, and not yet
	// written. peer.mu guards it. The fields below belong to that goroutine while writing is not 0,
	// and are guarded by peer.mu otherwise.
	writing int
	frames  []byte
	written int    // the bytes of the frames that were written last
	tally   uint64 // the last tally that this connection has sent; see appendTally
	direct  bool   // the caller of Send, or of sendKeepalive, is writing
	unsent  []byte // the rest of a direct write, encrypted already
}

func newSender(p *peer, l *link, conn net.Conn, lane *lane) *sender {
	s := &sender{peer: p, link: l, conn: conn, lane: lane, wake: make(chan struct{}, 1)}
	s.socket, _ = sockets.Wrap(socketOf(conn)).(*sockets.Conn)
	s.write = writerOf(conn, s.toSocket)
	return s
}

func (s *sender) toSocket(b []byte) (int, error) {
	if !s.direct {
		return s.writeAll(b)
	}
	written := 0
	if s.socket != nil && len(s.unsent) == 0 {
		written = s.socket.TryWrite(b)
	}
	s.unsent = append(s.unsent, b[written:]...)
	return len(b), nil
}

// sendDirect writes messages without blocking, if they are small and nothing has to be sent before
// them. It reports whether it has taken them. The caller holds peer.mu.
func (s *sender) sendDirect(messages []wire.Message) bool {
	p := s.peer
	if s.socket == nil || s.isBusy() || p.silent() {
		return false
	}
	bytes := 0
	for _, m := range messages {
		bytes += wire.FrameBound(m)
	}
	if bytes > min(maxDirectBytes, p.t.config.MaxFrameBytes) {
		return false
	}
	s.direct = true
	err := s.writeFrames(messages)
	s.direct = false
	if err != nil {
		return false // TLS has failed permanently; the sender's goroutine will get the same error
	}
	s.count(len(messages))
	if len(s.unsent) > 0 {
		signal(s.wake)
	}
	return true
}

// isBusy reports whether earlier messages are still to be written. The caller holds peer.mu.
func (s *sender) isBusy() bool {
	return s.writing > 0 || len(s.unsent) > 0 || len(s.lane.waiting) > 0
}

// appendTally appends a tally frame to frames if the tally has changed. The tally is the number of
// messages sent on the entry connection. The control connection reports it, so that the receiver
// can detect a stall; see wire.EntryWatch.
func (s *sender) appendTally(frames []byte) []byte {
	if s.entries == nil || s.entries.begun.Load() == s.tally {
		return frames
	}
	s.tally = s.entries.begun.Load()
	return wire.AppendTallyFrame(frames, s.tally)
}

func (s *sender) writeFrames(messages []wire.Message) error {
	s.written = 0
	if len(messages) == 0 {
		return nil
	}
	s.begun.Add(uint64(len(messages)))
	s.frames = s.appendTally(s.frames[:0])
	for i, m := range messages {
		var tail []byte
		s.frames, tail = wire.AppendFrameHead(s.frames, m, maxCopiedBytes)
		if tail == nil && i < len(messages)-1 {
			continue
		}
		s.written += len(s.frames) + len(tail)
		if _, err := s.write(s.frames); err != nil {
			return err
		}
		s.frames = s.frames[:0]
		for piece := range slices.Chunk(tail, maxCopiedBytes) {
			if _, err := s.write(piece); err != nil {
				return err
			}
		}
	}
	return nil
}

// count adds the last write, which had the given number of frames, to the peer's counters. The
// caller holds peer.mu.
func (s *sender) count(frames int) {
	s.peer.counters.sentFrames += uint64(frames)
	s.peer.counters.sentBytes += uint64(s.written)
}

// run sends the queued messages until the link ends. It combines a burst of messages into one
// write.
func (s *sender) run() {
	p, l := s.peer, s.link
	var messages []wire.Message
	for {
		p.mu.Lock()
		if p.out != l { // l is no longer the peer's link, so it must not take from the queue
			p.mu.Unlock()
			return
		}
		messages, s.writing = s.lane.take(messages[:0], burstBytes)
		s.writing += len(s.unsent)
		idle := len(messages)+len(s.unsent) == 0
		if idle && cap(s.frames) > keepBytes {
			s.frames = nil
		}
		p.mu.Unlock()
		if idle {
			select {
			case <-s.wake:
				continue
			case <-l.broken:
				return
			}
		}
		if err := s.writeBurst(messages); err != nil {
			p.breaks(l, err)
			return
		}
	}
}

func (s *sender) writeBurst(messages []wire.Message) error {
	if len(s.unsent) > 0 {
		if _, err := s.writeAll(s.unsent); err != nil {
			return err
		}
		s.unsent = nil
	}
	if err := s.writeFrames(messages); err != nil {
		return err
	}
	clear(messages)
	p := s.peer
	p.mu.Lock()
	defer p.mu.Unlock()
	s.writing = 0
	s.count(len(messages))
	// Without messages, only leftover bytes were written, perhaps of a keepalive. A keepalive gets no
	// answer, so it must not start the wait for one.
	if len(messages) > 0 && p.silent() {
		return errSilent
	}
	return nil
}

// writeAll writes all of b to the socket. It fails after an error, or if the socket accepts no
// bytes for stallLimit.
func (s *sender) writeAll(b []byte) (written int, err error) {
	p, socket := s.peer, socketOf(s.conn)
	for moved := time.Now(); len(b) > 0; {
		socket.SetWriteDeadline(time.Now().Add(p.t.config.WriteTimeout / checksPerTimeout))
		n, err := socket.Write(b[written:])
		if written += n; n > 0 && err != nil {
			moved = time.Now()
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(moved) >= s.stallLimit() {
			return written, err
		}
	}
	return 0, nil
}

// stallLimit returns how long the connection may accept no data before it counts as broken.
func (s *sender) stallLimit() time.Duration {
	if s.throttled.Load() {
		return throttledTimeouts * s.peer.t.config.WriteTimeout
	}
	return s.peer.t.config.WriteTimeout
}

// watch keeps a read pending on the connection, although the peer sends nothing on it. The read
// fails when the connection breaks, so watch notices that before the next write does.
//
// watch also checks periodically whether the receiver's TCP window is closed, and then raises
// stallLimit. A slow proxy opens its window in large steps, many seconds apart, and the kernel
// would otherwise close the connection as if the peer were unreachable. An idle connection is
// checked less often, to save wake-ups. That is still in time, because the kernel waits for a
// WriteTimeout first.
func (s *sender) watch() {
	p := s.peer
	// Read below TLS, because a TLS read could write an alert, and only the sender may write.
	socket := socketOf(s.conn)
	tcp, _ := socket.(*net.TCPConn)
	var b [1]byte
	var begun uint64
	for wasClosed := false; ; {
		interval := p.t.config.WriteTimeout / checksPerTimeout
		if s.begun.Load() == begun && !s.throttled.Load() {
			interval *= idleCheckFactor
		}
		begun = s.begun.Load()
		if tcp != nil {
			tcp.SetReadDeadline(time.Now().Add(interval))
		}
		_, err := socket.Read(b[:])
		if err == nil {
			p.t.counters.badFrames.Add(1)
			err = errors.New("the peer sent unexpected data on a one-way connection")
		}
		if tcp == nil || !errors.Is(err, os.ErrDeadlineExceeded) {
			p.breaks(s.link, err)
			return
		}
		closed := sockets.WindowClosed(tcp)
		if throttled := closed || wasClosed; s.throttled.Swap(throttled) != throttled {
			// The error is ignored: Transport.tune makes the same call earlier, and logs a failure.
			sockets.LimitUnacked(tcp, s.stallLimit())
		}
		wasClosed = closed
	}
}
