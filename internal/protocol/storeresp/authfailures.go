package storeresp

import (
	"strings"

	"github.com/drystone-store/drystone/internal/gateway"
)

// AuthFailures returns the port's counters of authentication and permission failures.
func (s *Server) AuthFailures() *gateway.AuthFailures { return &s.authFailures }

// countAuthFailure counts the error of a command, if the connection's token is its cause.
func (s *Server) countAuthFailure(err error) {
	if e, ok := err.(*gateway.Error); ok {
		s.authFailures.Count(e.Code)
		return
	}
	switch prefix, _, _ := strings.Cut(err.Error(), " "); prefix {
	case "NOAUTH", "WRONGPASS":
		s.authFailures.Unauthenticated.Add(1)
	case "NOPERM":
		s.authFailures.Forbidden.Add(1)
	}
}
