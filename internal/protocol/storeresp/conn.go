package storeresp

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/store/redis"
)

const (
	// readStepTimeout is added for each step of a read, so that a huge MGET can finish on a slow
	// machine. A read that its client resends does no harm.
	readStepTimeout = 50 * time.Microsecond

	handshakeTimeout = 5 * time.Second
	// loginTimeout is how long a connection may stay without a role.
	loginTimeout = 5 * time.Second
	// quietTimeout is the silence after which a connection frees its large buffers.
	quietTimeout = 100 * time.Millisecond
	// drainTimeout is how long the node waits for a client to close a connection that has ended.
	drainTimeout = 5 * time.Second
)

// Errors of conn.Read.
var (
	errQuiet   = errors.New("no command has arrived for a while")
	errNoLogin = errors.New("the client has not logged in")
	errStuck   = errors.New("the client should connect to another node")
)

// conn is a client connection. Other goroutines may use only id, began, socket and the atomics.
type conn struct {
	server *Server
	id     int64
	began  time.Time
	shown  atomic.Pointer[clientInfo]

	received atomic.Int64 // commands
	working  atomic.Bool  // a command or transaction has begun, and has no reply yet
	done     atomic.Bool  // it has written its last reply
	inFlight atomic.Bool  // a write of the current pipeline has begun, and does not sleep

	answeredIn *handover // the handover during which its last pipeline with a write ended

	socket *socket
	stream io.ReadWriter // socket, or TLS over it
	in     resp.Reader
	out    resp.Writer
	outbox outbox // the sink of out

	claim    budget.Claim  // for a large command and its reply, from the byte budget
	kept     budget.Claim  // for a transaction or a blocked command; see Server.kept
	uploadBy time.Time     // when a large command must have arrived; zero if there is none
	queued   time.Duration // how long the command or transaction has waited for memory
	shrunk   bool          // nothing has been read since errQuiet

	token     string
	tokens    uint64 // the gateway's TokensVersion when token was looked up
	principal gateway.Principal
	plain     bool // the port has TLS, and the client does not use it

	hasDatabases bool // requireDatabases has succeeded

	pipeline    batch // the commands that have arrived, and have no reply yet
	multi       transaction
	command     *commandStats           // the current one
	plan        plan                    // of the current command
	call        *gateway.Call           // the current call; its memory is reused
	callOptions gateway.ProtocolOptions // the options of the current call
	format      formatter               // reused
	refusals
	departure departure
	inOnce    bool // the current command is ONCE
	closing   bool // close once the replies have been sent

	subscribed    subscriptions
	askedSentinel atomic.Bool
	onlySentinel  bool // it came to the port of --sentinel
}

func newConn(s *Server, tcp *gateway.Conn, id int64) *conn {
	c := &conn{
		server: s, id: id, began: time.Now(), claim: s.Gateway.Budget().Claim(), kept: s.kept.Claim(),
	}
	c.socket = &socket{Conn: tcp, stats: &s.stats, claim: s.kept.Claim(), stalled: c.holdBuffers}
	c.stream = c.socket
	c.in = resp.Reader{Source: c, Admit: c.admit}
	c.shown.Store(&clientInfo{protocol: 2})
	return c
}

func (c *conn) serve() {
	defer c.close()
	c.socket.SetIdle(true)
	refusal, err := c.handshake()
	if err != nil {
		return
	}
	c.outbox.stream, c.out.Sink = c.stream, &c.outbox
	c.authenticate("")
	if e := c.socket.CheckLimit(); e != nil {
		refusal = "ERR max number of clients reached. " + e.Detail
		c.server.stats.rejectedConnections.Add(1)
	}
	if refusal != "" {
		c.out.Error(refusal)
		c.closing = true
	}
	for !c.closing && c.out.Err() == nil && !c.socket.killed.Load() {
		arguments, err := c.in.Next()
		dropped, isDropped := errors.AsType[*resp.DroppedError](err)
		malformed, isMalformed := errors.AsType[resp.ProtocolError](err)
		switch {
		case err == nil:
			c.handle(arguments)
		case isDropped:
			c.command = c.server.stats.commands[commands.Named(dropped.Head[0])]
			c.recordIfLimit(dropped.Head, dropped.Cause)
			c.reject(dropped.Head, dropped.Cause)
			c.afterDropped(dropped.Head)
		case isMalformed:
			c.endWith("ERR " + malformed.Error())
		case err == errNoLogin && c.askedSentinel.Load(): // a pool would take an error for a reply
			c.closing = true
		case err == errNoLogin:
			c.endWith("NOAUTH The connection has shown no valid token for 5 s, and is closed.")
		case err == errQuiet:
			c.shrink()
			c.shrunk = true
		case err == errStuck, c.socket.interrupted.Load():
			c.closing = true
		default:
			return
		}
		c.afterCommand()
	}
	c.hangUp()
}

