package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// A peer connects to the HTTP port, and upgrades its connection, as a WebSocket does. drystone then
// runs TLS on that connection, so only a node with a certificate of the cluster gets any further.

const (
	peerPath    = "/peer"
	upgrade     = "Connection: Upgrade\r\nUpgrade: drystone\r\n\r\n"
	peerWelcome = "HTTP/1.1 101 Switching Protocols\r\n" + upgrade
)

// peerListener is an http.Handler that passes its connections on as a net.Listener.
type peerListener struct {
	address net.Addr
	conns   chan net.Conn
	closed  chan struct{}
	closing sync.Once
}

func newPeerListener(address net.Addr) *peerListener {
	return &peerListener{address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *peerListener) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, "peers must use HTTP/1.1", http.StatusBadRequest)
		return
	}
	io.WriteString(conn, peerWelcome) // ignore an error: the node's first read then fails too
	select {
	case l.conns <- conn:
	case <-l.closed:
		conn.Close()
	}
}

func (l *peerListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *peerListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}

func (l *peerListener) Addr() net.Addr { return l.address }

// dialPeer connects to the peerListener of another node.
func dialPeer(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Now()) })
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: phonebook\r\n%s", peerPath, upgrade)
	welcome := make([]byte, len(peerWelcome))
	_, err = io.ReadFull(conn, welcome)
	if inTime := stop(); !inTime || err != nil || string(welcome) != peerWelcome {
		conn.Close()
		return nil, fmt.Errorf("%s does not answer as a node of the phone book", address)
	}
	return conn, nil
}
