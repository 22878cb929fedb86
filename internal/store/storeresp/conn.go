package storeresp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/budget"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/resp"
	"github.com/drystone-store/drystone/internal/sockets"
)

const (
	// requestTimeout is shorter than the timeouts after which clients resend a command, the shortest
	// of which is 3 s. So they get UNKNOWN first.
	requestTimeout = 2500 * time.Millisecond

	handshakeTimeout = 5 * time.Second
	// uploadTimeout is how long a large command may take to arrive, while it holds memory.
	uploadTimeout = 30 * time.Second
	// pipelineGap is the silence after which a refused pipeline counts as complete.
	pipelineGap = 10 * time.Millisecond
	// maxRefusalDelay is how long a client that never pauses waits for the first refusal.
	maxRefusalDelay = 250 * time.Millisecond

	// commandCopies is how often a command is in memory: as arguments, as a step, as a request, and in
	// a batch of the log.
	commandCopies = 4
)

// conn is a client connection. Other goroutines may use only id, began, socket and shown.
type conn struct {
	server *Server
	id     int64
	began  time.Time
	shown  atomic.Pointer[clientInfo]

	socket *socket
	stream io.ReadWriter // socket, or TLS over it
	in     resp.Reader
	out    resp.Writer

	claim    budget.Claim // for a large command
	uploadBy time.Time    // when that must have arrived; zero if there is none

	token     string
	principal gateway.Principal
	plain     bool // the port has TLS, and the client does not use it

	pipeline  batch // the commands that have arrived, and have no reply yet
	multi     transaction
	plan      plan           // of the current command
	call      *gateway.Call  // reused
	format    formatter      // reused
	refusal   *gateway.Error // the reply to all commands until the input pauses; nil: there is none
	refusedAt time.Time      // when refusal was set
	closing   bool           // close once the replies have been sent
}

func newConn(s *Server, tcp *gateway.Conn, id int64) *conn {
	budget := s.Gateway.Budget()
	c := &conn{
		server: s, id: id, began: time.Now(), claim: budget.Claim(),
		socket: &socket{Conn: tcp, claim: budget.Claim()},
	}
	c.stream, c.multi.claim = c.socket, budget.Claim()
	c.in = resp.Reader{Source: c, Admit: c.admit}
	c.shown.Store(&clientInfo{protocol: 2})
	c.authenticate("")
	return c
}

func (c *conn) serve() {
	defer c.close()
	c.socket.SetIdle(true)
	refusal, err := c.handshake()
	if err != nil {
		return
	}
	c.out.Sink = c.stream
	if e := c.socket.CheckLimit(); e != nil {
		refusal = "ERR max number of clients reached. " + e.Detail
	}
	if refusal != "" {
		c.out.Error(refusal)
		c.closing = true
	}
	for !c.closing && c.out.Err() == nil {
		arguments, err := c.in.Next()
		dropped, isDropped := errors.AsType[*resp.DroppedError](err)
		malformed, isMalformed := errors.AsType[resp.ProtocolError](err)
		switch {
		case err == nil:
			c.handle(arguments)
		case isDropped:
			c.reject(dropped.Cause)
		case isMalformed:
			c.flushPipeline()
			c.out.Error("ERR " + malformed.Error())
			c.closing = true
		default:
			return
		}
		c.afterCommand()
	}
	if c.out.Flush() == nil {
		c.endTLS()
		sockets.Linger(c.socket.Conn)
	}
}

// afterCommand executes the pipeline early if it holds much memory.
func (c *conn) afterCommand() {
	if c.uploadBy.IsZero() && c.pipeline.bytes() < resp.FreeBytes {
		return
	}
	c.flushPipeline()
	c.uploadBy = time.Time{}
	c.socket.SetUploading(false)
	c.claim.Release()
}

