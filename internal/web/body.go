package web

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/words"
)

// ReadBody reads the whole body, within the request's deadline, the size limit for its encoding and
// the byte budget.
func (x *Exchange) ReadBody(encoding gateway.Encoding) ([]byte, bool) {
	if !x.Begin() {
		return nil, false
	}
	compression := strings.Join(x.r.Header["Content-Encoding"], ", ")
	if compression != "" && !strings.EqualFold(compression, "identity") {
		return nil, x.Failf(gateway.CodeMediaType, "The Content-Encoding is %s; send the body "+
			"uncompressed.", words.Quote(compression))
	}
	if !x.hasBody() {
		return nil, true
	}
	g := x.api.gateway
	if n := x.r.ContentLength; n > 0 && !x.Check(g.CheckBodySize(encoding, uint64(n))) {
		return nil, false
	}
	body, e := x.receiveBody(encoding)
	if !x.Check(e) || !x.Check(g.CheckBodySize(encoding, uint64(len(body)))) {
		return nil, false
	}
	x.bodyEnded = true
	x.Call.HoldBody(cap(body))
	return body, true
}

func (x *Exchange) hasBody() bool { return x.r.Body != nil && x.r.Body != http.NoBody }

// initialBodyBytes is the most that is allocated for a body before any of it has arrived.
const initialBodyBytes = 4 << 10

// receiveBody reads to the end of the body, or until it is known to be too large. The buffer
// doubles as bytes arrive, so a length that was only announced costs nothing.
func (x *Exchange) receiveBody(encoding gateway.Encoding) (body []byte, e *gateway.Error) {
	defer x.setBodyDeadline()()
	if conn := connOf(x.r.Context()); conn != nil {
		conn.SetUploading(true)
		defer conn.SetUploading(false)
	}
	announced := x.r.ContentLength // -1: unknown
	for int64(len(body)) != announced {
		if len(body) == cap(body) {
			total := announced
			if announced < 0 {
				limit, ok := x.api.gateway.BodyLimit(encoding, uint64(len(body)))
				if !ok {
					return body, nil
				}
				total = int64(limit) + 1
			}
			size := min(total, max(initialBodyBytes, 2*int64(len(body))))
			if e := x.Call.ClaimBody(x.r.Context(), size, total); e != nil {
				x.r.Header.Del("Expect") // the client may be sending already: let discardBody read the rest
				return nil, e
			}
			body = append(make([]byte, 0, size), body...)
		}
		n, err := x.r.Body.Read(body[len(body):cap(body)])
		switch body = body[:len(body)+n]; {
		case err == io.EOF && int64(len(body)) >= announced:
			return body, nil
		case err != nil:
			return nil, x.brokenBody(err)
		}
	}
	return body, nil
}

// shutdownBodyTimeout is how long an upload may continue once the node starts to shut down. The
// node must refuse the request before it closes the connections.
const shutdownBodyTimeout = 200 * time.Millisecond

// setBodyDeadline applies the request's deadline to the connection. net/http clears it at the end
// of the body. Errors are ignored: they mean that the response has no connection.
func (x *Exchange) setBodyDeadline() (stop func() bool) {
	c, deadline := http.NewResponseController(x.w), x.Call.Deadline()
	_ = c.SetReadDeadline(deadline)
	return context.AfterFunc(x.api.gateway.Draining(), func() {
		if soon := time.Now().Add(shutdownBodyTimeout); soon.Before(deadline) {
			_ = c.SetReadDeadline(soon)
		}
	})
}

// brokenBody returns the error for a failed read of the body, and marks the connection for closing.
func (x *Exchange) brokenBody(err error) *gateway.Error {
	x.bodyEnded = true
	x.w.Header()["Connection"] = headerClose
	late := errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
	switch {
	case late && x.api.gateway.IsDraining() && !x.Call.Expired():
		return x.Call.Refusal(api.CodeDraining)
	case late:
		return gateway.NewError(gateway.CodeBodyTimeout, "")
	}
	return gateway.NewError(gateway.CodeBadRequest, "The body ended before its announced length.")
}

// Limits for discarding an unread body: its size, and the time for each piece.
const (
	maxDiscardBytes     = 64 << 20
	discardPieceBytes   = 256 << 10
	discardPieceTimeout = time.Second
)

// discardBody reads the rest of the body before a response is sent. Most clients send the whole
// request before they read, and would see a connection reset instead of the response if the
// connection were closed on unread bytes. net/http would also discard it, but without a timeout.
// If the body is too large or too slow, the response closes the connection.
func (x *Exchange) discardBody() {
	if x.bodyEnded || !x.hasBody() {
		return
	}
	x.bodyEnded = true
	// A client that sent Expect is still waiting for permission to send its body.
	if x.r.Header.Get("Expect") != "" || x.r.ContentLength > maxDiscardBytes || !x.readToEnd() {
		x.w.Header()["Connection"] = headerClose
	}
}

// readToEnd discards the body, and reports whether it has reached the end in time.
func (x *Exchange) readToEnd() bool {
	if !x.begun {
		x.readTimeout() // if the header is invalid, the default stays
	}
	for range maxDiscardBytes / discardPieceBytes {
		if x.api.gateway.IsDraining() {
			return false
		}
		timeout := min(discardPieceTimeout, time.Until(x.Call.Deadline()))
		_ = http.NewResponseController(x.w).SetReadDeadline(time.Now().Add(timeout))
		if _, err := io.CopyN(io.Discard, x.r.Body, discardPieceBytes); err != nil {
			return err == io.EOF
		}
	}
	return false
}
