package web

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// The content types of responses, as header values that need no allocation.
var (
	JSONType  = []string{"application/json"}
	TextType  = []string{"text/plain; charset=utf-8"}
	BytesType = []string{"application/octet-stream"}
)

// Other constant header values.
var (
	problemType = []string{"application/problem+json"}
	retryAfter  = []string{"1"} // in seconds; Retry-After allows no fractions
	noStore     = []string{"no-store"}
	noSniff     = []string{"nosniff"}
	headerTrue  = []string{"true"}
	headerClose = []string{"close"}
)

// Writer returns the underlying ResponseWriter, for a response that the Send methods cannot
// produce, such as a stream. It first discards any unread request body.
func (x *Exchange) Writer() http.ResponseWriter {
	x.discardBody()
	if x.api.gateway.IsDraining() { // the client should not reuse a connection that is about to close
		x.w.Header()["Connection"] = headerClose
	}
	x.responded = true
	return x.w
}

// SendStatus sends a response without a body.
func (x *Exchange) SendStatus(status int) { x.Writer().WriteHeader(status) }

// Send sends a complete response.
func (x *Exchange) Send(status int, contentType []string, body []byte) {
	switch {
	case !x.sendHeader(status, contentType, len(body)):
	case len(body) <= webjson.PieceBytes: // a small body fits in buffers, and needs no deadline
		x.w.Write(body)
	default:
		x.writeLarge(webjson.Literal(body))
	}
}

// sendJSON sends a value with status 200.
func (x *Exchange) sendJSON(value any) {
	body, err := json.Marshal(value)
	assert(err == nil, "web: a response cannot be encoded")
	x.Send(http.StatusOK, JSONType, append(body, '\n'))
}

// SendRendered sends a complete response without holding all of it in memory. A body larger than
// one buffer is rendered twice: once to compute its Content-Length, and once to send it.
func (x *Exchange) SendRendered(status int, contentType []string, body webjson.Renderer) {
	length, sent := body.Measure(func(whole []byte) { x.Send(status, contentType, whole) })
	if !sent && x.sendHeader(status, contentType, length) {
		x.writeLarge(body)
	}
}

// sendHeader sends the status and headers. It reports whether a body must follow, which is false
// for a HEAD request.
func (x *Exchange) sendHeader(status int, contentType []string, length int) bool {
	h := x.Writer().Header()
	h["Content-Type"], h["X-Content-Type-Options"] = contentType, noSniff
	x.SetNumber("Content-Length", uint64(length))
	x.w.WriteHeader(status)
	return x.r.Method != http.MethodHead
}

// defaultWriteTimeout is how long a client may take to read each MiB of a response. A limit is
// needed because the reply counts against the node's memory budget until it has been sent.
const defaultWriteTimeout = 5 * time.Second

// writeLarge sends a body, and gives up on a client that reads too slowly. It ignores errors: they
// mean that the client is gone.
func (x *Exchange) writeLarge(body webjson.Renderer) {
	c, began, written := http.NewResponseController(x.w), time.Now(), 0
	sent := body.Stream(func(piece []byte) bool {
		written += len(piece)
		_ = c.SetWriteDeadline(began.Add(time.Duration(2+written>>20) * x.api.writeTimeout))
		_, err := x.w.Write(piece)
		return err == nil
	})
	if sent {
		_ = c.SetWriteDeadline(time.Time{}) // clear it: the connection may be reused
	}
}
