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

// Protocol is the server of a client port besides HTTP.
type Protocol interface {
	// Serve accepts connections until the listener fails. It returns nil after Shutdown.
	Serve(net.Listener) error
	// ServeSentinel is like Serve, for a further port that only directs clients to the first.
	ServeSentinel(net.Listener) error
	// PrepareTransfer is node.Config.PrepareTransfer.
	PrepareTransfer() bool
	// Stop moves the clients away before a planned stop, while the node still serves requests.
	Stop(ctx context.Context)
	// Shutdown closes the listener and the connections. It waits for replies until ctx ends.
	Shutdown(ctx context.Context)
	// AuthFailures returns the counts of the callers that the port has turned away.
	AuthFailures() *gateway.AuthFailures
	// Undelivered returns the value of metrics.Sample.Undelivered.
	Undelivered() map[string]uint64
	// WaitingReturns returns the value of metrics.Sample.WaitingReturns.
	WaitingReturns() uint64
	// LimitRefusals returns the value of metrics.Sample.LimitRefusals.
	LimitRefusals() map[string]uint64
}

// Port is what a Protocol needs of its node.
type Port struct {
	Gateway *gateway.Gateway
	Log     *slog.Logger
	TLS     *tls.Config // nil: the port has no TLS
	// Plain is not nil under Config.AllowPlain. It counts a request that only that has let in.
	Plain     func()
	HasTokens bool          // the node has a tokens file
	Wait      time.Duration // Config.RESPWait

	Warnings       *warning.Board
	MaxConnections func() int                                // of all protocols together
	Leadership     func() (node.Leadership, <-chan struct{}) // see node.Node.Leadership
}

// serveRESP starts the server of the Redis protocol. If a listener fails, failed gets the error.
func (s *Server) serveRESP(c *Config, failed chan<- error) {
	port := Port{Gateway: s.gateway, Log: s.log, HasTokens: c.Tokens != "", Wait: c.RESPWait}
	port.Warnings, port.MaxConnections = s.warnings, s.conns.Max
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
