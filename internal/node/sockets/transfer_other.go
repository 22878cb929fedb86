//go:build !linux || !(amd64 || arm64) || race

package sockets

import "syscall"

// These are ordinary system calls, which the race detector also needs to see.

func receive(fd uintptr, b []byte) (int, syscall.Errno) { return result(syscall.Read(int(fd), b)) }

func send(fd uintptr, b []byte) (int, syscall.Errno) { return result(syscall.Write(int(fd), b)) }

func result(n int, err error) (int, syscall.Errno) {
	errno, _ := err.(syscall.Errno)
	return max(0, n), errno
}
