package generals

import (
	"net"

	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/node/transport"
)

// network holds the functions that connect the nodes. Tests that run in virtual time use a network
// without sockets.
type network struct {
	listen   func() (net.Listener, error)             // returns a node's peer listener
	openLine func(target string) (*proxy.Line, error) // returns a faulty link to a peer listener
	dial     transport.DialFunc                       // if nil, the nodes dial TCP
}

var loopback = &network{
	listen:   func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") },
	openLine: func(target string) (*proxy.Line, error) { return proxy.Listen(target, true) },
}
