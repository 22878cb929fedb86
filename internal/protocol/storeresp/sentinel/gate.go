package sentinel

import (
	"sync/atomic"
	"time"
)

// Gate holds back the writes of one connection during a handover, and tells the handover whether
// the connection has a write in flight. Begin, AwaitsPipeline and EndPipeline belong to the
// connection's goroutine; any goroutine may call the other methods.
type Gate struct {
	sentinel   *Sentinel
	inFlight   atomic.Bool // a write of the current pipeline has begun, and does not sleep
	answeredIn *Handover   // the handover during which the last pipeline with a write ended
}

// NewGate returns the gate for a new connection.
func (s *Sentinel) NewGate() *Gate { return &Gate{sentinel: s} }

// InFlight reports whether a write has begun whose reply has not been sent.
func (g *Gate) InFlight() bool { return g.inFlight.Load() }

// Begin marks a write as in flight, unless a handover holds it back. It then returns that handover,
// and the caller must call Begin again when that is done. Before it holds a pipeline that has
// begun, it calls sendReplies.
func (g *Gate) Begin(sendReplies func() error) (holder *Handover) {
	// The mark comes first, so either the handover sees it, or this write sees the handover.
	continuesPipeline := g.inFlight.Swap(true)
	h := g.sentinel.handover.Load()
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
	return h
}

// BeginWoken is Begin for a blocking write that has slept. It does not block.
func (g *Gate) BeginWoken() (holder *Handover) {
	g.inFlight.Store(true)
	h := g.sentinel.handover.Load()
	if h != nil {
		g.inFlight.Store(false)
	}
	return h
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
