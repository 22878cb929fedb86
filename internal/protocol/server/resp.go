package server

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
)

// Protocol is the server of a client port besides HTTP.
type Protocol interface {
	// Serve accepts connections until the listener fails. It returns nil after Shutdown.
	Serve(net.Listener) error
	// Stop moves the clients away before a planned stop, while the node still serves requests.
	Stop(ctx context.Context)
	// Shutdown closes the listener and the connections. It waits for replies until ctx ends.
	Shutdown(ctx context.Context)
	// AuthFailures returns the counts of the callers that the port has turned away.
	AuthFailures() *gateway.AuthFailures
	// Undelivered returns the value of metrics.Sample.Undelivered.
	Undelivered() map[string]uint64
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
}

// serveRESP starts the server of the Redis protocol. If its listener fails, failed gets the error.
func (s *Server) serveRESP(c *Config, failed chan<- error) {
	port := Port{Gateway: s.gateway, Log: s.log, HasTokens: c.Tokens != "", Wait: c.RESPWait}
	if s.keyring != nil {
		port.TLS = s.keyring.HTTPServer()
	}
	if c.AllowPlain {
		port.Plain = func() { s.plainCommands.Add(1) }
	}
	s.resp = c.NewRESP(port)
	listener, address := s.conns.Listen(c.RESP), c.RESP.Addr().String()
	go func() {
		if err := s.resp.Serve(listener); err != nil {
			failed <- &ListenError{address, err}
		}
	}()
	s.log.Info("listening for the Redis protocol", "resp", address, "tls", port.TLS != nil)
}
