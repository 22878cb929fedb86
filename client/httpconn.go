package client

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"time"
)

const (
	// maxHeaderBytes bounds the header of a response.
	maxHeaderBytes = 1 << 20
	// largeBodyBytes is the size above which a request is sent by a goroutine of its own. A server may
	// respond without reading such a body, and the socket's buffer may not hold it.
	largeBodyBytes = 16 << 10
)

var errLargeHeader = errors.New("malformed HTTP response: its header is too large")

// conn is a connection of a transport. It has one request at a time.
type conn struct {
	transport *transport
	origin    origin
	socket    net.Conn
	stream    net.Conn // socket, or TLS over it
	in        *bufio.Reader
	out       *bufio.Writer
	isQuiet   func() bool // reports whether the socket is open and has nothing to read
	abort     func()      // closes the socket
	expiry    *time.Timer // closes the connection when it has been idle too long; may be nil

	received int  // bytes of the current response
	inHeader bool // Read is in the response's header, to which maxHeaderBytes applies
}

func newConn(t *transport, o origin, socket, stream net.Conn) *conn {
	c := &conn{transport: t, origin: o, socket: socket, stream: stream, isQuiet: newPeek(socket)}
	c.in, c.out = bufio.NewReader(c), bufio.NewWriter(stream)
	c.abort = func() { socket.Close() }
	return c
}

// Read fills c.in from the stream. It counts the bytes, and fails if a header is too large.
func (c *conn) Read(p []byte) (int, error) {
	if c.inHeader && c.received > maxHeaderBytes {
		return 0, errLargeHeader
	}
	n, err := c.stream.Read(p)
	c.received += n
	return n, err
}

func (c *conn) close() {
	if c.expiry != nil {
		c.expiry.Stop()
	}
	c.socket.Close()
}

// roundTrip sends a request, and reads the header of its response. After an error, it closes the
// connection. Otherwise the connection stays in use until the response's body ends or is closed,
// and then returns to the pool if it can be reused.
func (c *conn) roundTrip(r *http.Request) (*http.Response, error) {
	b := c.hold(r.Context(), time.Time{})
	// The response is read even if sending fails, because it may give the reason.
	if r.ContentLength <= largeBodyBytes {
		b.reusable = c.send(r)
	} else {
		b.reusable, b.sent = true, make(chan bool, 1)
		go func() { b.sent <- c.send(r) }()
	}
	return b.receive(r)
}

// hold prepares c for a request, and returns the responseBody for its response. Until that body is
// released, the end of ctx closes the connection. The deadline, which may be zero, replaces the
// previous request's deadline.
func (c *conn) hold(ctx context.Context, deadline time.Time) *responseBody {
	c.socket.SetDeadline(deadline)
	c.received = 0
	return &responseBody{conn: c, ctx: ctx, detach: context.AfterFunc(ctx, c.abort)}
}

// rebind replaces the context and the deadline that were passed to hold.
func (b *responseBody) rebind(ctx context.Context, deadline time.Time) {
	if b.detach() {
		b.detach = context.AfterFunc(ctx, b.conn.abort)
		b.ctx = ctx
	}
	b.conn.socket.SetDeadline(deadline)
}

// receive returns the response to r, with b as its body. r may be nil.
func (b *responseBody) receive(r *http.Request) (*http.Response, error) {
	response, err := b.conn.receive(r)
	if err != nil {
		b.release(false)
		return nil, cmp.Or(b.ctx.Err(), err)
	}
	b.reusable = b.reusable && !response.Close
	b.body, response.Body = response.Body, b
	return response, nil
}

func (c *conn) send(r *http.Request) bool { return r.Write(c.out) == nil && c.out.Flush() == nil }

// receive reads the header of the final response to r.
func (c *conn) receive(r *http.Request) (*http.Response, error) {
	c.inHeader = true
	defer func() { c.inHeader = false }()
	for {
		response, err := http.ReadResponse(c.in, r)
		if err != nil || response.StatusCode >= http.StatusOK {
			return response, err
		}
	}
}

// responseBody is the body of a response, which holds its connection until it ends. It is not safe
// for concurrent use; cancel the request's context to interrupt a Read.
type responseBody struct {
	conn     *conn // nil after release
	body     io.Reader
	ctx      context.Context
	detach   func() bool // stops ctx from closing the connection; false if it is too late
	sent     chan bool   // for a large request, receives whether it was sent completely
	reusable bool
	err      error // what Read returns after release
}

func (b *responseBody) Read(p []byte) (int, error) {
	if b.conn == nil {
		return 0, cmp.Or(b.err, http.ErrBodyReadAfterClose)
	}
	n, err := b.body.Read(p)
	if b.err = err; err != nil {
		if err != io.EOF {
			b.err = cmp.Or(b.ctx.Err(), err)
		}
		b.release(err == io.EOF)
	}
	return n, b.err
}

// Close closes the connection if the body has not ended, because the rest may be an endless stream.
func (b *responseBody) Close() error {
	if b.conn != nil {
		b.release(b.body == http.NoBody)
	}
	return nil
}

// release returns the connection to the pool if its request and response are both complete, and
// otherwise closes it.
func (b *responseBody) release(ended bool) {
	c := b.conn
	b.conn = nil
	reusable := b.detach() && ended && b.reusable && c.in.Buffered() == 0
	if b.sent != nil {
		c.socket.SetWriteDeadline(time.Unix(1, 0)) // ends a send that the server no longer reads
		reusable = <-b.sent && reusable
	}
	if reusable {
		c.transport.putIdle(c)
	} else {
		c.close()
	}
}
