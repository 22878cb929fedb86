package sentinel

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/core/api"
)

const (
	// MaxHandoverDelay is how long the change of the master waits for the writes in flight.
	MaxHandoverDelay = 2 * time.Second
	// maxLeaderDelay bounds how far the leader can extend a handover. The leader keeps calling
	// PrepareTransfer while it waits for other nodes, and each call postpones the handover's timeout.
	maxLeaderDelay = MaxHandoverDelay + time.Second
	// maxPipelineDelay is how long a handover lets an unfinished pipeline continue to write. Without
	// this limit, a connection that never pauses, such as one that many callers share, would never be
	// held back.
	maxPipelineDelay = time.Second
	// PipelineGap is the silence after which a pipeline counts as complete.
	PipelineGap = 25 * time.Millisecond
	// replyGrace is the time for clients to read their last replies.
	replyGrace = 50 * time.Millisecond
	// switchGrace is the time for clients to notice the new master, and to close their connections.
	switchGrace = 400 * time.Millisecond

	handoverPollEvery = 5 * time.Millisecond
)

// Handover is one planned change of the master, at one node. Writes are held back while it lasts.
type Handover struct {
	began  time.Time
	leader uint64            // the leader's ID when the handover began
	master *api.MemberStatus // the master when the handover began, or nil if there was none yet

	ready      atomic.Bool  // the master may change now
	askedAfter atomic.Int64 // the time.Duration from began to the last call of PrepareTransfer

	// Writes are held back until one of these contexts ends. holdsOld applies to the connections that
	// were open when the handover began. holdsNew applies to newer connections, and may end earlier.
	holdsOld, holdsNew context.Context
	end, admitNew      func()
}

// waitsForPipelines reports whether the handover still lets an unfinished pipeline run its
// remaining writes.
func (h *Handover) waitsForPipelines() bool {
	return time.Since(h.began) < maxPipelineDelay && !h.ready.Load()
}

// Done returns a channel that is closed when the handover has ended.
func (h *Handover) Done() <-chan struct{} { return h.holdsOld.Done() }

// End lets the held writes run now.
func (h *Handover) End() { h.end() }

// PrepareTransfer holds back new writes, and reports whether the leadership may move now. Call it
// again until it returns true, which takes at most MaxHandoverDelay. It does not block. The writes
// resume by themselves, whether or not the leadership moves.
func (s *Sentinel) PrepareTransfer() bool {
	h := s.BeginHandover()
	h.askedAfter.Store(int64(time.Since(h.began)))
	return h.ready.Load()
}

// BeginHandover returns the current handover, and starts one if there is none.
func (s *Sentinel) BeginHandover() *Handover {
	s.starting.Lock()
	defer s.starting.Unlock()
	if h := s.handover.Load(); h != nil {
		return h
	}
	leadership, _ := s.node.Leadership()
	h := &Handover{began: time.Now(), leader: leadership.Leader, master: s.last.Load()}
	h.holdsOld, h.end = context.WithCancel(s.running)
	h.holdsNew, h.admitNew = context.WithCancel(h.holdsOld)
	s.handover.Store(h)
	// Without clients, the master may change at once. The handover is already stored, so it holds back
	// the writes of any client that connects later.
	h.ready.Store(!s.node.HasClients())
	go s.runHandover(h)
	return h
}

func (s *Sentinel) runHandover(h *Handover) {
	defer h.end()
	defer s.handover.Store(nil)
	s.awaitWritesInFlight(h)
	h.ready.Store(true)
	changed, isMaster := s.awaitChange(h)
	h.ready.Store(false) // a further transfer needs a handover of its own
	if isMaster {        // clients that connect to the new master will stay, so let them write
		h.admitNew()
	}
	if changed {
		ctxtime.Sleep(h.holdsOld, switchGrace)
	}
}

// awaitWritesInFlight waits until no connection has had a write in flight for replyGrace, but at
// most until MaxHandoverDelay after the handover began.
func (s *Sentinel) awaitWritesInFlight(h *Handover) {
	busyAt := h.began.Add(PipelineGap)
	for time.Since(busyAt) < replyGrace && time.Since(h.began) < MaxHandoverDelay {
		if !ctxtime.Sleep(h.holdsOld, handoverPollEvery) {
			return
		}
		if s.node.HasWritesInFlight() {
			busyAt = time.Now()
		}
	}
}

// awaitChange waits until the master has changed, or the leader has changed and there is a master.
// It reports whether that has happened, and whether the master is now this node. It assumes that
// the transfer has failed, and gives up, two election timeouts after the leader's last call of
// PrepareTransfer.
func (s *Sentinel) awaitChange(h *Handover) (changed, isMaster bool) {
	readyAfter := time.Since(h.began)
	for ctxtime.Sleep(h.holdsOld, handoverPollEvery) {
		status := s.node.Status()
		master, _ := s.Refresh()
		if master != nil && (status.LeaderID != h.leader || h.master != nil && master.ID != h.master.ID) {
			return true, master.ID == status.NodeID
		}
		askedAfter := min(time.Duration(h.askedAfter.Load()), maxLeaderDelay)
		timeout := time.Duration(status.SilentMs) * time.Millisecond
		if time.Since(h.began) > max(readyAfter, askedAfter)+timeout {
			break
		}
	}
	return false, false
}
