package transport

import (
	"context"
	"crypto/tls"
	"net"
	"time"
)

// dialTimeout is how long a node waits for a TCP connection to one IP address.
const dialTimeout = 2 * time.Second

// DialFunc connects to a peer address. The transport opens every outgoing peer connection with a
// DialFunc.
type DialFunc = func(ctx context.Context, address string) (net.Conn, error)

// dialTCP connects to an IP address; see resolver for names.
func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{Timeout: dialTimeout}
	return d.DialContext(ctx, "tcp", address)
}

// dial connects to a peer, with TLS unless s is nil. With AllowPlain, it connects again without
// TLS if the peer hangs up on the TLS handshake, as a node without a certificate does. It never
// does so for a peer that has answered with TLS.
func (s *Security) dial(ctx context.Context, dial DialFunc, address string) (net.Conn, error) {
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

// Reachable reports whether a peer address accepts a connection within timeoutMs, which is counted
// from the end of the name look-up.
func (t *Transport) Reachable(address string, timeoutMs uint64) bool {
	t.awaitLookUp(address)
	ctx, cancel := context.WithTimeout(t.ctx, time.Duration(timeoutMs)*time.Millisecond)
	defer cancel()
	conn, err := t.config.Dial(ctx, address)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}

// awaitLookUp waits until the resolver has IP addresses for the host in address, or has failed. It
// returns at once if the transport does not use its own resolver.
func (t *Transport) awaitLookUp(address string) {
	host, _, err := net.SplitHostPort(address)
	if t.resolver != nil && err == nil {
		_, _ = t.resolver.resolve(t.ctx, host) // if this fails, the dial that follows reports it
	}
}
