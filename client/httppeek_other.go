//go:build !unix

package client

import "net"

// canPeek is false where the client cannot check an idle connection. It then uses net/http's pool.
const canPeek = false

func newPeek(net.Conn) func() bool { return nil }
