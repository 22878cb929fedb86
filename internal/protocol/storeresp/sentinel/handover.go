package sentinel

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// MaxHandoverDelay is how long the change of the master waits for the writes in flight.
	MaxHandoverDelay = 2 * time.Second
	// maxPipelineDelay is how long a pipeline that has begun may go on. It ends the turn of a client
	// that never pauses, such as one that shares a connection between its callers.
	maxPipelineDelay = time.Second
	// PipelineGap is the silence after which a pipeline counts as complete.
	PipelineGap = 25 * time.Millisecond
	// replyGrace is the time for clients to read their last replies.
	replyGrace = 50 * time.Millisecond
	// switchGrace is the time for clients to notice the new master, and to close their connections.
	switchGrace = 400 * time.Millisecond

	handoverPollEvery = 5 * time.Millisecond
)

// Handover is one planned change of the master. Writes are held back for as long as it lasts.
type Handover struct {
	began time.Time
	ready atomic.Bool // the master may change now

	lasting context.Context
	end     func()
}

// waitsForPipelines reports whether a pipeline that has begun may still go on.
func (h *Handover) waitsForPipelines() bool {
	return time.Since(h.began) < maxPipelineDelay && !h.ready.Load()
}

// Done returns a channel that is closed when the held writes may run.
func (h *Handover) Done() <-chan struct{} { return h.lasting.Done() }

// End lets the held writes run now.
func (h *Handover) End() { h.end() }

// PrepareTransfer holds back new writes, and reports whether the leadership may move now. Call it
// again until it returns true, which takes at most MaxHandoverDelay. It does not block. The writes
// resume by themselves, whether or not the leadership moves.
func (s *Sentinel) PrepareTransfer() bool { return s.BeginHandover().ready.Load() }

// BeginHandover returns the current handover, and starts one if there is none.
func (s *Sentinel) BeginHandover() *Handover {
	s.starting.Lock()
	defer s.starting.Unlock()
	if h := s.handover.Load(); h != nil {
		return h
	}
	h := &Handover{began: time.Now()}
	h.lasting, h.end = context.WithCancel(s.running)
	s.handover.Store(h)
	h.ready.Store(!s.node.HasClients()) // a later client sees the handover
	go s.runHandover(h)
	return h
}

func (s *Sentinel) runHandover(h *Handover) {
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
func (s *Sentinel) awaitWritesInFlight(h *Handover) {
	busyAt := h.began.Add(PipelineGap)
	for time.Since(busyAt) < replyGrace && time.Since(h.began) < MaxHandoverDelay {
		if !sleep(h.lasting, handoverPollEvery) {
			return
		}
		if s.node.HasWritesInFlight() {
			busyAt = time.Now()
		}
	}
}

// awaitOtherLeader reports whether the sentinels have a master under another leader. It gives up
// after two election timeouts, by which time the transfer has failed.
func (s *Sentinel) awaitOtherLeader(h *Handover) bool {
	for began := time.Now(); sleep(h.lasting, handoverPollEvery); {
		status := s.node.Status()
		if master, _ := s.Refresh(); master != nil && status.LeaderID != status.NodeID {
			return true
		}
		if time.Since(began) > time.Duration(status.SilentMs)*time.Millisecond {
			break
		}
	}
	return false
}

// sleep reports whether the time has passed before ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
