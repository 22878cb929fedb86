package web

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/http1"
)

// ReadBody reads the whole request body. It fails if the deadline passes, if the body exceeds the
// size limit for its encoding, or if the node's memory budget for requests cannot hold it.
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
// doubles as bytes arrive, so a client cannot use up memory by only announcing a large
// Content-Length.
func (x *Exchange) receiveBody(encoding gateway.Encoding) (body []byte, e *gateway.Error) {
	if !http1.BodyHasArrived(x.r) {
		defer x.setBodyDeadline()()
	}
	if x.conn != nil {
		x.conn.SetUploading(true)
		defer x.conn.SetUploading(false)
	}
	announced := x.r.ContentLength // -1 if the length is unknown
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
				// The client may already be sending the body. Remove the Expect header, because discardBody
				// does not drain the body of a request that has one.
				x.r.Header.Del("Expect")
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

// shutdownBodyTimeout is how long an upload may continue once the node starts to shut down. It is
// short, so that the client gets an error response before the node closes the connection.
const shutdownBodyTimeout = 200 * time.Millisecond

// setBodyDeadline sets the connection's read deadline to the request's deadline, and shortens it if
// the node starts to shut down before stop is called. The deadline has no effect once the body
// has been read. Errors are ignored: they only occur without a network connection.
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
	return gateway.NewError(gateway.CodeBadRequest,
		"The request body is truncated, or its chunked encoding is invalid.")
}

// An unread request body is discarded in chunks. These constants limit the bytes discarded in
// total, and the time that each chunk may take to arrive.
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

// readToEnd discards the rest of the body, and reports whether it reached the end within the time
// and size limits.
func (x *Exchange) readToEnd() bool {
	if !x.begun {
		x.readTimeout() // an invalid Drystone-Timeout leaves the default timeout in place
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
