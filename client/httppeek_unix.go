//go:build unix

package client

import (
	"net"
	"syscall"
)

const canPeek = true

// newPeek returns a function that reports, without blocking, whether a socket is open and has
// nothing to read. For a connection that is not a socket, that function always returns true.
func newPeek(socket net.Conn) (isQuiet func() bool) {
	var raw syscall.RawConn
	if s, ok := socket.(syscall.Conn); ok {
		raw, _ = s.SyscallConn()
	}
	var b [1]byte
	var err error
	peek := func(fd uintptr) { _, _, err = syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK) }
	return func() bool { return raw == nil || raw.Control(peek) == nil && err == syscall.EAGAIN }
}
