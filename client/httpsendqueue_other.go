//go:build !linux

package client

import "net"

// unacknowledgedBytes returns 0, because the size of a socket's send queue is not known here.
func unacknowledgedBytes(net.Conn) int64 { return 0 }
