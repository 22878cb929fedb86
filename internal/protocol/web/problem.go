package web

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// Check sends the error response if e is not nil, and reports whether e is nil.
func (x *Exchange) Check(e *gateway.Error) bool { return e == nil || x.Fail(e) }

// Fail sends an error response. It returns false, for use in return statements.
func (x *Exchange) Fail(e *gateway.Error) bool {
	x.Call.Fail(e)
	return x.sendError()
}

// Failf is like Fail, but builds the error from a built-in error code and a formatted message.
func (x *Exchange) Failf(code api.Code, format string, args ...any) bool {
	return x.Fail(gateway.Errorf(code, format, args...))
}

// sendError sends the call's error, and returns false.
func (x *Exchange) sendError() bool {
	e, id, h := x.Call.Err, x.Call.ID(), x.w.Header()
	if x.eventSource && isTransient(e.Status) {
		x.deferEventSource(e)
		return false
	}
	h["Drystone-Request-Id"] = []string{id}
	// If the request failed before it got a log index, report this node's applied index instead. A
	// caller that lacks permission must not learn it.
	denied := e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
	if h["Drystone-Index"] == nil && !denied && x.isAuthenticated() {
		if s, ok := x.api.gateway.LocalStatus(); ok {
			x.SetNumber("Drystone-Index", s.Applied)
			x.Call.Result.Index = s.Applied
		}
	}
	if !e.Refused { // a service chooses the codes of its own refusals
		x.api.authFailures.Count(e.Code)
	}
	switch {
	case e.Status == http.StatusUnauthorized:
		x.setChallenge()
	case isTransient(e.Status):
		h["Retry-After"] = retryAfter
	}
	if x.plainErrors {
		x.Send(e.Status, TextType, formatLine(e, id))
	} else {
		x.Send(e.Status, problemType, append(formatProblem(e, x.basePath(), id), '\n'))
	}
	return false
}

// isTransient reports whether the status of an error invites a retry.
func isTransient(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable ||
		status == http.StatusGatewayTimeout
}

// formatProblem encodes an error as a JSON problem document (RFC 9457). The encoding is
// deterministic.
func formatProblem(e *gateway.Error, basePath, requestID string) []byte {
	var dst []byte
	field := func(key, value string) { dst = webjson.AppendString(append(dst, key...), value) }
	// The code is escaped, because it may come from another node and contain any characters.
	field(`{"type":`, basePath+"/errors/"+url.PathEscape(string(e.Code)))
	field(`,"title":`, e.Title)
	dst = webjson.AppendNumber(dst, `,"status":`, uint64(e.Status))
	field(`,"detail":`, e.Detail)
	field(`,"code":`, string(e.Code))
	field(`,"outcome":`, string(e.Outcome))
	field(`,"request_id":`, requestID)
	dst = strconv.AppendBool(append(dst, `,"retry_safe":`...), e.RetrySafe)
	field(`,"next":`, e.Next)
	if e.Refused {
		dst = append(dst, `,"refused":true`...)
	}
	if e.Acknowledged {
		dst = append(dst, `,"acknowledged":true`...)
	}
	if e.Step > 0 {
		dst = webjson.AppendNumber(dst, `,"step":`, uint64(e.Step))
	}
	return append(dst, '}')
}

// formatLine encodes an error as one line of text.
func formatLine(e *gateway.Error, requestID string) []byte {
	line := strings.ReplaceAll(string(e.Code)+": "+e.Detail, "\n", " ")
	if e.Outcome == gateway.Unknown {
		line += " (outcome unknown, request " + requestID + ")"
	}
	return []byte(line + "\n")
}
