package client

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
)

// upload lends the body of a request to a transport, which may go on reading after RoundTrip has
// returned. The bytes belong to the caller, who may change them once the call has ended. So the
// transport gets a copy of a small body, and loses its access to a large one.
type upload struct {
	attempt  *attempt
	body     []byte
	isTraced atomic.Bool // the transport reports its connections, through package httptrace

	isUnchecked atomic.Bool // the client has closed a new connection before it carried the token

	mu       sync.Mutex
	isClosed bool
	copies   int32 // how often the transport has begun to read the body
}

// attach sets the body of a request.
func (u *upload) attach(r *http.Request) {
	a := u.attempt
	u.body = a.body
	if len(u.body) == 0 {
		return
	}
	if !a.call.isLarge() {
		u.body = bytes.Clone(u.body)
	}
	r.ContentLength = int64(len(u.body))
	r.GetBody = func() (io.ReadCloser, error) {
		// net/http sends a bytes.Reader in one packet with the header.
		if u.isTraced.Load() && !a.call.isLarge() {
			return io.NopCloser(bytes.NewReader(u.body)), nil
		}
		return io.NopCloser(&uploadReader{upload: u}), nil
	}
	r.Body, _ = r.GetBody()
}

// close ends the upload. fault is the transport's error, or nil. If the transport does not report
// its connections, close estimates on how many of them a write may have been sent, and adds that
// number to the attempt's connections.
func (u *upload) close(fault error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	a := u.attempt
	u.isClosed = a.call.isLarge() || fault != nil // a body that is still unread must stay unsent
	if u.isTraced.Load() || !a.call.write {
		return
	}
	op, _ := errors.AsType[*net.OpError](fault)
	hasNoConnection := op != nil && op.Op == "dial" || makesEndpointUnusable(fault)
	switch {
	case errors.Is(fault, http.ErrServerClosed): // an in-process node had already closed
	// After a failure to connect, a request without an idempotency key was not sent. A request with a
	// key may have been sent on an earlier connection, because the transport resends it.
	case hasNoConnection && a.call.key == "":
	case len(u.body) == 0:
		a.connections.Add(1)
	default:
		a.connections.Add(u.copies)
	}
}

// uploadReader reads one copy of an upload.
type uploadReader struct {
	*upload
	offset int
}

func (r *uploadReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.offset == len(r.body):
		return 0, io.EOF
	case r.isClosed:
		return 0, http.ErrBodyReadAfterClose
	case r.offset == 0:
		r.copies++
	}
	n := copy(p, r.body[r.offset:])
	r.offset += n
	if a := r.attempt; !a.responding.Load() {
		a.unread.Store(int64(len(r.body) - r.offset))
		a.touch()
	}
	return n, nil
}

// tracesConnections reports whether a transport is known to call the hooks of package httptrace.
func tracesConnections(t http.RoundTripper) bool {
	switch t.(type) {
	case *transport, *http.Transport:
		return true
	}
	return false
}
