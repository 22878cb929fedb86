package sockets

import (
	"io"
	"net"
	"os"
	"syscall"
)

// Conn is a TCP connection that reads and writes with raw system calls, which do not notify Go's
// scheduler. That is safe because the socket never blocks. An ordinary system call wakes the
// runtime's monitor thread if the process was idle, which costs more than the call itself. In the
// rows push/1 and get/64 of bench/peers on two cores, raw calls raise the rate by 4 and 5 % (± 5),
// and save 10 and 12 % of the nodes' CPU time.
//
// Like any connection, Conn waits in Go's poller, and honours deadlines. One goroutine may read at
// a time, and one may write.
type Conn struct {
	*net.TCPConn
	raw     syscall.RawConn
	in, out transfer

	// These callbacks for raw call the methods of in and out. They are created once, so that a read or
	// write allocates nothing.
	read, write func(fd uintptr) bool
	tryWrite    func(fd uintptr)
}

// Wrap returns a *Conn if conn is a TCP connection, and otherwise conn itself.
func Wrap(conn net.Conn) net.Conn {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn
	}
	c := &Conn{TCPConn: tcp, raw: raw}
	c.read, c.write = c.in.read, c.out.write
	c.tryWrite = func(fd uintptr) { c.out.write(fd) }
	return c
}

// transfer is a read or write in progress. Its methods report false if the socket is not ready.
type transfer struct {
	buf   []byte
	done  int
	errno syscall.Errno
}

func (t *transfer) read(fd uintptr) bool {
	for t.errno = syscall.EINTR; t.errno == syscall.EINTR; {
		t.done, t.errno = receive(fd, t.buf)
	}
	return t.errno != syscall.EAGAIN
}

func (t *transfer) write(fd uintptr) bool {
	for t.done < len(t.buf) {
		var n int
		n, t.errno = send(fd, t.buf[t.done:])
		if t.done += n; t.errno != 0 && t.errno != syscall.EINTR {
			break
		}
	}
	return t.errno != syscall.EAGAIN
}

// Read is like net.TCPConn.Read.
func (c *Conn) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	c.in = transfer{buf: b}
	n, err := c.finish("read", &c.in, c.raw.Read(c.read))
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// Write is like net.TCPConn.Write.
func (c *Conn) Write(b []byte) (int, error) {
	c.out = transfer{buf: b}
	return c.finish("write", &c.out, c.raw.Write(c.write))
}

// TryWrite writes as much of b as the socket accepts without blocking, regardless of the deadline,
// and returns the number of bytes written. It returns no error: a later Write of the remaining
// bytes reports it.
func (c *Conn) TryWrite(b []byte) int {
	c.out = transfer{buf: b}
	c.raw.Control(c.tryWrite)
	c.out.buf = nil
	return c.out.done
}

// finish returns the result of a transfer, with the error that package net would return.
func (c *Conn) finish(op string, t *transfer, err error) (int, error) {
	t.buf = nil
	if waiting, ok := err.(*net.OpError); ok {
		err = waiting.Err
	} else if err == nil && t.errno != 0 {
		err = os.NewSyscallError(op, t.errno)
	}
	if err == nil {
		return t.done, nil
	}
	return t.done, &net.OpError{
		Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err,
	}
}
