package web

import (
	"fmt"
	"mime"
	"net/http"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/gateway"
)

// A browser's EventSource reconnects after a network error and after the end of a stream, but any
// status other than 200 closes it for good (WHATWG HTML, 9.2.3). So it must not get the status of a
// transient error. Other clients need that status, to back off or to move to another node.

const (
	// reconnectDelay is how long an EventSource waits between an empty stream and its next request.
	reconnectDelay = 2 * time.Second
	// emptyStreamDuration is how long an empty stream stays open. It paces a client that ignores
	// reconnectDelay.
	emptyStreamDuration = time.Second
)

// isEventSource reports whether a request accepts nothing but server-sent events, as the requests
// of an EventSource do.
func isEventSource(r *http.Request) bool {
	media, _, err := mime.ParseMediaType(strings.Join(r.Header["Accept"], ","))
	return r.Method == http.MethodGet && err == nil && media == streamType[0]
}

// hasStartPosition reports whether a request for a stream names the position at which it starts.
func hasStartPosition(r *http.Request) bool {
	return r.Header.Get("Last-Event-ID") != "" || r.URL.Query().Has("from")
}

// canDefer reports whether deferEventSource works for a request. An abort does not work through a
// proxy, which turns it into a 502. nginx then also avoids the node for 10 s, for all its clients.
func canDefer(r *http.Request) bool { return hasStartPosition(r) || !isForwarded(r) }

// deferEventSource makes an EventSource retry its request later, in place of the transient error e.
//
// If the request names its start position, the response is a stream without events. Otherwise the
// connection is aborted, and the function does not return. A stream would fire the event "open",
// after which the program expects every change, but the retry would start at a later position.
func (x *Exchange) deferEventSource(e *gateway.Error) {
	if !hasStartPosition(x.r) {
		panic(http.ErrAbortHandler)
	}
	if s, ok := x.api.gateway.LocalStatus(); ok && x.isAuthenticated() { // as in every watch
		x.SetNumber("Drystone-Index", s.Applied)
		x.SetNumber("Drystone-Term", s.Term)
	}
	isOverConnectionLimit := x.w.Header()["Connection"] != nil // see checkConnectionLimit
	x.sendStreamHeader()
	// Send no blank line. It would dispatch an event, and so replace the client's last event ID with
	// the ID of this stream, which has none (WHATWG HTML, 9.2.6).
	cause := strings.Join(strings.Fields(string(e.Code)+": "+e.Detail), " ")
	fmt.Fprintf(x.w, "retry: %d\n: %s\n", reconnectDelay.Milliseconds(), cause)
	if isOverConnectionLimit || http.NewResponseController(x.w).Flush() != nil {
		return
	}
	ctxtime.Sleep(x.r.Context(), emptyStreamDuration)
}

// isForwarded reports whether a request has a header that shows that it has come through a proxy.
func isForwarded(r *http.Request) bool {
	for _, name := range [...]string{"Forwarded", "X-Forwarded-For", "X-Real-Ip"} {
		if r.Header[name] != nil {
			return true
		}
	}
	return false
}