func (c *conn) close() {
	if p := recover(); p != nil {
		c.server.Log.Error("a Redis command panicked", "panic", fmt.Sprint(p),
			"stack", string(debug.Stack()))
	}
	if c.call != nil && c.call.Operation != nil {
		c.call.Finish()
	}
	c.claim.Release()
	c.multi.claim.Release()
	c.endTLS()
	c.socket.claim.Release()
	c.socket.Close()
}

// endTLS sends TLS's closure alert, without which OpenSSL reports the end as an error.
func (c *conn) endTLS() {
	if secure, ok := c.stream.(*tls.Conn); ok && c.out.Err() == nil {
		_ = secure.CloseWrite() // the connection is closed anyway
	}
}

// handshake runs the TLS handshake if the port has TLS. It returns the error to send to a client
// that must use TLS, and does not.
func (c *conn) handshake() (refusal string, err error) {
	if c.server.TLS == nil {
		return "", nil
	}
	c.socket.SetReadDeadline(time.Now().Add(handshakeTimeout))
	isTLS, err := sockets.BeginsWithTLS(c.socket.Conn)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded) && c.server.Plain != nil:
		// A pool may open a plain connection long before its first command.
	case err != nil:
		return "", err
	case isTLS:
		secure := tls.Server(c.socket, c.server.TLS)
		c.stream = secure
		if err = secure.Handshake(); err != nil && strings.Contains(err.Error(), "tls: ") {
			c.server.authFailures.Handshake.Add(1)
			c.server.warn("a TLS handshake on the Redis port failed", "client", c.socket.RemoteAddr(),
				"cause", err)
			sockets.Linger(c.socket.Conn) // so that the client receives the alert with the reason
		}
		return "", err
	case c.server.Plain == nil:
		c.server.authFailures.Handshake.Add(1)
		return "ERR this port requires TLS: connect with rediss://, or with redis-cli --tls", nil
	}
	c.plain = true
	return "", nil
}

// Read is the source of c.in, which has parsed all commands that have arrived. So Read first
// executes them, and sends their replies.
func (c *conn) Read(p []byte) (int, error) {
	c.flushPipeline()
	if c.refusal != nil {
		if n, err := c.readRefused(p); n > 0 || err != nil {
			return n, err
		}
	}
	if err := c.out.Flush(); err != nil {
		return 0, err
	}
	c.socket.SetReadDeadline(c.uploadBy)
	c.socket.SetIdle(c.uploadBy.IsZero())
	n, err := c.stream.Read(p)
	c.socket.SetIdle(false)
	return n, err
}

// readRefused reads the rest of a refused pipeline, before the client gets the first refusal and
// may begin to retry. It returns 0 and nil if nothing comes.
func (c *conn) readRefused(p []byte) (int, error) {
	if time.Since(c.refusedAt) > maxRefusalDelay {
		c.out.Flush()
	}
	c.socket.SetReadDeadline(time.Now().Add(pipelineGap))
	if n, _ := c.stream.Read(p); n > 0 { // the next read gets the same error, unless it is the timeout
		return n, nil
	}
	if c.in.Incomplete() {
		return 0, nil
	}
	if c.refusal = nil; c.server.Gateway.IsDraining() { // the client should connect to another node
		c.out.Flush()
		c.endTLS()
		sockets.Linger(c.socket.Conn)
		return 0, io.EOF
	}
	return 0, nil
}

// admit decides whether a command may take more memory. It implements resp.Reader.Admit.
func (c *conn) admit(size resp.Size) error {
	g := c.server.Gateway
	if c.principal.Role == 0 {
		return errNoAuth
	}
	if size.Argument > resp.FreeBytes {
		if limit, ok := g.BodyLimit(gateway.Raw, uint64(size.Argument)); !ok {
			return valueTooLarge(limit)
		}
	}
	if size.Known > maxCommandBytes {
		return errCommandTooLarge
	}
	if c.uploadBy.IsZero() {
		c.uploadBy = time.Now().Add(uploadTimeout)
		c.socket.SetUploading(true)
	}
	if c.claim.Try(commandCopies * int64(size.Held)) {
		return nil
	}
	// Partial commands could fill the budget and block each other, so wait for all that is known.
	ctx, cancel := context.WithTimeout(g.Draining(), requestTimeout/2)
	defer cancel()
	if c.claim.Wait(ctx, commandCopies*int64(max(size.Held, size.Known))) != nil {
		c.claim.Release()
		return gateway.NewError(api.CodeOverload, "")
	}
	return nil
}

