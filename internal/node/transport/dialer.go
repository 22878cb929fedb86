package transport

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// dialTimeout is how long a node waits for a TCP connection to a peer.
const dialTimeout = 2 * time.Second

// dialPeer opens a TCP connection to a peer address. Every outgoing peer connection is opened here.
func dialPeer(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout}
	return d.DialContext(ctx, "tcp", address)
}

// dialTCP is the default of Config.Dial.
func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	return dialPeer(ctx, address, dialTimeout)
}

type dialFunc = func(ctx context.Context, address string) (net.Conn, error)

// dial connects to a peer, with TLS unless s is nil. With AllowPlain, it connects again without
// TLS if the peer hangs up on the TLS handshake, as a node without a certificate does. It never
// does so for a peer that has answered with TLS.
func (s *Security) dial(ctx context.Context, dial dialFunc, address string) (net.Conn, error) {
	conn, err := dial(ctx, address)
	if err != nil || s == nil {
		return conn, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	secure := newSecureConn(conn, tls.Client, s.Client)
	if err = secure.HandshakeContext(ctx); err == nil {
		return secure, nil
	}
	conn.Close()
	switch {
	case secure.socket.received || !isHangUp(err):
		return nil, err
	case s.AllowPlain:
		return dial(ctx, address)
	}
	return nil, errPeerIsPlain
}

// dial connects to a peer with the transport's Security.
func (t *Transport) dial(ctx context.Context, address string) (net.Conn, error) {
	return t.config.Security.dial(ctx, t.config.Dial, address)
}

// speaksTLS reports whether the peer at an address answers a TLS handshake with a certificate. The
// handshake then fails, because this side trusts no CA.
func (t *Transport) speaksTLS(ctx context.Context, address string) bool {
	answered := false
	probe := &Security{Client: &tls.Config{
		InsecureSkipVerify: true,
		VerifyConnection:   func(tls.ConnectionState) error { answered = true; return errRefused },
	}}
	_, err := probe.dial(ctx, t.config.Dial, address)
	return err != nil && answered
}

// Reachable reports whether a peer address accepts a TCP connection within the timeout.
func Reachable(address string, timeoutMs uint64) bool {
	conn, err := dialPeer(context.Background(), address, time.Duration(timeoutMs)*time.Millisecond)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}
