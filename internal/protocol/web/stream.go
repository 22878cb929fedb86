package web

import (
	"context"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// KeepAliveInterval is how long a stream of server-sent events may be silent before it sends
// KeepAlive.
const KeepAliveInterval = 15 * time.Second

// KeepAlive is an empty comment line in a stream of server-sent events. Clients ignore it.
var KeepAlive = webjson.Literal([]byte(":\n\n"))

// A stream is closed if its client reads nothing for streamTimeoutFactor times API.writeTimeout.
const streamTimeoutFactor = 6

// revocationGrace is how long the stream of a revoked token has to end cleanly.
const revocationGrace = time.Second

var streamType = []string{"text/event-stream"}

// StartStream starts a response of server-sent events. The context ends when the client
// disconnects, its token is revoked, or the node starts to shut down. ok is false for a HEAD
// request, whose response is complete.
func (x *Exchange) StartStream() (ctx context.Context, end func(), ok bool) {
	x.sendStreamHeader()
	if x.r.Method == http.MethodHead {
		return nil, nil, false
	}
	ctx, cancel := x.Call.UntilRevoked(x.r.Context())
	stop := context.AfterFunc(x.api.gateway.Draining(), cancel)
	stopInterrupt := x.interruptAfter(x.Call.Revocation(), revocationGrace)
	return ctx, func() { stopInterrupt(); stop(); cancel() }, true
}

func (x *Exchange) sendStreamHeader() {
	h := x.Writer().Header()
	h["Content-Type"], h["X-Content-Type-Options"] = streamType, noSniff
	h["X-Accel-Buffering"] = []string{"no"} // otherwise nginx would buffer the events
	x.w.WriteHeader(http.StatusOK)
}

// SendEvents writes server-sent events and flushes them. It returns false if the client has stopped
// reading, if its token was revoked, or if abort is canceled.
func (x *Exchange) SendEvents(abort context.Context, events webjson.Renderer) bool {
	c := http.NewResponseController(x.w)
	return events.Stream(func(piece []byte) bool {
		_ = c.SetWriteDeadline(time.Now().Add(streamTimeoutFactor * x.api.writeTimeout))
		// Check abort only after setting the deadline. InterruptOn aborts a write by setting a deadline
		// in the past, and the line above may just have overwritten that deadline.
		if abort.Err() != nil || x.Call.Revoked() {
			return false
		}
		_, err := x.w.Write(piece)
		return err == nil
	}) && c.Flush() == nil
}

// InterruptOn makes a blocked SendEvents fail when abort is canceled. Call stop before the handler
// returns.
func (x *Exchange) InterruptOn(abort context.Context) (stop func()) {
	return x.interruptAfter(abort, 0)
}

func (x *Exchange) interruptAfter(abort context.Context, grace time.Duration) (stop func()) {
	done := make(chan struct{})
	cancel := context.AfterFunc(abort, func() {
		defer close(done)
		_ = http.NewResponseController(x.w).SetWriteDeadline(time.Now().Add(grace))
	})
	return func() {
		if !cancel() {
			<-done
		}
	}
}

// FailEventID sends the error for an invalid Last-Event-ID header.
func (x *Exchange) FailEventID() bool {
	return x.Failf(gateway.CodeBadRequest, "The Last-Event-ID is %s; it must be an ID that this "+
		"route has sent with an event.", words.Quote(x.r.Header.Get("Last-Event-ID")))
}
