package sentinel

import (
	"context"
	"sync/atomic"
	"time"
)

// Gate holds back the writes of one connection during a handover, and tells the handover whether
// the connection has a write in flight. Begin, AwaitsPipeline and EndPipeline belong to the
// connection's goroutine; any goroutine may call the other methods.
type Gate struct {
	sentinel   *Sentinel
	opened     time.Time
	inFlight   atomic.Bool // a write of the current pipeline has begun, and does not sleep
	answeredIn *Handover   // the handover during which the last pipeline with a write ended
}

// NewGate returns the gate for a new connection.
func (s *Sentinel) NewGate() *Gate { return &Gate{sentinel: s, opened: time.Now()} }

// InFlight reports whether a write has begun whose reply has not been sent.
func (g *Gate) InFlight() bool { return g.inFlight.Load() }

// Begin marks a write as in flight, unless a handover holds it back. It then returns a channel,
// and the caller must call Begin again when that is closed. Before it holds a pipeline that has
// begun, it calls sendReplies.
func (g *Gate) Begin(sendReplies func() error) (held <-chan struct{}) {
	// The mark comes first, so either the handover sees it, or this write sees the handover.
	continuesPipeline := g.inFlight.Swap(true)
	h, hold := g.hold()
	if h == nil {
		return nil
	}
	// A pipeline may have paused just before the handover, when nothing waited for its rest.
	mayContinuePipeline := time.Since(h.began) < PipelineGap && g.answeredIn != h
	if (continuesPipeline || mayContinuePipeline) && h.waitsForPipelines() {
		return nil
	}
	if continuesPipeline {
		_ = sendReplies() // an error also ends the connection's reads
	}
	g.inFlight.Store(false)
	return hold.Done()
}

// BeginWoken is Begin for a blocking write that has slept. It does not block.
func (g *Gate) BeginWoken() (held <-chan struct{}) {
	g.inFlight.Store(true)
	h, hold := g.hold()
	if h == nil {
		return nil
	}
	g.inFlight.Store(false)
	return hold.Done()
}

// hold returns the handover that holds this connection's writes, and a context that ends when it
// no longer does. Without such a handover it returns nil.
func (g *Gate) hold() (*Handover, context.Context) {
	h := g.sentinel.handover.Load()
	if h == nil {
		return nil, nil
	}
	hold := h.holdsOld
	if g.opened.After(h.began) {
		hold = h.holdsNew
	}
	if hold.Err() != nil {
		return nil, nil
	}
	return h, hold
}

// Withdraw removes the mark of a write that sleeps, or whose connection ends.
func (g *Gate) Withdraw() { g.inFlight.Store(false) }

// AwaitsPipeline reports whether the connection must read on for PipelineGap, before the client
// gets the replies to its writes. Whatever arrives now was sent without waiting for those replies,
// so the client would resend it together with them.
func (g *Gate) AwaitsPipeline() bool {
	h := g.sentinel.handover.Load()
	return h != nil && h.waitsForPipelines() && g.inFlight.Load()
}

// EndPipeline records that the client has been sent all its replies.
func (g *Gate) EndPipeline() {
	if g.inFlight.Load() {
		g.answeredIn = g.sentinel.handover.Load()
		g.inFlight.Store(false)
	}
}
