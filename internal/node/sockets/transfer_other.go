//go:build !linux || !(amd64 || arm64) || race

package sockets

import "syscall"

// These functions use ordinary system calls in place of raw ones. Builds with the race detector use
// them on Linux too, because the detector needs to see the calls.

func receive(fd uintptr, b []byte) (int, syscall.Errno) { return result(syscall.Read(int(fd), b)) }

func send(fd uintptr, b []byte) (int, syscall.Errno) { return result(syscall.Write(int(fd), b)) }

func result(n int, err error) (int, syscall.Errno) {
	errno, _ := err.(syscall.Errno)
	return max(0, n), errno
}
