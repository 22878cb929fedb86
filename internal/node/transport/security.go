package transport

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/node/sockets"
)

// handshakeTimeout limits a TLS handshake. It is also the default of Config.HandshakeTimeout.
const handshakeTimeout = 5 * time.Second

// Security configures TLS between peers. A nil *Security means plain TCP.
type Security struct {
	// Server accepts peers and Client connects to them. Both must verify the peer's certificate.
	Server, Client *tls.Config
	// AllowPlain also accepts peers without TLS, and connects to them without it.
	AllowPlain bool
}

// secure runs the acceptor's side of the TLS handshake, if the connection begins with one, and
// returns the connection to read frames from. It refuses a plain peer without reading from it.
func (s *Security) secure(conn net.Conn) (_ net.Conn, err error) {
	isTLS := s != nil
	switch c := conn.(type) {
	case syscall.Conn:
		isTLS, err = sockets.BeginsWithTLS(c)
	case *bridge:
		var head []byte
		head, err = c.peek(sockets.TLSHeadBytes)
		isTLS = err == nil && sockets.IsTLS(head)
	}
	switch {
	case err != nil:
		return nil, err
	case isTLS && s == nil:
		return nil, errPeerNeedsTLS
	case !isTLS && s != nil && !s.AllowPlain:
		return nil, errPeerIsPlain
	case !isTLS:
		return conn, nil
	}
	secure := newSecureConn(conn, tls.Server, s.Server)
	if err := secure.Handshake(); err != nil {
		sockets.Linger(conn) // so that the peer receives the alert with the reason
		return nil, err
	}
	return secure, nil
}

// secureConn is a TLS connection to a peer.
type secureConn struct {
	*tls.Conn
	socket *socket
}

func newSecureConn(
	conn net.Conn, side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config,
) *secureConn {
	s := &socket{Conn: conn, write: conn.Write}
	return &secureConn{side(s, config), s}
}

// Close closes the socket. tls.Conn.Close would first write an alert, which can block for seconds
// while the caller holds a lock. Frames have lengths, so the peer needs no alert to detect a
// truncated stream.
func (c *secureConn) Close() error { return c.socket.Close() }

// socket is the connection below a secureConn.
type socket struct {
	net.Conn
	write    writeFunc
	received bool // the peer has sent at least one byte
}

func (s *socket) Write(b []byte) (int, error) { return s.write(b) }

func (s *socket) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.received = s.received || n > 0
	return n, err
}

// socketOf returns the connection below TLS and other wrappers.
func socketOf(conn net.Conn) net.Conn {
	if c, ok := conn.(*secureConn); ok {
		conn = c.socket.Conn
	}
	if c, ok := conn.(*sockets.Conn); ok {
		return c.TCPConn
	}
	return conn
}

type writeFunc func([]byte) (int, error)

// writerOf returns the function that writes to conn. That function passes the bytes to toSocket,
// after encrypting them if conn uses TLS. toSocket must write to socketOf(conn). Call writerOf
// before conn is shared.
//
// This lets toSocket retry a write after its deadline has expired, to see whether a slow link makes
// progress. Such retries must happen below TLS, because a timeout breaks a TLS connection.
func writerOf(conn net.Conn, toSocket writeFunc) writeFunc {
	c, ok := conn.(*secureConn)
	if !ok {
		return toSocket
	}
	c.socket.write = toSocket
	return c.Write
}

// isHangUp reports whether the other side has closed or reset the connection.
func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, syscall.EPIPE) || errors.Is(err, io.ErrClosedPipe)
}
