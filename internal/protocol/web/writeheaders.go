package web

import (
	"net/http"

	"github.com/drystone-store/drystone/internal/gateway"
)

// Some headers, such as If-Match, change what a write means. A route that ignored such a header
// would do something that the client did not ask for, so this file checks them for all routes.

// checkWriteHeaders refuses a write with a header that its route cannot honour, or without a
// header that its client has sent.
func (x *Exchange) checkWriteHeaders(route *Route) bool {
	switch {
	case x.r.Method == http.MethodGet, x.r.Method == http.MethodHead:
		return true
	case x.r.Header["Content-Range"] != nil:
		return x.Fail(gateway.NewError(gateway.CodeBadRequest, "The request has a Content-Range, but a "+
			"write cannot be sent in parts or resumed: the part would be stored as the whole value.").
			Advise("Send the whole body in one request, without Content-Range (curl: without -C)."))
	case !x.checkRequiredHeaders():
		return false
	case route.Conditional, x.r.Header["If-Match"] == nil && x.r.Header["If-None-Match"] == nil:
		return true
	}
	return x.Fail(gateway.NewError(gateway.CodeBadRequest, "The request has If-Match or "+
		"If-None-Match, but this route has no ETag to check it against.").
		Advise("To apply the request unconditionally, send it without that header."))
}
