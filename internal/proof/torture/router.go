package torture

import (
	"bufio"
	"bytes"
	"io"
	"net"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// Faults are injected by one proxy for each link between two nodes, and --cluster lists those
// proxies. But once a further node has joined, all nodes dial the addresses that their peers
// advertise instead. So in a cluster with non-voters, each node advertises the address of a router.
// The router reads the caller's node ID from a connection's first message, the hello, and forwards
// the connection to the proxy of that link.

// listenRouter starts the router of the node c.nodes[to]. The router runs until the returned
// listener is closed.
func (c *cluster) listenRouter(to int) (net.Listener, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go c.route(conn, to)
		}
	}()
	return l, nil
}

// route serves one connection until either side closes it.
func (c *cluster) route(conn net.Conn, to int) {
	defer conn.Close()
	var read bytes.Buffer
	body, err := wire.ReadFrame(bufio.NewReader(io.TeeReader(conn, &read)), wire.MaxHelloBytes, nil)
	if err != nil {
		return
	}
	address := c.nodes[to].Peer
	hello, _ := wire.DecodeHello(body) // the node itself refuses a malformed hello
	if from := hello.Node - 1; from < uint64(len(c.nodes)) && c.peers[from][to] != nil {
		address = c.peers[from][to].Address()
	}
	next, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer next.Close()
	go func() {
		defer conn.Close()
		_, _ = io.Copy(conn, next)
	}()
	_, _ = io.Copy(next, io.MultiReader(&read, conn))
}
