package transport

import (
	"context"
	"io"
	"net"
	"sync"
	"time"
)

// A program that embeds a node may supply its own connections, called foreign connections here. The
// transport relies on properties of TCP sockets that a foreign connection need not have:
//
//   - A small write completes even while the peer is writing too. net.Pipe lacks this property, so
//     a failing TLS handshake over it would block both sides.
//   - A write can be resumed after its deadline has expired. A tls.Conn is unusable after that, and
//     the stream of an RPC framework may have no deadlines at all.
//   - Close does not block, because the transport calls it under locks.
//   - The first bytes can be inspected before they are read.
//
// A bridge provides these properties on top of any net.Conn, at the price of one copy.

const (
	// foreignDialTimeout limits a call of a program's own dial function, which may include a name
	// look-up and the program's own handshakes.
	foreignDialTimeout = SlowLookUp + 5*time.Second

	// bridgeLinger is how long a closed bridge may take to write its last bytes.
	bridgeLinger = time.Second

	// foreignCloseTimeout is how long the node waits for the Close of a program's listener.
	foreignCloseTimeout = time.Second
)

// AdaptDial returns a Config.Dial for a program's function, which may return any kind of
// connection. It returns nil for nil.
func AdaptDial(dial DialFunc) DialFunc {
	if dial == nil {
		return nil
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, foreignDialTimeout)
		defer cancel()
		return awaitConn(ctx, func() (net.Conn, error) { return dial(ctx, address) })
	}
}

// awaitConn calls a program's function that opens a connection, and adapts the result. It returns
// when ctx ends, even if the function does not, and closes a connection that comes too late.
func awaitConn(ctx context.Context, open func() (net.Conn, error)) (net.Conn, error) {
	opened := make(chan dialResult)
	go deliverConn(ctx, opened, open)
	select {
	case r := <-opened:
		if r.err != nil {
			return nil, r.err
		}
		return adapt(r.conn), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AdaptListener returns a Config.Listener for a program's listener, which may accept any kind of
// connection. The result closes l only once. It returns nil for nil.
func AdaptListener(l net.Listener) net.Listener {
	if l == nil {
		return nil
	}
	foreign := &foreignListener{Listener: l}
	foreign.open, foreign.cancel = context.WithCancel(context.Background())
	return foreign
}

// foreignListener wraps a program's listener, so that Close ends Accept. A listener on a shared
// port, as with package cmux, may otherwise block in Accept long after Close.
type foreignListener struct {
	net.Listener
	open      context.Context
	cancel    context.CancelFunc
	closeOnce sync.Once
}

// Close ends Accept, and waits up to foreignCloseTimeout for the program's listener to close.
func (l *foreignListener) Close() error {
	l.closeOnce.Do(func() {
		l.cancel()
		closing, closed := context.WithTimeout(context.Background(), foreignCloseTimeout)
		go func() {
			defer closed()
			l.Listener.Close()
		}()
		<-closing.Done()
	})
	return nil
}

func (l *foreignListener) Accept() (net.Conn, error) {
	return awaitConn(l.open, l.Listener.Accept)
}

// adapt returns a TCP socket as it is, and a bridge for any other connection.
func adapt(conn net.Conn) net.Conn {
	if _, isSocket := conn.(*net.TCPConn); isSocket {
		return conn
	}
	near, far := net.Pipe()
	b := &bridge{Conn: near, foreign: conn, closeForeign: sync.OnceFunc(func() { conn.Close() })}
	go b.copyOut(far)
	go b.copyIn(far)
	return b
}

// bridge is the net.Conn that the transport uses in place of a program's own (foreign) connection.
// It is one end of a net.Pipe. Two goroutines copy between the other end and the foreign
// connection.
type bridge struct {
	net.Conn
	foreign      net.Conn
	closeForeign func()
	unread       []byte // the bytes that peek has taken from the pipe
}

// copyOut copies the transport's output to the foreign connection, until the bridge is closed.
// After a failed write it keeps the pipe open, and discards further output. The transport can then
// still read the input that has already arrived, followed by EOF.
func (b *bridge) copyOut(far net.Conn) {
	copyPlainly(b.foreign, far)
	b.closeForeign()
	copyPlainly(io.Discard, far)
}

// copyIn reads from the foreign connection until it ends. After the bridge is closed it discards
// the remaining input. Otherwise the peer could block in its last write, and never read this side's
// last bytes.
func (b *bridge) copyIn(far net.Conn) {
	copyPlainly(far, b.foreign)
	far.Close()
	copyPlainly(io.Discard, b.foreign)
}

// copyPlainly copies until either side fails. It hides the methods WriteTo and ReadFrom: a wrapper
// that embeds a *net.TCPConn inherits those, and they would bypass its own Read and Write.
func copyPlainly(to io.Writer, from io.Reader) {
	_, _ = io.Copy(struct{ io.Writer }{to}, struct{ io.Reader }{from})
}

func (b *bridge) Close() error {
	time.AfterFunc(bridgeLinger, b.closeForeign)
	return b.Conn.Close()
}

// peek returns the first n bytes of the connection, and leaves them for Read.
func (b *bridge) peek(n int) ([]byte, error) {
	head := make([]byte, n)
	if _, err := io.ReadFull(b.Conn, head); err != nil {
		return nil, err
	}
	b.unread = head
	return head, nil
}

func (b *bridge) Read(to []byte) (int, error) {
	if len(b.unread) == 0 {
		return b.Conn.Read(to)
	}
	n := copy(to, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}

func (b *bridge) LocalAddr() net.Addr  { return b.foreign.LocalAddr() }
func (b *bridge) RemoteAddr() net.Addr { return b.foreign.RemoteAddr() }
