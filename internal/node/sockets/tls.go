package sockets

import (
	"io"
	"net"
	"syscall"
	"time"
)

// BeginsWithTLS waits for the first bytes of an accepted connection, until its read deadline, and
// reports whether they start a TLS handshake. It consumes nothing, so a plain connection needs no
// wrapper.
func BeginsWithTLS(conn syscall.Conn) (bool, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false, err
	}
	var head [TLSHeadBytes]byte
	var n int
	var peekErr error
	err = raw.Read(func(fd uintptr) bool {
		for peekErr = syscall.EINTR; peekErr == syscall.EINTR; {
			n, _, peekErr = syscall.Recvfrom(int(fd), head[:], syscall.MSG_PEEK)
		}
		undecided := n == 1 && head[0] == 22 || n == 2 && head[0] == 22 && head[1] == 3
		return peekErr != syscall.EAGAIN && !undecided
	})
	switch {
	case err != nil:
		return false, err
	case peekErr != nil:
		return false, peekErr
	case n == 0:
		return false, io.EOF
	}
	return IsTLS(head[:]), nil
}

// TLSHeadBytes is how many bytes IsTLS needs.
const TLSHeadBytes = 3

// IsTLS reports whether the first bytes of a connection start a TLS handshake.
func IsTLS(head []byte) bool {
	// A TLS record starts with its type (22, handshake) and a version of 3.1 or later, so its third
	// byte is not 0. A plain peer's first frame cannot look like that. It starts with the length of a
	// hello in little-endian order, which is below 64 KiB, so its third byte is 0.
	return head[0] == 22 && head[1] == 3 && head[2] != 0
}

// lingerTimeout is how long Linger waits for the other side to close.
const lingerTimeout = 250 * time.Millisecond

// Linger prepares to close a connection after a last message. It ends the sending direction, and
// briefly discards input: a close with unread input is a reset, which can destroy that message.
func Linger(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		conn.SetReadDeadline(time.Now().Add(lingerTimeout))
		io.CopyN(io.Discard, conn, 64<<10)
	}
}
