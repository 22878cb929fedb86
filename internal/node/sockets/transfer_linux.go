//go:build (amd64 || arm64) && !race

package sockets

import (
	"syscall"
	"unsafe"
)

func receive(fd uintptr, b []byte) (int, syscall.Errno) {
	return rawTransfer(syscall.SYS_RECVFROM, fd, b, 0)
}

func send(fd uintptr, b []byte) (int, syscall.Errno) {
	return rawTransfer(syscall.SYS_SENDTO, fd, b, syscall.MSG_NOSIGNAL)
}

// maxTransfer limits the bytes of one raw system call, because the goroutine cannot be preempted
// during the call.
const maxTransfer = 1 << 20

func rawTransfer(call, fd uintptr, b []byte, flags uintptr) (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&b[0])),
		uintptr(min(len(b), maxTransfer)), flags, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), 0
}
