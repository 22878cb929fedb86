package storeresp

import (
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/stats"
)

const (
	// A client that does not read its replies may stall a write for writeTimeout. It gets one more
	// second for each minWriteRate bytes of the replies.
	writeTimeout = 10 * time.Second
	minWriteRate = 256 << 10

	// Input is read ahead into buffers, called pieces, whose size is between these bounds. The first
	// freeAheadBytes of a connection's pieces are not charged to a budget.
	minPieceBytes, maxPieceBytes = 512, 64 << 10
	freeAheadBytes               = 2 << 10

	// backlogTimeout is how long more than backlogBytes of input may wait behind a blocking command.
	// That input holds memory, and the node cannot detect the end of the connection behind bytes that
	// it has not read.
	backlogTimeout, backlogBytes = 10 * time.Second, 32 << 10
)

var errBacklog = errors.New("a backlog has waited too long")

// socket is a client's TCP connection, below TLS. While the connection's goroutine is blocked, in a
// write or in a blocking command, a second goroutine reads ahead. Reading ahead detects that the
// client has left. It also unblocks a client that sends a long pipeline before it reads the first
// reply.
type socket struct {
	*gateway.Conn
	stats       *stats.Counters
	interrupted atomic.Bool // the server ends the connection: no more bytes are read
	killed      atomic.Bool // set by CLIENT KILL, which sets interrupted too
	readBy      time.Time   // the current read deadline

	ahead      [][]byte // bytes that were read ahead, oldest first
	aheadBytes int64    // the total capacity of the slices in ahead
	aheadErr   error    // the read error that follows the bytes in ahead
	claim      budget.Claim
	readsAhead bool // the goroutine of readAhead runs

	writeBy time.Time // when a stalled reply times out; zero if it has not stalled
	loginBy time.Time // the login deadline, which also bounds writes; zero after a login
	stalled func()    // called before a write blocks

	handshakePauses *pauses // nil outside the TLS handshake
}

var past = time.Unix(1, 0)

// interrupt makes all reads from the network fail. Any goroutine may call it.
func (s *socket) interrupt() {
	s.interrupted.Store(true)
	s.Conn.SetReadDeadline(past)
}

func (s *socket) SetReadDeadline(t time.Time) error {
	if t.Equal(s.readBy) {
		return nil
	}
	s.readBy = t
	s.Conn.SetReadDeadline(t) // fails only on a closed connection; then the next read fails too
	if s.interrupted.Load() {
		s.Conn.SetReadDeadline(past)
	}
	return nil
}

func (s *socket) Read(p []byte) (int, error) { return s.stats.Input.Count(s.read(p)) }

func (s *socket) read(p []byte) (int, error) {
	s.writeBy = time.Time{}
	switch {
	case len(s.ahead) > 0:
	case s.aheadErr != nil:
		return 0, s.aheadErr
	default:
		n, err := s.Conn.Read(p)
		if n == 0 && s.extendHandshake(err) {
			return s.Conn.Read(p)
		}
		return n, err
	}
	n := copy(p, s.ahead[0])
	s.ahead[0], s.aheadBytes = s.ahead[0][n:], s.aheadBytes-int64(n)
	if len(s.ahead[0]) == 0 {
		s.aheadBytes -= int64(cap(s.ahead[0]))
		s.ahead[0], s.ahead = nil, s.ahead[1:]
		s.claim.Set(max(0, s.aheadBytes-freeAheadBytes))
	}
	return n, nil
}

// extendHandshake reports whether a TLS handshake has timed out while the process was paused, and
// if so sets a new deadline. This matters for RQ, which opens a connection for each job after
// popping it, and loses the job if that connection fails.
func (s *socket) extendHandshake(err error) bool {
	p := s.handshakePauses
	if p == nil || !errors.Is(err, os.ErrDeadlineExceeded) || !p.recent() {
		return false
	}
	s.SetReadDeadline(time.Now().Add(handshakeTimeout))
	return true
}

