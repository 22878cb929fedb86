package sockets

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// InputEnded reports whether the peer has closed, half-closed or reset a connection, even if bytes
// before that are unread. It does not block, and may be called during a read.
func InputEnded(conn *net.TCPConn) bool {
	ended, err := pollNow(conn, pollEnded)
	return err != nil || ended
}

// HasUnreadInput reports whether bytes, or the end of the input, wait in the kernel for a read. It
// does not block, and may be called during a read.
func HasUnreadInput(conn *net.TCPConn) bool {
	isReadable, err := pollNow(conn, unix.POLLIN)
	return err == nil && isReadable
}

// InputAge returns how long ago the kernel has last received data on a connection. It returns 0 if
// the system does not record that, or the connection is closed.
func InputAge(conn *net.TCPConn) (age time.Duration) {
	if raw, err := conn.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { age = inputAge(int(fd)) })
	}
	return age
}

// pollNow reports whether poll(2) shows the event or a broken connection. It fails if this side has
// closed the connection.
func pollNow(conn *net.TCPConn, event int16) (occurred bool, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false, err
	}
	err = raw.Control(func(fd uintptr) {
		polled := []unix.PollFd{{Fd: int32(fd), Events: event}}
		for {
			if _, err := unix.Poll(polled, 0); err != unix.EINTR {
				break
			}
		}
		occurred = polled[0].Revents != 0
	})
	return occurred, err
}
