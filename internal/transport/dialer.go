package transport

import (
	"context"
	"net"
	"time"
)

// dialTimeout is how long a node waits for a connection to a peer.
const dialTimeout = 2 * time.Second

// dialPeer opens a connection to a peer address. Every outgoing peer connection is opened here.
func dialPeer(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout}
	return d.DialContext(ctx, "tcp", address)
}

// dialTCP is the default of Config.Dial.
func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	return dialPeer(ctx, address, dialTimeout)
}

// Reachable reports whether a peer address accepts a connection within the timeout.
func Reachable(address string, timeoutMs uint64) bool {
	conn, err := dialPeer(context.Background(), address, time.Duration(timeoutMs)*time.Millisecond)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}