// endWith answers the commands that have arrived, and ends the connection with an error.
func (c *conn) endWith(text string) {
	c.flushPipeline()
	c.out.Error(text)
	c.closing = true
}

// hangUp sends the replies, half-closes the connection, and discards its input until the client
// closes it too. A close with unread input is a reset, which can destroy replies.
func (c *conn) hangUp() {
	c.countError()
	c.endSubscriptions()
	if c.flush() != nil {
		return
	}
	c.done.Store(true)
	c.inFlight.Store(false)
	c.endTransaction()
	c.shrink()
	c.endTLS()
	if c.principal.Role == 0 || c.server.stopping.Load() || c.socket.interrupted.Load() {
		sockets.Linger(c.socket.Conn)
	} else if c.socket.CloseWrite() == nil {
		c.socket.SetReadDeadline(time.Now().Add(drainTimeout))
		c.socket.discard()
	}
}

func (c *conn) close() {
	if p := recover(); p != nil {
		c.server.Log.Error("a Redis command panicked", "panic", fmt.Sprint(p),
			"stack", string(debug.Stack()))
	}
	if c.call != nil && c.call.Operation != nil {
		c.call.Finish()
	}
	c.server.returns.add(c.outbox.takeUnwritten())
	c.working.Store(false)
	c.endSubscriptions()
	c.claim.Release()
	c.kept.Release()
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
	c.socket.handshakePauses = &c.server.pauses
	defer func() { c.socket.handshakePauses = nil }()
	isTLS, err := sockets.BeginsWithTLS(c.socket.Conn)
	if c.socket.extendHandshake(err) {
		isTLS, err = sockets.BeginsWithTLS(c.socket.Conn)
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded) && c.server.Plain != nil:
		// A pool may open a plain connection long before its first command.
	case err != nil:
		return "", err
	case isTLS:
		secure := tls.Server(c.socket, c.server.TLS)
		c.stream = secure
		if err = c.socket.Handshake(secure); err != nil && strings.Contains(err.Error(), "tls: ") {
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
	if c.flushPipeline(); c.closing {
		return 0, errStuck
	} else if c.refusal != nil {
		if n, err := c.readRefused(p); n > 0 || err != nil {
			return n, err
		}
	}
	if n := c.readRestOfPipeline(p); n > 0 {
		return n, nil
	}
	if err := c.flush(); err != nil {
		return 0, err
	}
	c.endWrites()
	c.holdBuffers()
	c.working.Store(c.multi.open || c.in.Incomplete())
	deadline, timedOut := c.uploadBy, error(os.ErrDeadlineExceeded)
	switch {
	case !c.socket.loginBy.IsZero():
		deadline, timedOut = c.socket.loginBy, errNoLogin
	case c.shrunk || !c.socket.IsCharged() || c.in.Incomplete():
	case c.socket.HoldsScarceMemory():
		return 0, errQuiet
	default:
		deadline, timedOut = time.Now().Add(quietTimeout), errQuiet
	}
	n, err := c.readUntil(p, deadline)
	if c.shrunk = false; errors.Is(err, os.ErrDeadlineExceeded) && !c.socket.interrupted.Load() {
		err = timedOut
	}
	if err == errNoLogin {
		if c.followTokens(); c.principal.Role != 0 { // its token is in the file again
			return c.Read(p)
		}
		if c.server.pauses.recent() { // the node has used up the client's time
			c.socket.loginBy = time.Now().Add(loginTimeout)
			return c.Read(p)
		}
		if len(c.subscribed.events) > 0 && !c.in.Incomplete() { // clients never close such a connection
			c.socket.loginBy, err = time.Now().Add(loginTimeout), errQuiet
		}
	}
	return n, err
}

func (c *conn) readUntil(p []byte, deadline time.Time) (int, error) {
	if c.subscribed.feed != nil {
		return c.readOrDeliver(p, deadline)
	}
	c.socket.SetReadDeadline(deadline)
	c.socket.SetIdle(c.uploadBy.IsZero())
	defer c.socket.SetIdle(false)
	return c.stream.Read(p)
}

// handle plans a command, and queues or executes it.
func (c *conn) handle(arguments [][]byte) {
	c.server.commands.Add(1)
	c.working.Store(true)
	c.received.Add(1)
	c.followTokens()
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
	cmd, err := commands.LookUp(arguments)
	if err == nil {
		err = c.checkAllowed(cmd)
	} else {
		cmd = commands.Named(arguments[0])
	}
	c.command = c.server.stats.commands[cmd]
	if err == nil && !c.multi.open && c.hasLeft() {
		err = errClientLeft
	}
	switch {
	case err != nil:
		c.reject(arguments, err)
	case cmd.Flags&(redis.Reads|redis.Writes) != 0, runners[cmd] == nil,
		cmd.Plan != nil && c.multi.open:
		c.enqueue(cmd, arguments)
	default:
		c.flushPipeline()
		c.inOnce = cmd.Name == "once"
		c.command.calls.Add(1)
		if err := runners[cmd](c, arguments); err != nil {
			if c.command.failed.Add(1); !c.inOnce { // makePlan has recorded the command of ONCE
				c.recordIfLimit(nil, err)
			}
			c.writeError(err)
		}
		c.countError()
		c.inOnce = false
	}
}

// isHTTP reports whether a command is a line of an HTTP request. A web page can make a browser post
// to this port, and the body would be read as inline commands.
func isHTTP(name []byte) bool { return redis.Is(name, "post") || redis.Is(name, "host:") }

func (c *conn) checkAllowed(cmd *redis.Command) error {
	switch {
	case c.multi.open && cmd.Name == "discard": // after a revocation too: AUTH must follow it
	case len(c.subscribed.events) > 0 && cmd.Name == "ping": // a health check of a sentinel
	case c.principal.Role == 0 && cmd.Flags&redis.Public == 0:
		return errNoAuth
	case c.onlySentinel && !isOfSentinel(cmd):
		return notOfSentinel(cmd)
	case c.isListening():
		return checkWhileListening(cmd)
	case c.multi.open && cmd.Flags&redis.NotInMulti != 0:
		return redis.ReplyError("ERR Command not allowed inside a transaction")
	}
	return nil
}

// reject answers a command that cannot even be queued. That aborts a transaction, and ends it if
// the command was meant to.
func (c *conn) reject(arguments [][]byte, err error) {
	c.command.rejected.Add(1)
	c.server.countAuthFailure(err)
	e, isRefusal := err.(*gateway.Error)
	if isRefusal = isRefusal && stopsPipeline(e); isExec(arguments) {
		if c.endTransaction(); !isRefusal {
			err = execAborted(err)
		}
	} else if c.multi.open {
		c.abortTransaction(err)
	}
	if isRefusal {
		c.flushPipeline()
		c.writeError(err)
	} else {
		c.pipeline.addError(err, nil)
	}
}

// enqueue plans a command, and adds it to the transaction or the pipeline.
func (c *conn) enqueue(cmd *redis.Command, arguments [][]byte) {
	into := &c.pipeline
	if c.multi.open {
		into = &c.multi.batch
	}
	p, err := c.makePlan(into, cmd, arguments)
	if _, isFinal := err.(redis.ReplyError); isFinal && redis.LimitOfError(err) == "" {
		p.discard()
		into.addError(err, c.command)
		err = nil
	} else if (p.Blocks || p.FollowUp != nil) && !c.multi.open {
		c.command.calls.Add(1)
		c.runBlocking(p, err)
		return
	} else if err != nil {
		p.discard()
	} else {
		p.commit()
	}
	if err == nil && c.multi.open {
		err = c.keepQueued()
		c.recordIfLimit(arguments, err)
	}
	if err != nil {
		c.reject(nil, err)
	} else if c.multi.open {
		c.pipeline.addStatus("QUEUED")
	} else {
		c.command.calls.Add(1)
	}
}