// Bounds of a command or a MULTI.
const (
	maxCommandBytes = api.MaxRequestBytes // with 32 bytes for each argument or step
	maxContentBytes = 6 << 20             // as in HTTP's largest body: the log copies it several times
)

// handle plans a command, and queues or executes it.
func (c *conn) handle(arguments [][]byte) {
	c.server.commands.Add(1)
	if c.principal.Name == "" || c.principal.Revoked() { // the tokens may have changed
		c.authenticate(c.token)
	}
	if c.server.Plain != nil && (c.plain || c.server.HasTokens && c.principal.Name == "") {
		c.server.Plain()
	}
	if isHTTP(arguments[0]) {
		c.server.warn("closing a connection to the Redis port that sent an HTTP request; a web page "+
			"may have tried to run commands", "client", c.socket.RemoteAddr())
		c.flushPipeline()
		c.closing = true
		return
	}
	cmd, err := lookUp(arguments)
	if err == nil {
		err = c.checkAllowed(cmd)
	}
	switch {
	case err != nil:
		c.reject(err)
	case cmd.run == nil, cmd.plan != nil && c.multi.open:
		c.enqueue(cmd, arguments)
	default:
		c.flushPipeline()
		if err := cmd.run(c, arguments); err != nil {
			c.writeError(err)
		}
	}
}

// isHTTP reports whether a command is a line of an HTTP request. A web page can make a browser post
// to this port, and the body would be read as inline commands.
func isHTTP(name []byte) bool { return is(name, "post") || is(name, "host:") }

func (c *conn) checkAllowed(cmd *command) error {
	switch {
	case c.principal.Role == 0 && cmd.flags&public == 0:
		return errNoAuth
	case c.multi.open && cmd.flags&notInMulti != 0:
		return replyError("ERR Command not allowed inside a transaction")
	}
	return nil
}

// reject answers a command that cannot even be queued. That aborts a transaction.
func (c *conn) reject(err error) {
	c.multi.aborted = c.multi.aborted || c.multi.open
	if e, ok := err.(*gateway.Error); ok && stopsPipeline(e) && !c.multi.open {
		c.flushPipeline()
		c.writeError(err)
		return
	}
	c.server.countAuthFailure(err)
	c.pipeline.addError(err)
}

// enqueue plans a command, and adds it to the transaction or the pipeline.
func (c *conn) enqueue(cmd *command, arguments [][]byte) {
	into := &c.pipeline
	if c.multi.open {
		into = &c.multi.batch
	}
	p, err := c.makePlan(into, cmd, arguments)
	if err == nil && p.blocks && !c.multi.open {
		c.runAlone(p, "")
		return
	}
	if err == nil && c.multi.open {
		err = c.multi.reserve()
	}
	if _, isFinal := err.(replyError); err != nil && !isFinal {
		p.discard()
		c.reject(err)
		return
	}
	if err == nil {
		p.commit()
	} else {
		p.discard()
		into.addError(err)
	}
	if c.multi.open {
		c.pipeline.addStatus("QUEUED")
	}
}

// writeError sends an error. If clients retry it, or its outcome is unknown, the commands that have
// arrived behind it are refused.
func (c *conn) writeError(err error) {
	c.server.countAuthFailure(err)
	c.out.Error(formatError(err))
	if e, ok := err.(*gateway.Error); ok && stopsPipeline(e) && c.refusal == nil {
		c.refusal, c.refusedAt = e, time.Now()
		if e.Outcome == gateway.Unknown {
			c.refusal = gateway.NewError(api.CodeOverload, "The command was not sent to the log, because "+
				"the outcome of an earlier command in its pipeline is unknown.")
		}
	}
}
