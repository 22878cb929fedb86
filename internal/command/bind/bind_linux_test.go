package bind

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// TestListenPortOfConnection checks that Listen waits for a port that an outgoing connection uses,
// and that the owner is identified, also in TIME_WAIT.
func TestListenPortOfConnection(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	connect := func(port int) (local, remote net.Conn) {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}}
		local, err := d.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		remote, err = l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		return local, remote
	}
	closeBoth := func(first, second net.Conn) { // the port of first enters TIME_WAIT
		first.Close()
		second.Read(make([]byte, 1))
		second.Close()
	}
	ports := proc.FreePorts(t, 2)

	local, remote := connect(ports[0])
	got := findOwner(strconv.Itoa(ports[0]))
	if !got.transient || !strings.HasPrefix(got.description, "a connection of process ") {
		t.Errorf("the port of a connection is held by %+v", got)
	}
	bound := make(chan error)
	go func() {
		l, err := Listen(t.Context(), "HTTP", proc.Loopback(ports[0]), func(string) {})
		if err == nil {
			l.Close()
		}
		bound <- err
	}()
	closeBoth(remote, local)
	if err := <-bound; err != nil {
		t.Error(err)
	}

	closeBoth(connect(ports[1]))
	got = findOwner(strconv.Itoa(ports[1]))
	if !got.transient || got.description != "a connection that was closed recently" {
		t.Errorf("the port of a closed connection is held by %+v", got)
	}

	_, port, _ := net.SplitHostPort(l.Addr().String())
	if got := findOwner(port); got.transient || !strings.HasPrefix(got.description, "process ") {
		t.Errorf("the port of a listener is held by %+v", got)
	}
}
