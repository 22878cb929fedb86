package server

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
)

// DefaultRESPWait is the default of --resp-wait. Job libraries lose a job if a command fails while
// the job is in flight, so a command outlasts an election or a short stall.
const DefaultRESPWait = 20 * time.Second

// Protocol is a server for a client protocol other than HTTP, such as the Redis protocol.
type Protocol interface {
	// Serve accepts connections until the listener fails. It returns nil after Shutdown.
	Serve(net.Listener) error
	// ServeSentinel is like Serve, for a second port that acts only as a Redis Sentinel: it directs
	// clients to the main port of a node.
	ServeSentinel(net.Listener) error
	// PrepareTransfer gets the clients ready for a planned change of the leader, and reports whether
	// they are ready. It is called repeatedly, and must not block (see node.Config.PrepareTransfer).
	PrepareTransfer() bool
	// Stop moves the clients to other nodes before a planned stop, while this node still serves
	// requests.
	Stop(ctx context.Context)
	// Shutdown closes the listener and the connections. It waits for replies until ctx ends.
	Shutdown(ctx context.Context)
	// AuthFailures returns the port's counters of failed authentications.
	AuthFailures() *gateway.AuthFailures
	// Undelivered returns the number of popped items that reached no client, by outcome: "returned" or
	// "dropped".
	Undelivered() map[string]uint64
	// WaitingReturns returns the number of popped items that reached no client, and that the node has
	// yet to put back.
	WaitingReturns() uint64
	// LimitRefusals returns, for each limit, the number of commands that were refused at that limit.
	LimitRefusals() map[string]uint64
}

// Port holds the parts and settings of the node that a Protocol needs.
type Port struct {
	Gateway *gateway.Gateway
	Log     *slog.Logger
	TLS     *tls.Config // nil: the port has no TLS
	// Plain counts a request that is served only because Config.AllowPlain is set. It is nil if
	// AllowPlain is not set.
	Plain        func()
	HasTokens    bool          // the node has a tokens file
	Wait         time.Duration // how long a command waits in an outage; see Config.RESPWait
	RepliesEarly bool          // see Config.RESPRepliesEarly

	Warnings *warning.Board
	// MaxConnections returns the limit on the connections of all protocols together.
	MaxConnections func() int
	Leadership     func() (node.Leadership, <-chan struct{}) // see node.Node.Leadership
}

// serveRESP starts the server of the Redis protocol. If a listener fails, failed gets the error.
func (s *Server) serveRESP(c *Config, failed chan<- error) {
	port := Port{Gateway: s.gateway, Log: s.log, HasTokens: c.Tokens != "", Wait: c.RESPWait}
	port.Warnings, port.MaxConnections = s.warnings, s.conns.Max
	port.RepliesEarly = c.RESPRepliesEarly
	port.Leadership = s.node.Leadership
	if s.keyring != nil {
		port.TLS = s.keyring.HTTPServer()
	}
	if c.AllowPlain {
		port.Plain = func() { s.plainCommands.Add(1) }
	}
	s.resp = c.NewRESP(port)
	start := func(l net.Listener, serve func(net.Listener) error, message, key string) {
		listener, address := s.conns.Listen(l), l.Addr().String()
		go func() {
			if err := serve(listener); err != nil {
				failed <- &ListenError{address, err}
			}
		}()
		s.log.Info(message, key, address, "tls", port.TLS != nil)
	}
	start(c.RESP, s.resp.Serve, "listening for the Redis protocol", "resp")
	if c.Sentinel != nil {
		start(c.Sentinel, s.resp.ServeSentinel, "listening as a sentinel", "sentinel")
	}
}
