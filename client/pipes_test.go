package client

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
)

// pipes is a network in memory. Unlike hosts, it carries real HTTP.
type pipes struct {
	mu        sync.Mutex
	listeners map[string]*pipeListener // by address
}

// networks has the *pipes of each test that runs in overPipes, by its *testing.T.
var networks sync.Map

// overPipes runs a test in virtual time: its servers and clients talk over pipes. A test with short
// timeouts needs that, because on a busy machine they may end before a request is sent.
func overPipes(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		networks.Store(t, &pipes{listeners: map[string]*pipeListener{}})
		test(t)
	})
}

// listen returns a listener on the test's network.
func listen(t *testing.T) net.Listener {
	t.Helper()
	if network, ok := networks.Load(t); ok {
		return network.(*pipes).listen()
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// serve starts a server on the test's network, until the test ends.
func serve(t *testing.T, h http.Handler) *httptest.Server {
	t.Helper()
	s := &httptest.Server{Listener: listen(t), Config: &http.Server{Handler: h}}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

// httpOf returns Options.HTTP for the test's network: nil for the real one.
func httpOf(t *testing.T) *http.Client {
	if network, ok := networks.Load(t); ok {
		return &http.Client{Transport: &http.Transport{DialContext: network.(*pipes).dial}}
	}
	return nil
}

func (p *pipes) listen() net.Listener {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &pipeListener{
		address: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1000 + len(p.listeners)},
		dialed:  make(chan net.Conn),
	}
	l.open, l.close = context.WithCancel(context.Background())
	p.listeners[l.address.String()] = l
	return l
}

func (p *pipes) dial(_ context.Context, _, address string) (net.Conn, error) {
	p.mu.Lock()
	l := p.listeners[address]
	p.mu.Unlock()
	if l != nil && l.open.Err() == nil {
		near, far := net.Pipe()
		select {
		case l.dialed <- far:
			return near, nil
		case <-l.open.Done():
		}
	}
	return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
}

type pipeListener struct {
	address net.Addr
	dialed  chan net.Conn
	open    context.Context
	close   context.CancelFunc
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.dialed:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.close()
	return nil
}

func (l *pipeListener) Addr() net.Addr { return l.address }
