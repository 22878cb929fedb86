package bind

import (
	"context"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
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

func TestListenWaitsForItsName(t *testing.T) {
	slow.Long(t)
	original := listen
	defer func() { listen = original }()
	var failures []error
	listen = func(ctx context.Context, network, _ string) (net.Listener, error) {
		if len(failures) == 0 {
			return original(ctx, network, "127.0.0.1:0")
		}
		err := failures[0]
		failures = failures[1:]
		return nil, err
	}

	failures = []error{&net.DNSError{Name: "db-0", IsNotFound: true}, syscall.EADDRNOTAVAIL}
	var messages []string
	l, err := Listen(t.Context(), "peers", "db-0:1", func(m string) { messages = append(messages, m) })
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	if len(messages) != 1 || !strings.Contains(messages[0], "cannot resolve host db-0; waiting") {
		t.Errorf("messages: %q", messages)
	}

	failures = []error{syscall.EADDRNOTAVAIL}
	if _, err := Listen(t.Context(), "peers", "192.0.2.1:1", nil); err == nil {
		t.Error("Listen retried an IP address that belongs to another machine")
	}
}
