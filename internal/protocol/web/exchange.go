package web

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
)

// Exchange is one HTTP request and its response. A method that returns false has already sent the
// error response.
type Exchange struct {
	// Call is the gateway's protocol-independent state of this request. Call.Operation is initially
	// the operation that the route was registered with.
	Call gateway.Call

	api  *API
	w    http.ResponseWriter
	r    *http.Request
	conn *gateway.Conn // see connOf

	path       string            // the URL path as the client sent it, still percent-encoded
	params     []string          // the path's wildcard segments, still percent-encoded
	paramSpace [maxParams]string // backing array of params, to save an allocation

	taken        string // the query parameter that TakeParameter has read
	headerValues headerValues

	plainErrors bool // send errors as plain text; see Route.PlainErrors
	eventSource bool // an EventSource can be made to retry; see Route.Events
	begun       bool // the Drystone-Timeout header has been applied
	bodyEnded   bool // no part of the body is left to read
	responded   bool // the response has started

	publish    bool // report this request in /v1/events; see Publish
	objectName string
}

type inProcessKey struct{}

// InProcess marks the context of a request that comes from this process and not over a network.
func InProcess(ctx context.Context) context.Context {
	return context.WithValue(ctx, inProcessKey{}, true)
}

// caller authenticates the sender of the request. A call from this process needs no token.
func (x *Exchange) caller() gateway.Caller {
	ctx := x.r.Context()
	c := gateway.Caller{
		Principal: gateway.Trusted, Conn: x.conn, BasePath: x.basePath(),
		InProcess: ctx.Value(inProcessKey{}) != nil,
	}
	if !c.InProcess {
		c.Principal = x.api.gateway.Authenticate(bearerToken(x.r))
		// The addresses of the node's own ports were checked at its start. Only they have a conn.
		if x.conn == nil && x.api.config.RestrictMounted && c.Principal == gateway.Trusted {
			c.Principal = x.api.gateway.MountedPrincipal()
		}
	}
	// A node has no token of its own, but needs the others' status to advise on its recovery.
	if c.Principal.Role == 0 && x.path == "/v1/status" && isFromNode(x.r) {
		c.Principal.Role = operation.Monitor
	}
	return c
}

// basePath returns the path under which another server has mounted the API with http.StripPrefix,
// or "".
func (x *Exchange) basePath() string {
	sent, _, _ := strings.Cut(x.r.RequestURI, "?")
	if base, ok := strings.CutSuffix(sent, x.path); ok && strings.HasPrefix(base, "/") {
		return base
	}
	return ""
}

// Request returns the HTTP request.
func (x *Exchange) Request() *http.Request { return x.r }

// Header returns the header of the response.
func (x *Exchange) Header() http.Header { return x.w.Header() }

// Gateway returns the node's gateway.
func (x *Exchange) Gateway() *gateway.Gateway { return x.api.gateway }

// Publish makes the request appear in /v1/events after it has been served. name is the stack, key
// or decision that the request acts on, or "".
func (x *Exchange) Publish(name string) { x.publish, x.objectName = true, name }

// Name decodes the i-th parameter of the path as the name of a stack, key or decision.
func (x *Exchange) Name(i int) (string, bool) {
	name, err := url.PathUnescape(x.params[i])
	if err != nil {
		return "", x.Failf(gateway.CodeBadName, "The path has an invalid percent-encoding: %s.",
			words.Quote(x.params[i]))
	}
	return name, x.Check(gateway.CheckName(name))
}

// pathNumber reads the first parameter of the path as the ID of a member or a session.
func (x *Exchange) pathNumber(of string) (uint64, bool) {
	n, err := strconv.ParseUint(x.params[0], 10, 64)
	if err != nil || n == 0 {
		return 0, x.failPath("The %s ID in the path is %s; it must be a positive integer.", of,
			words.Quote(x.params[0]))
	}
	return n, true
}

// failPath sends the error for an invalid ID in the path.
func (x *Exchange) failPath(format string, args ...any) bool {
	return x.Fail(gateway.Errorf(gateway.CodeBadName, format, args...).Advise("Fix the path."))
}

// Begin applies the request's Drystone-Timeout header, unless it has done so already. Do and
// ReadBody call it.
func (x *Exchange) Begin() bool {
	if x.begun || x.readTimeout() {
		return true
	}
	return x.Failf(gateway.CodeBadTimeout, "Drystone-Timeout is %s; it must be a positive duration "+
		"of at most 60s, such as 500ms, 2.5s or 10 (seconds).",
		words.Quote(strings.Join(x.r.Header["Drystone-Timeout"], ", ")))
}

// readTimeout applies the Drystone-Timeout header, and reports whether it is valid or absent.
func (x *Exchange) readTimeout() bool {
	if values := x.r.Header["Drystone-Timeout"]; len(values) > 0 {
		d, ok := jsonvalue.ParseDuration(values[0])
		if !ok || len(values) > 1 || !x.Call.SetTimeout(d) {
			return false
		}
	}
	x.begun = true
	return true
}

// Do runs an encoded command or query through the gateway, and sets the response headers from the
// result. For a write, call BeginWrite first. The body of a write's response must depend only on
// the request and on Call.Result, so that a retry gets the same bytes.
func (x *Exchange) Do(encoded []byte) bool {
	if !x.Begin() {
		return false
	}
	x.Call.Encoded = encoded
	return x.finishCall(x.Call.Do(x.r.Context()))
}

// finishCall sets the response headers from the call's result, and sends its error e unless that is
// nil.
func (x *Exchange) finishCall(e *gateway.Error) bool {
	c, h := &x.Call, x.w.Header()
	if c.Result.Index > 0 || c.Result.Queried {
		x.SetNumber("Drystone-Index", c.Result.Index)
	}
	if c.Result.Replayed {
		h["Idempotency-Replayed"] = headerTrue
	}
	switch {
	case c.Result.Logged:
		h["Drystone-Request-Id"] = x.headerValues.single(c.ID())
	case c.Result.Queried:
		x.SetNumber("Drystone-Term", c.Result.Term)
		if c.Options.Consistency == api.Stale {
			x.SetNumber("Drystone-Stale-Ms", c.Result.StaleMs)
		}
	}
	return e == nil || x.sendError()
}
