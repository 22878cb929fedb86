// Package pipenet is a network for tests that has no sockets. Its addresses are any strings, and
// its connections are those of net.Pipe: synchronous, and without a buffer.
package pipenet

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// Network connects listeners and dialers. The zero value is ready to use.
type Network struct {
	// Latency is how long each write takes. Set it before the first Dial.
	Latency time.Duration

	listeners sync.Map // address → *Listener
}

// New returns a network for a bubble of testing/synctest, on which each write takes a millisecond.
// The clock of a bubble advances only while all goroutines wait, so without a latency a loop of
// requests would keep every timer from firing.
func New() *Network { return &Network{Latency: time.Millisecond} }

var lastHost atomic.Int64

// NewAddress returns an address that differs from all that it has returned before.
func NewAddress() string { return fmt.Sprint("pipe", lastHost.Add(1)) }

// Listen returns a listener at an address, which replaces any earlier one.
func (n *Network) Listen(address string) *Listener {
	l := NewListener(addr(address))
	n.listeners.Store(address, l)
	return l
}

// Dial connects to the listener at an address.
func (n *Network) Dial(ctx context.Context, address string) (net.Conn, error) {
	l, ok := n.listeners.Load(address)
	if !ok {
		return nil, fmt.Errorf("nothing listens at %q", address)
	}
	near, far := net.Pipe()
	if n.Latency > 0 {
		near = slowConn{near, n.Latency}
		far = slowConn{far, n.Latency}
	}
	if err := l.(*Listener).Offer(ctx, far); err != nil {
		return nil, err
	}
	return near, nil
}

// slowConn delays each write.
type slowConn struct {
	net.Conn
	latency time.Duration
}

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(c.latency)
	return c.Conn.Write(b)
}

// Listener is a net.Listener whose Accept returns the connections that are passed to Offer.
type Listener struct {
	address net.Addr
	conns   chan net.Conn
	closed  chan struct{}
}

// NewListener returns a listener that belongs to no Network.
func NewListener(address net.Addr) *Listener {
	return &Listener{address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Offer passes conn to Accept, and waits until Accept has taken it. If the listener is closed or
// ctx ends first, Offer closes conn and returns an error.
func (l *Listener) Offer(ctx context.Context, conn net.Conn) error {
	err := net.ErrClosed
	select {
	case l.conns <- conn:
		return nil
	case <-l.closed:
	case <-ctx.Done():
		err = ctx.Err()
	}
	conn.Close()
	return err
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. Like many listeners of real programs, it panics at a second call.
func (l *Listener) Close() error {
	close(l.closed)
	return nil
}

// Closed returns a channel that Close closes.
func (l *Listener) Closed() <-chan struct{} { return l.closed }

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return l.address }

type addr string

func (a addr) Network() string { return "pipe" }
func (a addr) String() string  { return string(a) }
