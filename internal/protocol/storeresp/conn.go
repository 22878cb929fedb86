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
	"github.com/drystone-store/drystone/internal/protocol/storeresp/sentinel"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/stats"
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

// Errors of conn.wait.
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
	gate     *sentinel.Gate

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
	command     *stats.Command          // the current one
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
	c.socket = &socket{Conn: tcp, stats: s.stats, claim: s.kept.Claim(), stalled: c.holdBuffers}
	c.stream = c.socket
	c.gate = s.sentinel.NewGate()
	c.in = resp.Reader{Admit: c.admit}
	c.shown.Store(&clientInfo{protocol: 2})
	return c
}

// serve is the connection's goroutine.
func (c *conn) serve() {
	defer c.close()
	if !c.open() {
		return
	}
	for c.parse() {
		c.flushPipeline()
		if c.closing || c.readRestOfPipeline() {
			continue
		}
		if c.reply() != nil || !c.wait() {
			return
		}
	}
	c.hangUp()
}

// open reports whether the handshake has succeeded. A client that may not stay gets an error.
func (c *conn) open() bool {
	c.socket.SetIdle(true)
	refusal, err := c.handshake()
	if err != nil {
		return false
	}
	c.outbox.stream = c.stream
	c.out.Sink = &c.outbox
	c.authenticate("")
	if e := c.socket.CheckLimit(); e != nil {
		refusal = "ERR max number of clients reached. " + e.Detail
		c.server.stats.RejectedConnections.Add(1)
	}
	if refusal != "" {
		c.out.Error(refusal)
		c.closing = true
	}
	return true
}

// parse handles all commands that have arrived. Most of them only join the pipeline. It returns
// false if the connection must be closed.
func (c *conn) parse() bool {
	for !c.closing && c.out.Err() == nil && !c.socket.killed.Load() {
		arguments, err := c.in.Next()
		if err == resp.ErrNeedInput {
			return true
		}
		if err == nil {
			c.handle(arguments)
		} else if dropped, ok := err.(*resp.DroppedError); ok {
			c.rejectDropped(dropped)
		} else {
			c.endWith("ERR " + err.Error())
		}
		c.afterCommand()
	}
	c.endUpload()
	return false
}

// readRestOfPipeline reads on before the client gets its replies, after a refusal or during a
// handover. It returns false if nothing has arrived, and the replies are due.
func (c *conn) readRestOfPipeline() bool {
	if c.refusal != nil && (c.readRefused() || c.closing) {
		return true
	}
	return c.gate.AwaitsPipeline() && len(c.out.Bytes()) > 0 && c.readWithin(sentinel.PipelineGap)
}

// readWithin reports whether input has arrived within the timeout. It ignores errors, because the
// next read gets them again.
func (c *conn) readWithin(timeout time.Duration) bool {
	space := c.in.Space()
	c.holdBuffers()
	c.socket.SetReadDeadline(time.Now().Add(timeout))
	n, _ := c.stream.Read(space)
	c.in.Received(n)
	return n > 0
}

// reply sends the replies to all commands that have been executed.
func (c *conn) reply() error {
	err := c.flush()
	if err == nil && !c.in.Incomplete() {
		c.gate.EndPipeline()
	}
	return err
}

// wait returns when input has arrived, or the client's time is over. It returns false if the
// connection has ended.
func (c *conn) wait() bool {
	c.working.Store(c.multi.open || c.in.Incomplete())
	err := c.readInput()
	switch {
	case err == nil:
		return true
	case err == errNoLogin:
		c.onLoginTimeout()
	case err == errQuiet:
		c.shrink()
		c.shrunk = true
		c.afterCommand()
	case err == errStuck, c.socket.interrupted.Load():
		c.closing = true
	default:
		return false
	}
	return true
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
	c.gate.Withdraw()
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

// readInput reads from the client once, with the deadline that the connection's state calls for.
func (c *conn) readInput() error {
	space := c.in.Space()
	c.holdBuffers()
	deadline, timedOut := c.uploadBy, error(os.ErrDeadlineExceeded)
	switch {
	case !c.socket.loginBy.IsZero():
		deadline, timedOut = c.socket.loginBy, errNoLogin
	case c.shrunk || !c.socket.IsCharged() || c.in.Incomplete():
	case c.socket.HoldsScarceMemory():
		return errQuiet
	default:
		deadline, timedOut = time.Now().Add(quietTimeout), errQuiet
	}
	n, err := c.readUntil(space, deadline)
	c.in.Received(n)
	c.shrunk = false
	switch {
	case n > 0: // the next read gets the error again
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded) && !c.socket.interrupted.Load():
		return timedOut
	}
	return err
}

// onLoginTimeout ends a connection that has had no role for loginTimeout, or gives it more time.
func (c *conn) onLoginTimeout() {
	c.followTokens()
	switch {
	case c.principal.Role != 0: // its token is in the file again
		return
	case c.server.pauses.recent(): // the node has used up the client's time
		c.socket.loginBy = time.Now().Add(loginTimeout)
	case len(c.subscribed.events) > 0 && !c.in.Incomplete(): // clients never close such a connection
		c.socket.loginBy = time.Now().Add(loginTimeout)
		c.shrink()
		c.shrunk = true
	case c.askedSentinel.Load(): // a pool would take an error for a reply
		c.closing = true
	default:
		c.endWith("NOAUTH The connection has shown no valid token for 5 s, and is closed.")
	}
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
