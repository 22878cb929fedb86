package web

import (
	"net/http"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
)

// bearerToken returns the token in the request's Authorization header, or "".
func bearerToken(r *http.Request) string {
	values := r.Header["Authorization"]
	if len(values) != 1 {
		return ""
	}
	scheme, token, _ := strings.Cut(values[0], " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// isAuthenticated reports whether the caller may use more than the public routes.
func (x *Exchange) isAuthenticated() bool { return x.Call.Principal().Role > operation.Anyone }

// AuthFailures returns the API's counters of failed authentications.
func (a *API) AuthFailures() *gateway.AuthFailures { return &a.authFailures }

// setChallenge sets the header that every 401 response needs (RFC 6750).
func (x *Exchange) setChallenge() {
	challenge := `Bearer realm="drystone"`
	if bearerToken(x.r) != "" {
		challenge += `, error="invalid_token"`
	}
	x.w.Header().Set("WWW-Authenticate", challenge)
}

// failUnauthenticated sends 401 to a caller without a known token. The response depends neither on
// the route nor on the node's state, and is sent before any of the body is read.
func (x *Exchange) failUnauthenticated() {
	detail := "The request has no token."
	if bearerToken(x.r) != "" {
		detail = "The token is not in this node's tokens file."
	} else if x.r.Header["Authorization"] != nil {
		detail = "The Authorization header must be the word Bearer and a token, given once."
	}
	x.begun, x.bodyEnded = true, true // ignore Drystone-Timeout, and do not wait for the body
	if x.hasBody() {
		x.w.Header()["Connection"] = headerClose
		defer x.discardAfterResponse()
	}
	x.Fail(gateway.NewError(gateway.CodeUnauthenticated, detail))
}

// discardAfterResponse flushes the response, and then drains the body for a limited time. A client
// that sends its whole request before it reads would otherwise see a reset connection.
func (x *Exchange) discardAfterResponse() {
	c := http.NewResponseController(x.w)
	if c.Flush() == nil && x.r.Header.Get("Expect") == "" {
		if x.conn != nil {
			x.conn.SetUploading(true)
			defer x.conn.SetUploading(false)
		}
		x.readToEnd()
	}
	_ = c.SetReadDeadline(time.Now()) // or net/http would wait forever for the rest of the body
}
