package sockets

import (
	"net"

	"golang.org/x/sys/unix"
)

// InputEnded reports whether the peer has closed, half-closed or reset a connection, even if bytes
// before that are unread. It does not block, and may be called during a read.
func InputEnded(conn *net.TCPConn) (ended bool) {
	raw, err := conn.SyscallConn()
	return err != nil || raw.Control(func(fd uintptr) {
		polled := []unix.PollFd{{Fd: int32(fd), Events: pollEnded}}
		for err = unix.EINTR; err == unix.EINTR; {
			_, err = unix.Poll(polled, 0)
		}
		ended = polled[0].Revents != 0
	}) != nil || ended
}
