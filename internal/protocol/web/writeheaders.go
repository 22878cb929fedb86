package web

import (
	"net/http"
	"strings"

	"github.com/drystone-store/drystone/internal/gateway"
)

// Some headers, such as If-Match, change what a write means. A route that ignored such a header
// would do something that the client did not ask for, so this file checks them for all routes.

// checkWriteHeaders refuses a write with a header that its route cannot honour.
func (x *Exchange) checkWriteHeaders(route *Route) bool {
	switch {
	case x.r.Method == http.MethodGet, x.r.Method == http.MethodHead:
		return true
	case x.r.Header["Content-Range"] != nil:
		return x.Fail(gateway.NewError(gateway.CodeBadRequest, "The request has a Content-Range, but a "+
			"write cannot be sent in parts or resumed: the part would be stored as the whole value.").
			Advise("Send the whole body in one request, without Content-Range (curl: without -C)."))
	case route.Conditional, x.isUnconditional():
		return true
	}
	return x.Fail(gateway.NewError(gateway.CodeBadRequest, "The request has If-Match or "+
		"If-None-Match, but this route has no ETag to check it against.").
		Advise("To apply the request unconditionally, send it without that header."))
}

// isUnconditional reports whether a write's precondition headers can safely be ignored: either
// there are none, or they are true whenever the write has an effect. That is the case for
// "If-Match: *" (the target exists), and for "If-None-Match: *" on a POST (which creates something
// new).
func (x *Exchange) isUnconditional() bool {
	match, noneMatch := x.r.Header["If-Match"], x.r.Header["If-None-Match"]
	if noneMatch == nil {
		return match == nil || strings.Join(match, ",") == "*"
	}
	return match == nil && strings.Join(noneMatch, ",") == "*" && x.r.Method == http.MethodPost
}
