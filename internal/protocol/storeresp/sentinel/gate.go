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
	sentinel *Sentinel
	opened   time.Time
	// inFlight is set once the current pipeline has begun a write, except while that write waits for
	// an item.
	inFlight   atomic.Bool
	answeredIn *Handover // the handover during which the last pipeline with a write ended
}

// NewGate returns the gate for a new connection.
func (s *Sentinel) NewGate() *Gate { return &Gate{sentinel: s, opened: time.Now()} }

// InFlight reports whether a write has begun whose reply has not been sent.
func (g *Gate) InFlight() bool { return g.inFlight.Load() }

// Begin marks a write as in flight, and returns nil. If a handover holds the write back, Begin
// returns a channel instead, and the caller must call Begin again when that channel is closed. If
// the pipeline has already run a write, Begin calls sendReplies before it holds back the rest.
func (g *Gate) Begin(sendReplies func() error) (held <-chan struct{}) {
	// Set inFlight before looking for a handover, so that either the handover sees the flag, or this
	// write sees the handover.
	continuesPipeline := g.inFlight.Swap(true)
	h, hold := g.hold()
	if h == nil {
		return nil
	}
	// A write in the first moments of a handover may be the rest of a pipeline whose first part was
	// answered just before it. Outside a handover, a connection replies without waiting for the rest.
	mayContinuePipeline := time.Since(h.began) < PipelineGap && g.answeredIn != h
	if (continuesPipeline || mayContinuePipeline) && h.waitsForPipelines() {
		return nil
	}
	if continuesPipeline {
		_ = sendReplies() // if this fails, the connection's next read fails too
	}
	g.inFlight.Store(false)
	return hold.Done()
}

// BeginWoken is like Begin, for a blocking write that has been woken from its wait queue. It sends
// no replies, so it does not block.
func (g *Gate) BeginWoken() (held <-chan struct{}) {
	g.inFlight.Store(true)
	h, hold := g.hold()
	if h == nil {
		return nil
	}
	g.inFlight.Store(false)
	return hold.Done()
}

// hold returns the handover that is holding back this connection's writes, and a context that ends
// when the writes may run. It returns nil if the writes are not held back.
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

// Withdraw marks the connection's write as no longer in flight. Call it when the write starts to
// wait for an item, or when the connection ends.
func (g *Gate) Withdraw() { g.inFlight.Store(false) }

// AwaitsPipeline reports whether a handover requires the connection to keep reading for PipelineGap
// before it sends the replies to its writes. Commands that arrive in that time belong to the same
// pipeline. If the handover held them back, the client would resend the whole pipeline, including
// the writes that were already applied.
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
