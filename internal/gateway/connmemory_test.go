package gateway

import (
	"log/slog"
	"net"
	"testing"
	"time"
)

// A connection without a token is closed after anonymousTimeout, but a pause of the process does
// not use up that time.
func TestAnonymousTimeoutBeginsAgainAfterAPause(t *testing.T) {
	connections := NewConnections(func() int { return 1024 }, slog.New(slog.DiscardHandler))
	connections.RequireTokens()
	port, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	client, err := net.Dial("tcp", port.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	accepted, err := connections.Listen(port).Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	trimAfter := func(elapsed time.Duration) {
		connections.started = connections.started.Add(-elapsed)
		connections.Trim()
	}

	trimAfter(15 * time.Second)
	if connections.Usage().Open != 1 {
		t.Fatal("a pause of 15 s has closed the connection")
	}
	for range 15 {
		trimAfter(500 * time.Millisecond)
	}
	if connections.Usage().Open != 0 {
		t.Error("the connection is still open 7.5 s after the pause")
	}
}
