package sockets

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestLimitUnacked reads the option back from the system.
func TestLimitUnacked(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := LimitUnacked(conn, 5*time.Second); err != nil {
		t.Fatal(err)
	}
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	ms := 0
	if raw.Control(func(fd uintptr) {
		ms, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
	}) != nil || err != nil || ms != 5000 {
		t.Errorf("%d ms, %v", ms, err)
	}
}
