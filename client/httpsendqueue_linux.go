package client

import (
	"crypto/tls"
	"net"
	"syscall"
	"unsafe"
)

// unacknowledgedBytes returns the bytes in a socket's send queue, or 0 if that is not known.
func unacknowledgedBytes(socket net.Conn) int64 {
	if secure, ok := socket.(*tls.Conn); ok {
		socket = secure.NetConn()
	}
	system, ok := socket.(syscall.Conn)
	if !ok {
		return 0
	}
	raw, err := system.SyscallConn()
	if err != nil {
		return 0
	}
	var queued int32
	raw.Control(func(fd uintptr) {
		syscall.Syscall(syscall.SYS_IOCTL, fd, syscall.TIOCOUTQ, uintptr(unsafe.Pointer(&queued)))
	})
	return int64(queued)
}
