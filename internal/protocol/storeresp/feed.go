package storeresp

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/protocol/pubsub"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const (
	// feedBufferBytes is about how much a subscriber's connection buffers, and feedUnsentBytes is how
	// many unsent bytes the kernel buffers for it. Both are small, so that messages wait in the hub,
	// which has one copy for all subscribers.
	feedBufferBytes, feedUnsentBytes = 8 << 10, 32 << 10
	// busyReadTimeout is how long a connection looks for commands while messages are waiting.
	busyReadTimeout = 100 * time.Microsecond
)

// Why subscriptions end, besides the causes of package pubsub.
var (
	errCutOff       = errors.New("this node is cut off from the majority")
	errRevoked      = errors.New("its token was revoked or restricted")
	errUnsubscribed = errors.New("it has unsubscribed")
)

// feed passes published messages and sentinel events to a connection. The connection's own
// goroutine writes them between two replies. feed implements pubsub.Client.
type feed struct {
	*pubsub.Subscriber // nil if the connection gets only events
	leaveHub           func()
	masters            *sentinel.Subscription

	socket *socket
	ready  chan struct{} // signalled by Wake

	mu      sync.Mutex
	reading bool // the connection waits for a command, and Wake must interrupt that
}

// joinHub makes the feed a subscriber of the hub. The subscriber counts as a blocked connection,
// and it ends if the call's token is revoked or restricted.
func (s *subscriptions) joinHub(call *gateway.Call) *gateway.Error {
	release, e := call.ReserveWait()
	if e != nil {
		return e
	}
	// Ignore an error: its only effect is that the kernel buffers more unsent bytes.
	_ = sockets.LimitUnsent(s.client.socket.TCPConn, feedUnsentBytes)
	f := s.feed
	subscriber := s.server.hub.NewSubscriber(f)
	stop := context.AfterFunc(call.Revocation(), func() { subscriber.End(errRevoked) })
	f.Subscriber, f.leaveHub = subscriber, func() {
		stop()
		subscriber.End(errUnsubscribed)
		release()
		f.Subscriber, f.leaveHub = nil, nil
	}
	return nil
}

// Wake makes the connection deliver its messages.
func (f *feed) Wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	select {
	case f.ready <- struct{}{}:
	default:
	}
	if f.reading {
		f.socket.Conn.SetReadDeadline(past)
	}
}

// Abort closes the socket. It does so on a new goroutine, because Close waits for a write in
// progress, and Abort must not block.
func (f *feed) Abort() { go f.socket.TCPConn.Close() }

// setReading records whether the connection is in a read that Wake may interrupt. It reports
// whether a wake-up is pending.
func (f *feed) setReading(reading bool) (woken bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	woken = len(f.ready) > 0
	f.reading = reading && !woken
	return woken
}

// readOrDeliver reads from the client until a deadline, and sends messages meanwhile.
func (c *conn) readOrDeliver(p []byte, deadline time.Time) (int, error) {
	for f := c.subscribed.feed; ; {
		if c.socket.SetReadDeadline(deadline); f.setReading(true) {
			c.socket.SetReadDeadline(time.Now().Add(busyReadTimeout))
		}
		// The node may close a connection that is marked idle, to make space for a new connection.
		c.socket.SetIdle(c.memory.uploadBy.IsZero() && (c.in.Incomplete() || f.Subscriber == nil))
		n, err := c.stream.Read(p)
		c.socket.SetIdle(false)
		woken := f.setReading(false)
		if woken {
			// Wake interrupts a read by setting a past deadline, which bypasses the cache in socket.readBy.
			// Set the same deadline through the cache, so that the next SetReadDeadline is not skipped.
			c.socket.SetReadDeadline(past)
		}
		// Messages that were published before this input arrived must be delivered first.
		if n > 0 || c.socket.interrupted.Load() {
			c.server.hub.CatchUp()
		}
		if !c.subscribed.deliver() || c.out.Flush() != nil {
			return 0, errStuck
		}
		if n > 0 || !woken || !errors.Is(err, os.ErrDeadlineExceeded) || c.socket.interrupted.Load() ||
			!deadline.IsZero() && time.Now().After(deadline) {
			return n, err
		}
	}
}

// deliver writes the messages that are waiting. It reports false if the subscriber has ended, and
// the connection must be closed.
func (s *subscriptions) deliver() bool {
	f := s.feed
	if f == nil {
		return true
	}
	select {
	case <-f.ready:
	default:
	}
	s.announce(f)
	if f.Subscriber == nil {
		return true
	}
	err := f.Deliver(s.writeMessage)
	if err != nil {
		s.server.warn("closing the connection of a Redis subscriber",
			"client", s.client.socket.RemoteAddr(), "cause", err)
		s.onEnded()
	}
	return err == nil
}

func (s *subscriptions) writeMessage(t pubsub.Topic, m keyspace.Message) {
	w := &s.out.Writer
	if t.IsPattern {
		w.Push(4)
		writeStrings(w, "pmessage", t.Name, m.Channel)
	} else {
		w.Push(3)
		writeStrings(w, "message", m.Channel)
	}
	w.SharedBulk(m.Payload, feedBufferBytes)
}

// deliverWhileBlocked sends messages on another goroutine until stop is called, for a subscriber in
// RESP3 that runs a blocking command. It calls leave if the connection must end.
func (s *subscriptions) deliverWhileBlocked(leave func(cause error)) (stop func()) {
	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for s.deliver() && s.out.Flush() == nil {
			select {
			case <-s.feed.ready:
				s.client.socket.writeBy = time.Time{}
			case <-stopped:
				return
			}
		}
		leave(errStuck)
	}()
	return func() {
		close(stopped)
		<-done
	}
}

// listenTo connects a new state machine to the pub/sub hub and to the slow log.
func (s *Server) listenTo(m statemachine.Machine) {
	if machine, ok := m.(*store.Store); ok {
		s.hub.Skipped() // m may replace an earlier state machine, so messages may be missing
		machine.Listen(s.hub)
		machine.SetProfiler(&s.slow)
	}
}
