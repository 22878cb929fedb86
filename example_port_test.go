package drystone_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/drystone-store/drystone"
)

// peerMark is the first byte of a connection between nodes. No HTTP request begins with it.
const peerMark = 0

// branch is a listener for some of the connections of a port.
type branch struct {
	net.Listener // the port; closing either branch closes it
	conns        chan net.Conn
	closed       chan struct{}
}

func (b branch) Accept() (net.Conn, error) {
	select {
	case conn := <-b.conns:
		return conn, nil
	case <-b.closed:
		return nil, net.ErrClosed
	}
}

// peekedConn is a connection whose first bytes are in a buffer.
type peekedConn struct {
	net.Conn
	buffer *bufio.Reader
}

func (c peekedConn) Read(p []byte) (int, error) { return c.buffer.Read(p) }

// split divides the connections of a port by their first byte.
func split(port net.Listener) (peers, clients branch) {
	closed := make(chan struct{})
	peers = branch{port, make(chan net.Conn), closed}
	clients = branch{port, make(chan net.Conn), closed}
	route := func(conn net.Conn) {
		buffer, to := bufio.NewReader(conn), clients
		if first, _ := buffer.Peek(1); len(first) == 1 && first[0] == peerMark {
			buffer.Discard(1)
			to = peers
		}
		select {
		case to.conns <- peekedConn{conn, buffer}:
		case <-closed:
			conn.Close()
		}
	}
	go func() {
		defer close(closed)
		for conn, err := port.Accept(); err == nil; conn, err = port.Accept() {
			go route(conn)
		}
	}()
	return peers, clients
}

func dialPeer(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err == nil {
		conn.Write([]byte{peerMark}) // after an error, the node's first write fails too
	}
	return conn, err
}

// With Listener and Dial, the nodes use the port of the program's own server. The second node waits
// until the first one adds it.
func ExampleOptions_sharedPort() {
	ctx := context.Background()
	dir := must(os.MkdirTemp("", "counter"))
	defer os.RemoveAll(dir)

	start := func(name string, join bool) (node *drystone.Node, address string) {
		port := must(net.Listen("tcp", "127.0.0.1:0"))
		peers, clients := split(port)
		address = port.Addr().String()
		node = must(counter.Start(drystone.Options{
			Name: name, Dir: filepath.Join(dir, name), Join: join,
			Listener: peers, Dial: dialPeer, Advertise: address,
		}))
		go http.Serve(clients, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			n, err := get.Call(r.Context(), node, nil)
			fmt.Fprintln(w, name, "counts", n, err)
		}))
		return node, address
	}
	first, _ := start("first", false)
	defer first.Close()
	second, address := start("second", true)
	defer second.Close()

	must(add.Call(ctx, first, 5))
	must(first.AddMember(ctx, 0, address))
	for second.Status().Health != "ok" {
		time.Sleep(10 * time.Millisecond)
	}

	response := must(http.Get("http://" + address))
	defer response.Body.Close()
	io.Copy(os.Stdout, response.Body)

	// Output:
	// second counts 5 <nil>
}
