package transport

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/sockets"
)

// maxDirectBytes is the most that the caller of Send encodes and writes itself.
const maxDirectBytes = 128 << 10

// maxCopiedBytes is the largest entry or batch that is copied into its frame.
const maxCopiedBytes = 1 << 20

// sender writes messages to an established connection. If nothing is queued, the caller of Send
// writes as much as the socket takes without blocking. All else is left to the dialer's goroutine.
//
// Its fields belong to the dialer's goroutine while peer.queue.writing is not 0, and are guarded by
// peer.mu otherwise.
type sender struct {
	peer    *peer
	link    *link
	socket  *sockets.Conn // nil if the connection cannot be written without blocking
	write   writeFunc     // encrypts, if the connection has TLS, and calls toSocket
	frames  []byte
	written int // the bytes of the frames that were written last

	direct bool   // the caller of Send is writing
	unsent []byte // the rest of a direct write, encrypted already
}

func newSender(p *peer, l *link) *sender {
	s := &sender{peer: p, link: l}
	s.socket, _ = sockets.Wrap(socketOf(l.conn)).(*sockets.Conn)
	s.write = writerOf(l.conn, s.toSocket)
	return s
}

func (s *sender) toSocket(b []byte) (int, error) {
	if !s.direct {
		return s.writeAll(b)
	}
	written := 0
	if len(s.unsent) == 0 {
		written = s.socket.TryWrite(b)
	}
	s.unsent = append(s.unsent, b[written:]...)
	return len(b), nil
}

// sendDirect writes messages without blocking, and reports true, if they are small and nothing has
// to be sent before them. The caller holds peer.mu.
func (s *sender) sendDirect(messages []wire.Message) bool {
	p := s.peer
	if s.socket == nil || p.queue.bytes() > 0 || len(s.unsent) > 0 || p.silent() {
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
		return false // TLS has failed for good: the dialer's goroutine gets the same error
	}
	s.count(len(messages))
	if len(s.unsent) > 0 {
		signal(p.wake)
	}
	return true
}

func (s *sender) writeFrames(messages []wire.Message) error {
	s.frames, s.written = s.frames[:0], 0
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

// count records the frames that were written last. The caller holds peer.mu.
func (s *sender) count(frames int) {
	s.peer.counters.sentFrames += uint64(frames)
	s.peer.counters.sentBytes += uint64(s.written)
}

// run sends what is queued, a burst in one write, until the connection breaks or ctx ends.
func (s *sender) run(ctx context.Context) {
	p, l := s.peer, s.link
	stop := context.AfterFunc(ctx, l.close)
	defer stop()
	defer func() {
		l.close()
		p.mu.Lock()
		p.queue.writing = 0
		p.mu.Unlock()
	}()
	p.t.running.Go(func() { p.watch(l) })
	var messages []wire.Message
	for {
		p.mu.Lock()
		messages = p.queue.take(messages[:0], burstBytes)
		p.queue.writing += len(s.unsent)
		idle := len(messages)+len(s.unsent) == 0
		if idle && cap(s.frames) > keepBytes {
			s.frames = nil
		}
		p.mu.Unlock()
		if idle {
			select {
			case <-p.wake:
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
	p.queue.writing = 0
	s.count(len(messages))
	if p.silent() {
		return errSilent
	}
	return nil
}

// writeAll writes b to the link's socket, for as long as the socket takes any bytes of it.
func (s *sender) writeAll(b []byte) (written int, err error) {
	p, socket := s.peer, socketOf(s.link.conn)
	for moved := time.Now(); len(b) > 0; {
		socket.SetWriteDeadline(time.Now().Add(p.t.config.WriteTimeout / checksPerTimeout))
		n, err := socket.Write(b[written:])
		if written += n; n > 0 && err != nil {
			moved = time.Now()
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(moved) >= p.stallLimit(s.link) {
			return written, err
		}
	}
	return 0, nil
}
