package storeresp

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
)

// No goroutine serves these connections, as in a node that a CPU limit has just throttled.
func TestStopDoesNotTakeUnreadInputForSilence(t *testing.T) {
	idle := connectWithUnreadInput(t, "")
	waiting := connectWithUnreadInput(t, "PING\r\n")
	synctest.Test(t, func(t *testing.T) {
		s := &Server{conns: map[*client]struct{}{idle: {}, waiting: {}}, endParking: func() {}}
		go s.interruptWhenQuiet(t.Context())

		time.Sleep(2 * stopQuiet)
		if !idle.socket.interrupted.Load() {
			t.Error("the idle connection is still open")
		}
		if waiting.socket.interrupted.Load() {
			t.Error("the node closes a connection whose command it has not read")
		}

		time.Sleep(stopGrace)
		if !waiting.socket.interrupted.Load() {
			t.Error("unread input keeps a connection open after the grace period")
		}
	})
}

// connectWithUnreadInput returns the node's side of a connection, at which the input has arrived.
func connectWithUnreadInput(t *testing.T, input string) *client {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	sender, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { sender.Close() })
	receiver, err := listener.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { receiver.Close() })

	// The empty line and the input share a packet, so reading the line waits for both.
	if _, err := io.WriteString(sender, "\n"+input); err != nil {
		t.Fatal(err)
	}
	if _, err := receiver.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	return &client{socket: &socket{Conn: &gateway.Conn{TCPConn: receiver}}}
}
