package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"net/http"
)

// Errors are classified at two levels. Within a call, isFinal and isRetryable judge the error of an
// attempt. For workers and locks, which retry whole calls, outlastsOutage and isTransient judge the
// error of a call. A node's 500, for example, is final for its call, but transient for a worker.

// isFinal reports whether the error of an attempt is a node's definitive answer to the call, as
// opposed to a transient failure or a response from another server.
func (e *Error) isFinal() bool {
	return e.Refused || !isRetryableStatus(e.Status) && e.Code != CodeNotDrystone
}

// isRetryable reports whether the same endpoint, or another one, may answer differently later.
func (e *Error) isRetryable() bool { return e.isFromProxy || isRetryableStatus(e.Status) }

// isRetryableStatus is isRetryable for an HTTP status alone. Status 0 means no response.
func isRetryableStatus(status int) bool {
	switch status {
	case 0, http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway,
		http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// makesEndpointUnusable reports whether a transport's error comes from a wrong scheme or
// certificate, or from a closed node in this process, so that a retry there cannot help.
func makesEndpointUnusable(err error) bool {
	var certificate *tls.CertificateVerificationError
	var record tls.RecordHeaderError
	return errors.As(err, &certificate) || errors.As(err, &record) || certificateAlert(err) != "" ||
		errors.Is(err, http.ErrSchemeMismatch) || errors.Is(err, http.ErrServerClosed)
}

// outlastsOutage reports whether a call would fail in the same way after an outage has ended.
func (e *Error) outlastsOutage() bool {
	last := cmp.Or(e.masked, e)
	switch last.Code {
	case codeNeedsUpgrade:
		return true
	case codeOutcomeUnknown, codeReplyForgotten, codeFenced:
		return false
	}
	if e.cause != nil { // the call's context ended, so a later call may still succeed
		return false
	}
	return last.isEndpointUnusable || last.Code == CodeOtherCluster ||
		!last.isRetryable() && last.Status != http.StatusInternalServerError
}

// isTransient reports whether err is the error of a call that may succeed later.
func isTransient(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && !e.outlastsOutage()
}
