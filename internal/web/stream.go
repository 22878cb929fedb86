package web

import (
	"context"
	"net/http"
	"time"
)

// Server-sent events: a reply that goes on for as long as the client listens.

// streamSilence is after how long without an event a sign of life is sent.
const streamSilence = 15 * time.Second

// streamTimeoutFactor is how many times replyPatience a client may take no events.
const streamTimeoutFactor = 6

var streamType = []string{"text/event-stream"}

// stream begins the reply. The context ends when the client leaves, or the node is about to. It is
// false if the client wants no events, but to hear of them.
func (x *Exchange) stream() (ctx context.Context, end func(), ok bool) {
	h := x.Writer().Header()
	h["Content-Type"], h["X-Content-Type-Options"] = streamType, noSniff
	h["X-Accel-Buffering"] = []string{"no"} // or a proxy would wait for more
	x.w.WriteHeader(http.StatusOK)
	if x.r.Method == http.MethodHead {
		return nil, nil, false
	}
	ctx, cancel := context.WithCancel(x.r.Context())
	stop := context.AfterFunc(x.api.draining, cancel)
	return ctx, func() { stop(); cancel() }, true
}

// send sends events at once, in pieces. It returns false if the client takes nothing any more, or
// when abort ends.
func (x *Exchange) send(abort context.Context, events renderer) bool {
	c := http.NewResponseController(x.w)
	return inPieces(events, func(piece []byte) bool {
		_ = c.SetWriteDeadline(time.Now().Add(streamTimeoutFactor * x.api.replyPatience))
		if abort.Err() != nil { // checked second, or the line above could undo interruptOn
			return false
		}
		_, err := x.w.Write(piece)
		return err == nil
	}) && c.Flush() == nil
}

// interruptOn makes a blocked send fail when abort ends. Call stop before the handler returns.
func (x *Exchange) interruptOn(abort context.Context) (stop func()) {
	done := make(chan struct{})
	cancel := context.AfterFunc(abort, func() {
		defer close(done)
		_ = http.NewResponseController(x.w).SetWriteDeadline(time.Now())
	})
	return func() {
		if !cancel() {
			<-done
		}
	}
}