func (s *socket) Write(p []byte) (int, error) { return s.stats.Output.Count(s.write(p)) }

func (s *socket) write(p []byte) (int, error) {
	written := s.TryWrite(p)
	if written == len(p) {
		return written, nil
	}
	s.stalled()
	defer s.SetWriteDeadline(time.Time{})
	if !s.loginBy.IsZero() {
		s.SetWriteDeadline(s.loginBy)
		n, err := s.Conn.Write(p[written:])
		return written + n, err
	}
	defer s.readAhead(func(error) {})()
	if s.writeBy.IsZero() {
		s.writeBy = time.Now().Add(writeTimeout)
	}
	for written < len(p) {
		piece := p[written:min(len(p), written+minWriteRate)]
		s.writeBy = s.writeBy.Add(time.Duration(len(piece)) * time.Second / minWriteRate)
		s.SetWriteDeadline(s.writeBy)
		n, err := s.Conn.Write(piece)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// readAhead reads on another goroutine until stop is called, or the node's budget allows no more.
// It calls ended if the connection ends or is interrupted. It also calls ended, with errBacklog, if
// a backlog of input has waited for backlogTimeout.
func (s *socket) readAhead(ended func(cause error)) (stop func()) {
	// Reading ahead may have begun already, if the write of a published message stalls during a
	// blocking command.
	if s.readsAhead {
		return func() {}
	}
	s.readsAhead = true
	readBy, done := s.readBy, make(chan struct{})
	s.SetReadDeadline(time.Time{})
	var backlog *time.Timer
	go func() {
		defer close(done)
		for s.aheadErr == nil {
			hasRoom := s.makeRoom()
			if backlog == nil && (!hasRoom || s.aheadBytes > backlogBytes) {
				backlog = time.AfterFunc(backlogTimeout, func() { ended(errBacklog) })
			}
			if !hasRoom {
				return
			}
			last := &s.ahead[len(s.ahead)-1]
			n, err := s.Conn.Read((*last)[len(*last):cap(*last)])
			if *last = (*last)[:len(*last)+n]; len(*last) == 0 {
				s.aheadBytes -= int64(cap(*last))
				s.ahead = s.ahead[:len(s.ahead)-1]
			}
			if errors.Is(err, os.ErrDeadlineExceeded) {
				if s.interrupted.Load() {
					ended(errStuck)
				}
				return
			}
			s.aheadErr = err
		}
		ended(s.aheadErr)
	}()
	return func() {
		s.SetReadDeadline(past)
		if <-done; backlog != nil {
			backlog.Stop()
		}
		s.readsAhead = false
		s.SetReadDeadline(readBy)
		s.claim.Set(max(0, s.aheadBytes-freeAheadBytes))
	}
}

// hasEnded reports whether the connection was killed, or the client has closed its sending side,
// even if unread bytes precede that close.
func (s *socket) hasEnded() bool { return s.killed.Load() || sockets.InputEnded(s.TCPConn) }

// discard drops all input, until the connection ends or its read deadline passes.
func (s *socket) discard() {
	s.ahead = nil
	s.claim.Release()
	s.SetIdle(true) // the node may close an idle connection to admit a new one
	for buffer := make([]byte, 4<<10); ; {
		if _, err := s.TCPConn.Read(buffer); err != nil {
			return
		}
	}
}

// makeRoom appends a piece to s.ahead, unless the last piece has free space. It returns false if
// the budget does not allow a new piece.
func (s *socket) makeRoom() bool {
	if n := len(s.ahead); n > 0 && len(s.ahead[n-1]) < cap(s.ahead[n-1]) {
		return true
	}
	size := min(max(s.aheadBytes, minPieceBytes), maxPieceBytes)
	if !s.claim.Try(s.aheadBytes + size - freeAheadBytes) {
		return false
	}
	s.ahead, s.aheadBytes = append(s.ahead, make([]byte, 0, size)), s.aheadBytes+size
	return true
}
