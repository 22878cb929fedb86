package httpclient

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strings"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/words"
)

// FormatError returns the cause of a failed request, without the method, URL and system call that
// net/http puts before it.
func FormatError(err error) string {
	var dns *net.DNSError
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(err, &certificate):
		return "untrusted certificate: " + strings.TrimPrefix(certificate.Err.Error(), "x509: ")
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return "does not speak TLS"
	case strings.Contains(err.Error(), "remote error: tls: certificate required"):
		return "requires a client certificate"
	case strings.Contains(err.Error(), "remote error: tls: ") &&
		strings.Contains(words.Cause(err), "certificate"):
		return "refused the client certificate: " + strings.TrimPrefix(words.Cause(err), "tls: ")
	case errors.Is(err, syscall.ECONNREFUSED):
		return "nothing is listening"
	case errors.Is(err, context.Canceled):
		return "interrupted"
	case errors.As(err, &dns):
		return "cannot resolve host " + dns.Name
	case IsTimeout(err), errors.Is(err, context.DeadlineExceeded):
		return "timed out"
	case isClosedByServer(err):
		return "connection closed by the server"
	case isNotHTTP(err):
		return "sent a response that is not HTTP"
	}
	return words.Cause(err)
}

func isClosedByServer(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) ||
		strings.HasSuffix(err.Error(), "EOF") ||
		strings.HasSuffix(err.Error(), "server closed idle connection")
}

// isNotHTTP matches the text of the error, because net/http exports no type for it.
func isNotHTTP(err error) bool { return strings.Contains(err.Error(), "malformed HTTP") }

// MayBeWrongPort reports whether a server has accepted the connection, but has not responded as a
// node's HTTP port does. The Redis port replies in its own protocol, and the peer port closes the
// connection. A TCP proxy whose node is down may also close it.
func MayBeWrongPort(err error) bool {
	return isNotHTTP(err) || isClosedByServer(err) || errors.As(err, new(otherServerError))
}

// IsRejection reports whether Status has reached a running server, and has failed only because of
// TLS, the token or the host name.
func IsRejection(err error) bool {
	return errors.Is(err, ErrUnauthenticated) || errors.Is(err, errRequiresTLS) ||
		errors.Is(err, errForeignHost) || errors.Is(err, http.ErrSchemeMismatch) ||
		errors.As(err, new(*tls.CertificateVerificationError)) ||
		errors.As(err, new(tls.RecordHeaderError)) || strings.Contains(err.Error(), "remote error: tls: ")
}

// IsTimeout reports whether a request failed because of a timeout.
func IsTimeout(err error) bool {
	var t interface{ Timeout() bool }
	return errors.As(err, &t) && t.Timeout()
}
