package storeresp

import (
	"crypto/tls"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/node/sockets"
)

// stream carries a connection's commands and replies.
type stream struct {
	io.ReadWriter // socket, or TLS over it
	socket        *socket
	plain         bool // the port has TLS, and the client does not use it
}

// handshake runs the TLS handshake if the port has TLS. If the port requires TLS and the client
// does not use it, refusal is the error reply to send to the client.
func (s *stream) handshake(port *Server) (refusal string, err error) {
	if port.TLS == nil {
		return "", nil
	}
	s.socket.SetReadDeadline(time.Now().Add(handshakeTimeout))
	s.socket.handshakePauses = &port.pauses
	defer func() { s.socket.handshakePauses = nil }()
	isTLS, err := sockets.BeginsWithTLS(s.socket.Conn)
	if s.socket.extendHandshake(err) {
		isTLS, err = sockets.BeginsWithTLS(s.socket.Conn)
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded) && port.Plain != nil:
		// Treat a silent connection as one without TLS, because a pool may open it long before its first
		// command.
	case err != nil:
		return "", err
	case isTLS:
		secure := tls.Server(s.socket, port.TLS)
		s.ReadWriter = secure
		if err = s.socket.Handshake(secure); err != nil && strings.Contains(err.Error(), "tls: ") {
			port.authFailures.Handshake.Add(1)
			port.warn("a TLS handshake on the Redis port failed", "client", s.socket.RemoteAddr(),
				"cause", err)
			sockets.Linger(s.socket.Conn) // so that the client receives the alert with the reason
		}
		return "", err
	case port.Plain == nil:
		port.authFailures.Handshake.Add(1)
		return "ERR this port requires TLS: connect with rediss://, or with redis-cli --tls", nil
	}
	s.plain = true
	return "", nil
}

// endTLS sends the TLS close_notify alert, without which OpenSSL reports the end of the connection
// as an error.
func (s *stream) endTLS() {
	if secure, ok := s.ReadWriter.(*tls.Conn); ok {
		_ = secure.CloseWrite() // the connection is closed anyway
	}
}
