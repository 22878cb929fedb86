package web

import (
	"net/http"
	"strings"
)

// Some headers change what a write means. A route that ignored one would do something that the
// client did not ask for, so they are checked here, once for all routes.

// checkWriteHeaders refuses a write with a header that its route cannot honour. If it returns
// false, it has already sent the error response.
func (x *Exchange) checkWriteHeaders(route *routeNode) bool {
	h := x.r.Header
	switch {
	case x.r.Method == http.MethodGet, x.r.Method == http.MethodHead:
		return true
	case h["Content-Range"] != nil:
		p := newProblem(codeBadRequest, "The request has a Content-Range, but a write cannot be sent "+
			"in parts or resumed: the part would be taken for the whole.")
		p.next = "Send the whole body in one request, without Content-Range (curl: without -C)."
		x.fail(p)
		return false
	case route.conditional, x.isUnconditional():
		return true
	}
	p := newProblem(codeBadRequest, "The request has an If-Match or an If-None-Match, and this route "+
		"cannot check it: it has no ETag.")
	p.next = "Send the request without that header, if it is to be done in any case."
	x.fail(p)
	return false
}

// isUnconditional reports whether a write has no precondition, or a * that holds whenever the write
// has an effect. The target of a PUT or DELETE exists then; a POST makes something new.
func (x *Exchange) isUnconditional() bool {
	match, noneMatch := x.r.Header["If-Match"], x.r.Header["If-None-Match"]
	if noneMatch == nil {
		return match == nil || strings.Join(match, ",") == "*"
	}
	return match == nil && strings.Join(noneMatch, ",") == "*" && x.r.Method == http.MethodPost
}

// setConditional notes that the handlers of a registered pattern check If-Match and If-None-Match.
func (r *router) setConditional(pattern string) {
	route, _ := r.find(pattern, nil)
	route.conditional = true
}
