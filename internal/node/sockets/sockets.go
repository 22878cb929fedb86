// Package sockets has system calls that Go's net package lacks: a time limit for unacknowledged
// data, a look at a connection's first bytes, cheaper reads and writes, and the number of
// descriptors that this process may have.
package sockets

import (
	"net"
	"net/netip"
	"syscall"
	"time"
)

// LimitUnacked closes a connection if data stays unacknowledged for longer than limit. Without it,
// the system repeats lost packets after longer and longer pauses. After half a minute without a
// network, it may wait for another half a minute. On systems without such a limit (see
// KnowsUnacked) it does nothing. A limit of 0 removes the limit.
func LimitUnacked(conn net.Conn, limit time.Duration) error {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	if err := raw.Control(func(fd uintptr) { set = limitUnacked(int(fd), limit) }); err != nil {
		return err
	}
	return set
}

// LimitUnsent makes writes block while the kernel holds about so many bytes that it has not sent.
// Unlike a small send buffer, that does not limit the bytes in flight.
func LimitUnsent(conn *net.TCPConn, bytes int) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var set error
	if err := raw.Control(func(fd uintptr) { set = limitUnsent(int(fd), bytes) }); err != nil {
		return err
	}
	return set
}

// WindowClosed reports whether data waits because the receiver's window is closed, while the
// receiver still answers. It is false on systems that do not tell.
func WindowClosed(conn *net.TCPConn) (closed bool) {
	raw, err := conn.SyscallConn()
	return err == nil && raw.Control(func(fd uintptr) { closed = windowClosed(int(fd)) }) == nil &&
		closed
}

// Descriptors is how many descriptors this process may have now: that can be lowered while it runs.
func Descriptors() int {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return 1 << 20
	}
	return int(min(uint64(l.Cur), 1<<20))
}

// Source returns the address by which the connections from one machine are grouped: its IPv4
// address, or its IPv6 /64 network, all of which one machine may use.
func Source(conn net.Conn) netip.Addr {
	tcp, ok := conn.RemoteAddr().(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	address := tcp.AddrPort().Addr().Unmap()
	if network, err := address.Prefix(64); err == nil {
		return network.Addr()
	}
	return address
}
