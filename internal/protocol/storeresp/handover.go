package storeresp

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
)

// At +switch-master, some clients close their connections to the former master at once, and resend
// every pipeline whose replies they have not read. A write that is in flight at that moment is
// doubled, and the item of a pop is lost. So before a planned change of the master, this node
// holds back new writes, and lets those in flight finish. A moment after the change, it runs the
// held writes of the clients that are still there. Reads go on, because a resent read is harmless.

const (
	// maxHandoverDelay is how long the change of the master waits for the writes in flight.
	maxHandoverDelay = 2 * time.Second
	// maxPipelineDelay is how long a pipeline that has begun may go on. It ends the turn of a client
	// that never pauses, such as one that shares a connection between its callers.
	maxPipelineDelay = time.Second
	// handoverGap is the silence after which a pipeline counts as complete.
	handoverGap = 25 * time.Millisecond
	// replyGrace is the time for clients to read their last replies.
	replyGrace = 50 * time.Millisecond
	// switchGrace is the time for clients to notice the new master, and to close their connections.
	switchGrace = 400 * time.Millisecond

	handoverPollEvery = 5 * time.Millisecond
)

// handover is one planned change of the master. Writes are held back for as long as it lasts.
type handover struct {
	began time.Time
	ready atomic.Bool // the master may change now

	lasting context.Context
	end     func()
}

// waitsForPipelines reports whether a pipeline that has begun may still go on.
func (h *handover) waitsForPipelines() bool {
	return time.Since(h.began) < maxPipelineDelay && !h.ready.Load()
}

// PrepareTransfer holds back new writes, and reports whether the leadership may move now. Call it
// again until it returns true, which takes at most maxHandoverDelay. It does not block. The writes
// resume by themselves, whether or not the leadership moves.
func (s *Server) PrepareTransfer() bool { return s.beginHandover().ready.Load() }

// beginHandover returns the current handover, and starts one if there is none.
func (s *Server) beginHandover() *handover {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.handover.Load(); h != nil {
		return h
	}
	h := &handover{began: time.Now()}
	h.lasting, h.end = context.WithCancel(s.running)
	h.ready.Store(len(s.conns) == 0)
	s.handover.Store(h)
	go s.runHandover(h)
	return h
}

func (s *Server) runHandover(h *handover) {
	defer h.end()
	defer s.handover.Store(nil)
	s.awaitWritesInFlight(h)
	h.ready.Store(true)
	changed := s.awaitOtherLeader(h)
	h.ready.Store(false) // a further transfer needs a handover of its own
	if changed {
		sleep(h.lasting, switchGrace)
	}
}

// awaitWritesInFlight returns when no connection has had a write in flight for replyGrace.
func (s *Server) awaitWritesInFlight(h *handover) {
	busyAt := h.began.Add(handoverGap)
	for time.Since(busyAt) < replyGrace && time.Since(h.began) < maxHandoverDelay {
		if !sleep(h.lasting, handoverPollEvery) {
			return
		}
		if s.hasWritesInFlight() {
			busyAt = time.Now()
		}
	}
}

func (s *Server) hasWritesInFlight() bool {
	return slices.ContainsFunc(s.connections(), func(c *conn) bool { return c.inFlight.Load() })
}

// awaitOtherLeader reports whether the sentinels have a master under another leader. It gives up
// after two election timeouts, by which time the transfer has failed.
func (s *Server) awaitOtherLeader(h *handover) bool {
	for began := time.Now(); sleep(h.lasting, handoverPollEvery); {
		status, _ := s.Gateway.LocalStatus()
		if master, _ := s.refreshMaster(); master != nil && status.LeaderID != status.NodeID {
			return true
		}
		if time.Since(began) > time.Duration(status.SilentMs)*time.Millisecond {
			break
		}
	}
	return false
}

// beginWrite marks the connection as having a write in flight, unless a handover holds the write
// back. It then returns that handover.
func (c *conn) beginWrite() (holder *handover) {
	// The mark comes first, so either the handover sees it, or this write sees the handover.
	continuesPipeline := c.inFlight.Swap(true)
	h := c.server.handover.Load()
	if h == nil {
		return nil
	}
	// A pipeline may have paused just before the handover, when nothing waited for its rest.
	mayContinuePipeline := time.Since(h.began) < handoverGap && c.answeredIn != h
	if (continuesPipeline || mayContinuePipeline) && h.waitsForPipelines() {
		return nil
	}
	if continuesPipeline {
		c.flush() // an error also ends the connection's reads
	}
	c.inFlight.Store(false)
	return h
}

// beginWokenWrite is beginWrite for a blocking write that has slept. It runs in the node's loop.
func (c *conn) beginWokenWrite() (holder *handover) {
	c.inFlight.Store(true)
	h := c.server.handover.Load()
	if h != nil {
		c.inFlight.Store(false)
	}
	return h
}

// awaitHandover returns when a write may begin, or errHangUp if its client has left meanwhile.
func (c *conn) awaitHandover() *gateway.Error {
	for h := c.beginWrite(); h != nil; h = c.beginWrite() {
		<-h.lasting.Done()
		if c.hasClosedAfterReply() {
			return errHangUp
		}
	}
	if c.hasLeftForNewMaster() {
		return errHangUp
	}
	return nil
}

// handoverAwaitsPipeline reports whether the connection must read on, before the client gets the
// replies to its writes. Whatever arrives now was sent without waiting for those replies, so the
// client would resend it together with them.
func (c *conn) handoverAwaitsPipeline() bool {
	h := c.server.handover.Load()
	return h != nil && h.waitsForPipelines() && c.inFlight.Load() && len(c.out.Bytes()) > 0
}

// endWrites records that the client has been sent all its replies.
func (c *conn) endWrites() {
	if c.inFlight.Load() && !c.in.Incomplete() {
		c.answeredIn = c.server.handover.Load()
		c.inFlight.Store(false)
	}
}
