package web

import (
	"net/http"
	"strconv"
	"sync"
	"time"
)

// JSON needs up to six bytes for one byte of a value, so a large reply is never built whole. It is
// rendered into one buffer, which is sent and reused whenever it is full.

const (
	pieceBytes = 32 << 10 // a buffer is sent when it has this many bytes
	stepBytes  = 3 << 10  // of a value are encoded at a time; base64 needs a multiple of 3
)

// renderer appends a body to dst, and calls out.flush between its parts. sendRendered may call it
// twice, and it must then append the same bytes.
type renderer func(dst []byte, out *pieces) []byte

// literal renders bytes as they are.
func literal(parts ...[]byte) renderer {
	return func(dst []byte, out *pieces) []byte {
		for _, part := range parts {
			for len(part) > 0 && !out.failed {
				n := min(len(part), pieceBytes/2)
				dst, part = out.flush(append(dst, part[:n]...)), part[n:]
			}
		}
		return dst
	}
}

// pieces takes the full buffers of a renderer.
type pieces struct {
	take   func(piece []byte) bool // nil: they are only counted
	bytes  int                     // in all pieces so far
	failed bool                    // take has returned false
}

// flush passes dst on if it is full, and returns the buffer to go on with.
func (p *pieces) flush(dst []byte) []byte {
	if len(dst) < pieceBytes {
		return dst
	}
	p.bytes += len(dst)
	p.failed = p.failed || p.take != nil && !p.take(dst)
	return dst[:0]
}

// buffers have room for a piece and for one more step of a value.
var buffers = sync.Pool{New: func() any { return new([pieceBytes + 7*stepBytes]byte) }}

// withBuffer calls use with an empty buffer, which use must not keep.
func withBuffer(use func(dst []byte)) {
	buffer := buffers.Get().(*[pieceBytes + 7*stepBytes]byte)
	defer buffers.Put(buffer)
	use(buffer[:0])
}

// inPieces passes a body to take, piece by piece, and reports whether take accepted all of it.
func inPieces(body renderer, take func(piece []byte) bool) (ok bool) {
	withBuffer(func(dst []byte) {
		out := pieces{take: take}
		rest := body(dst, &out)
		ok = !out.failed && take(rest)
	})
	return ok
}

// sendRendered sends a whole reply. A body of several pieces is rendered twice, first to find its
// Content-Length.
func (x *Exchange) sendRendered(status int, contentType []string, body renderer) {
	var out pieces
	length := 0
	withBuffer(func(dst []byte) {
		rest := body(dst, &out)
		if length = out.bytes + len(rest); out.bytes == 0 {
			x.Send(status, contentType, rest)
		}
	})
	if out.bytes > 0 && x.sendHeader(status, contentType, length) {
		x.writeLarge(body)
	}
}

// Send sends a whole reply.
func (x *Exchange) Send(status int, contentType []string, body []byte) {
	switch {
	case !x.sendHeader(status, contentType, len(body)):
	case len(body) <= pieceBytes: // it fits into the connection's buffers
		x.w.Write(body)
	default:
		x.writeLarge(literal(body))
	}
}

// sendHeader begins a reply, and reports whether the client wants its body.
func (x *Exchange) sendHeader(status int, contentType []string, length int) bool {
	x.conclude()
	x.sent = true
	h := x.w.Header()
	h["Content-Type"] = contentType
	h["X-Content-Type-Options"] = noSniff
	h["Content-Length"] = []string{strconv.Itoa(length)}
	x.w.WriteHeader(status)
	return x.r.Method != http.MethodHead
}

// replyPatience is how long a client may take for each MiB of its reply, which is held until then.
const replyPatience = 5 * time.Second

// writeLarge sends a body, unless the client falls behind the pace of replyPatience. An error means
// that the client is gone, so there is nobody to report it to.
func (x *Exchange) writeLarge(body renderer) {
	c, began, written := http.NewResponseController(x.w), time.Now(), 0
	sent := inPieces(body, func(piece []byte) bool {
		written += len(piece)
		_ = c.SetWriteDeadline(began.Add(time.Duration(2+written>>20) * x.api.replyPatience))
		_, err := x.w.Write(piece)
		return err == nil
	})
	if sent {
		_ = c.SetWriteDeadline(time.Time{}) // the connection may be kept
	}
}
