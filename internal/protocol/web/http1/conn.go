package http1

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"time"
)

// lingerTimeout is how long the server keeps reading from a connection that it wants to close
// before the request body has fully arrived. Closing a socket with unread bytes resets the
// connection, and the client might lose the response.
const lingerTimeout = 500 * time.Millisecond

// conn is a client connection. Either the connection loop or net/http uses it, never both.
type conn struct {
	server *Server
	socket net.Conn
	source source
	in     *bufio.Reader // a buffered reader over the field source
	ctx    connContext

	// idle is true while the loop waits for a request. The loop clears it before it serves a request,
	// and Shutdown clears it before it closes the connection. Both use CompareAndSwap, so only one of
	// them proceeds.
	idle       atomic.Bool
	lastMethod string // the method of the loop's previous request; "" on a new connection

	request  *http.Request
	head     head
	body     body
	response response
}

func newConn(s *Server, socket net.Conn) *conn {
	c := &conn{server: s, socket: socket, source: source{socket: socket}}
	c.in = bufio.NewReader(&c.source)
	ctx := context.WithValue(context.Background(), http.LocalAddrContextKey, socket.LocalAddr())
	c.ctx.Context, c.ctx.cancel = context.WithCancel(s.ConnContext(ctx, socket))
	c.ctx.conn, c.body.conn, c.response.conn = c, c, c
	c.request = (&http.Request{RemoteAddr: socket.RemoteAddr().String()}).WithContext(&c.ctx)
	return c
}

// run is the connection loop. It serves plain requests until it closes the connection or hands it
// over to net/http. first is a request whose head net/http has read, or nil.
func (c *conn) run(first *http.Request) {
	handedOver := false
	defer func() {
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			c.server.ErrorLog.Printf("http: panic serving %s: %v\n%s", c.request.RemoteAddr, p,
				debug.Stack())
		}
		if !handedOver {
			c.end()
		}
	}()
	if first != nil && !c.serve(first) {
		return
	}
	for c.awaitRequest() {
		buffered, _ := c.in.Peek(c.in.Buffered())
		length := c.head.parse(buffered, c.request)
		if length == 0 || !c.server.Accepts(c.request) {
			handedOver = c.handOver()
			return
		}
		c.in.Discard(length)
		c.server.OnIdle(c.socket)
		if !c.serve(c.request) {
			return
		}
	}
}

// awaitRequest waits for the first bytes of a request. It returns false if the connection must be
// closed. It uses the same timeouts, and waits for the same number of bytes, as net/http.
func (c *conn) awaitRequest() bool {
	timeout, count := c.server.IdleTimeout, 4
	if c.lastMethod == "" {
		timeout, count = c.server.ReadHeaderTimeout, 1
	}
	c.socket.SetReadDeadline(time.Now().Add(timeout))
	if c.idle.Store(true); c.server.closing.Load() {
		return false
	}
	start, err := c.in.Peek(count)
	if c.lastMethod == http.MethodPost { // old clients send an empty line after the body
		c.in.Discard(len(start) - len(bytes.TrimLeft(start, "\r\n")))
	}
	return err == nil && c.idle.CompareAndSwap(true, false)
}

// serve runs the handler for a request whose head has been read, and sends the response. It reports
// whether the connection can be reused.
func (c *conn) serve(r *http.Request) bool {
	c.lastMethod, c.body.left, r.Body = r.Method, int(r.ContentLength), http.NoBody
	if c.body.left > 0 {
		r.Body = &c.body
	}
	if !c.body.hasArrived() {
		c.socket.SetReadDeadline(time.Time{}) // the handler sets its own deadline for the body
	}
	c.response.reset()
	c.ctx.setBodyRead(c.body.left == 0)
	c.server.Handler.ServeHTTP(&c.response, r)
	reusable := c.response.finish()
	c.ctx.stopWatching()
	if !c.body.hasArrived() {
		c.linger()
		return false
	}
	c.in.Discard(c.body.left)
	if reusable {
		c.server.OnIdle(c.socket)
	}
	return reusable
}

// linger signals the end of the response, and waits a short time for the rest of the request.
func (c *conn) linger() {
	c.closeWrite()
	c.socket.SetReadDeadline(time.Now().Add(lingerTimeout))
	c.in.Discard(c.body.left)
}

func (c *conn) closeWrite() error {
	if socket, ok := c.socket.(interface{ CloseWrite() error }); ok {
		return socket.CloseWrite()
	}
	return nil
}

// end closes the connection between two responses. Some sockets have a method End, which signals an
// orderly close to the client. End may block, so for such a socket a new goroutine calls End and
// then closes the socket.
func (c *conn) end() error {
	socket, ok := c.socket.(interface{ End() })
	if !ok {
		return c.close()
	}
	c.ctx.cancel()
	go func() {
		socket.End()
		c.close()
	}()
	return nil
}

// close closes the connection. Any goroutine may call it, more than once.
func (c *conn) close() error {
	defer c.server.remove(c)
	c.ctx.cancel()
	return c.socket.Close()
}

// body is the body of the request that the loop is serving.
type body struct {
	conn *conn
	left int // bytes that the handler has not read
}

func (b *body) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	n, err := b.conn.in.Read(p[:min(len(p), b.left)])
	if b.left -= n; b.left == 0 {
		b.conn.ctx.setBodyRead(true)
		return n, io.EOF
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (b *body) Close() error { return nil }

func (b *body) hasArrived() bool {
	return b.left == 0 || b.left <= b.conn.in.Buffered()+len(b.conn.source.unread)
}

// BodyHasArrived reports whether the body of a request is known to be in memory, so that reading it
// cannot block and needs no deadline.
func BodyHasArrived(r *http.Request) bool {
	b, ok := r.Body.(*body)
	return ok && b.hasArrived()
}
