package sockets

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

func wrappedPair(t *testing.T) (a, b *Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	wrap := func(c net.Conn, err error) *Conn {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return Wrap(c).(*Conn)
	}
	return wrap(net.Dial("tcp", l.Addr().String())), wrap(l.Accept())
}

func TestConnTransfersEverything(t *testing.T) {
	a, b := wrappedPair(t)
	sent := bytes.Repeat([]byte("0123456"), 4<<20)
	first := a.TryWrite(sent)
	if first == 0 || first == len(sent) {
		t.Fatalf("TryWrite took %d of %d bytes", first, len(sent))
	}
	go func() {
		a.Write(sent[first:])
		a.Close()
	}()
	if got, err := io.ReadAll(b); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("got %d of %d bytes: %v", len(got), len(sent), err)
	}
}

func TestConnErrorsAreThoseOfPackageNet(t *testing.T) {
	a, b := wrappedPair(t)
	buf := make([]byte, 1)
	b.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err := b.Read(buf)
	if timeout, ok := err.(net.Error); !ok || !timeout.Timeout() ||
		!errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	b.SetReadDeadline(time.Time{})
	a.SetLinger(0)
	a.Close()
	if _, err := b.Read(buf); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("after a reset: %v", err)
	}
	if _, err := b.Write(buf); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("a write after a reset: %v", err)
	}
	if _, err := a.Write(buf); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestConnAllocatesNothing(t *testing.T) {
	a, b := wrappedPair(t)
	buf := make([]byte, 1)
	if n := testing.AllocsPerRun(100, func() { a.Write(buf); b.Read(buf) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
