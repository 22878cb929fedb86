package gateway

import (
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/core/api"
)

// AuthFailures counts the callers that one port has turned away. It is safe for concurrent use.
type AuthFailures struct {
	Unauthenticated atomic.Uint64 // requests whose token is missing, unknown or revoked
	Forbidden       atomic.Uint64 // requests that the token's role or prefix does not allow
	Handshake       atomic.Uint64 // refused TLS handshakes, and clients without the required TLS
}

// Count increments the counter for a request that was refused with the given code. It ignores codes
// that are unrelated to authentication, permissions and TLS.
func (f *AuthFailures) Count(code api.Code) {
	switch code {
	case CodeUnauthenticated:
		f.Unauthenticated.Add(1)
	case api.CodeForbidden:
		f.Forbidden.Add(1)
	case CodeTLSRequired:
		f.Handshake.Add(1)
	}
}

// ByReason returns the counts, keyed by the reason with which the metrics label them.
func (f *AuthFailures) ByReason() map[string]uint64 {
	return map[string]uint64{
		"unauthenticated": f.Unauthenticated.Load(), "forbidden": f.Forbidden.Load(),
		"handshake": f.Handshake.Load(),
	}
}
