package bind

import (
	"errors"
	"net"
	"strconv"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// connect returns both ends of a connection to l, and the local port, which no other socket uses.
func connect(t *testing.T, l net.Listener) (local, remote net.Conn, port int) {
	t.Helper()
	for {
		port = proc.FreePorts(t, 1)[0]
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}}
		local, err := d.Dial("tcp", l.Addr().String())
		if errors.Is(err, syscall.EADDRINUSE) {
			continue // a port in TIME_WAIT is free for a listener, but not for a dialer
		}
		if err != nil {
			t.Fatal(err)
		}
		remote, err = l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		return local, remote, port
	}
}

// TestListenPortOfConnection checks that Listen waits for a port that an outgoing connection uses,
// and that such a port, also in TIME_WAIT, is told from that of a listener.
func TestListenPortOfConnection(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	closeBoth := func(first, second net.Conn) { // the port of first enters TIME_WAIT
		first.Close()
		second.Read(make([]byte, 1))
		second.Close()
	}

	local, remote, openPort := connect(t, l)
	if !hasOnlyConnections(strconv.Itoa(openPort)) {
		t.Error("the port of a connection will not become free")
	}
	bound := make(chan error)
	go func() {
		l, err := Listen(t.Context(), "HTTP", proc.Loopback(openPort), func(string) {})
		if err == nil {
			l.Close()
		}
		bound <- err
	}()
	closeBoth(remote, local)
	if err := <-bound; err != nil {
		t.Error(err)
	}

	local, remote, closedPort := connect(t, l)
	closeBoth(local, remote)
	if !hasOnlyConnections(strconv.Itoa(closedPort)) {
		t.Error("the port of a closed connection will not become free")
	}

	_, port, _ := net.SplitHostPort(l.Addr().String())
	if hasOnlyConnections(port) {
		t.Error("the port of a listener will become free")
	}
}
