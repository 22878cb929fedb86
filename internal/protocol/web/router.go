package web

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/operation"
)

// router matches routes against the raw, still percent-encoded path. It replaces http.ServeMux,
// which cleans paths and redirects. That would make some stacks and keys unreachable, because their
// names may contain slashes or be "." or "..".
type router struct{ root Route }

// maxParams is the most wildcard segments that a path can have without an allocation.
const maxParams = 3

// Route is a path pattern with its methods. Set its exported fields before the first request.
type Route struct {
	// Conditional is set if the route's handlers check If-Match and If-None-Match. Otherwise a write
	// with one of those headers is refused.
	Conditional bool
	// PlainErrors makes the route send errors as one line of text instead of JSON.
	PlainErrors bool
	// Headers are added to each response of the route, including its errors.
	Headers http.Header
	// Hot lets the server bypass net/http for the route's plain requests, and reuse their Exchange.
	// Set it only if the route's handlers respond with the Send methods or Fail, and leave nothing
	// running that uses the request. Package http1 has the details.
	Hot bool
	// Events is set if the route streams server-sent events. An EventSource then gets no transient
	// error from the route, but reconnects; see deferEventSource.
	Events bool

	methods map[string]endpoint // by HTTP method; nil if this is only a prefix of other routes
	allow   []string            // the value of the Allow header

	literal map[string]*Route // child routes, by the literal text of the next path segment
	param   *Route            // child route for a wildcard that matches one segment
	rest    *Route            // child route for a wildcard that matches the rest of the path
	named   bool              // the wildcard of param is {name}, whose value may contain %2F
}

// endpoint is the handler for one HTTP method of a route, with its operation.
type endpoint struct {
	operation *operation.Description
	handler   Handler
}

// endpoint returns the route's endpoint for a method. The route may be nil.
func (n *Route) endpoint(method string) (e endpoint, ok bool) {
	if n == nil {
		return e, false
	}
	if e, ok = n.methods[method]; !ok && method == http.MethodHead {
		e, ok = n.methods[http.MethodGet]
	}
	return e, ok
}

// add registers an endpoint; see API.Handle. A literal segment takes precedence over a wildcard.
func (r *router) add(method, pattern string, e endpoint) *Route {
	path, ok := strings.CutPrefix(pattern, "/")
	assert(ok && method != "" && e.handler != nil,
		"web: a route needs a method, a pattern that starts with /, and a handler")
	n := &r.root
	for last := false; !last; {
		var segment string
		segment, path, ok = strings.Cut(path, "/")
		last = !ok
		n = n.child(segment, last)
	}
	assert(n.methods[method].handler == nil, "web: "+method+" "+pattern+" is registered twice")
	if n.methods == nil {
		n.methods = map[string]endpoint{}
	}
	n.methods[method] = e
	names := slices.Collect(maps.Keys(n.methods))
	if slices.Contains(names, http.MethodGet) && !slices.Contains(names, http.MethodHead) {
		names = append(names, http.MethodHead)
	}
	slices.Sort(names)
	n.allow = []string{strings.Join(names, ", ")}
	return n
}

func (n *Route) child(segment string, last bool) *Route {
	where := &n.param
	switch isParam := strings.HasPrefix(segment, "{") && strings.HasSuffix(segment, "}"); {
	case isParam && strings.HasSuffix(segment, "...}"):
		assert(last, "web: a {name...} wildcard must be the last segment of a pattern")
		where = &n.rest
	case isParam:
		n.named = n.named || segment == "{name}"
	default:
		if n.literal == nil {
			n.literal = map[string]*Route{}
		}
		c := n.literal[segment]
		if c == nil {
			c = &Route{}
			n.literal[segment] = c
		}
		return c
	}
	if *where == nil {
		*where = &Route{}
	}
	return *where
}

// find returns the route that matches a path, or nil. It appends the segments that match wildcards
// to params, still percent-encoded.
func (r *router) find(path string, params []string) (*Route, []string) {
	path, ok := strings.CutPrefix(path, "/")
	if !ok {
		return nil, params
	}
	return r.root.find(path, params)
}

func (n *Route) find(path string, params []string) (*Route, []string) {
	segment, tail, more := strings.Cut(path, "/")
	step := func(c *Route, with []string) (*Route, []string) {
		if c == nil {
			return nil, nil
		}
		if more {
			return c.find(tail, with)
		}
		if c.methods == nil {
			return nil, nil
		}
		return c, with
	}
	if found, p := step(n.literal[segment], params); found != nil {
		return found, p
	}
	if found, p := step(n.param, append(params, segment)); found != nil {
		return found, p
	}
	if n.rest != nil {
		return n.rest, append(params, path)
	}
	return nil, params
}

// takesName reports whether a path starts with the prefix of a route that continues with {name},
// such as /v1/keys/. If such a path matches no route, the name may contain an unescaped slash.
func (r *router) takesName(path string) bool {
	n := &r.root
	for segment := range strings.SplitSeq(strings.TrimPrefix(path, "/"), "/") {
		if n.literal[segment] == nil {
			return n.named
		}
		n = n.literal[segment]
	}
	return false
}

// sentPath returns the path exactly as the client sent it. URL.EscapedPath is not enough, because
// it re-encodes a path that has an unescaped special character: it turns a|b%2Fsize into
// a%7Cb/size, which names a different stack.
func sentPath(u *url.URL) string {
	return cmp.Or(u.RawPath, u.EscapedPath(), "/")
}

func assert(ok bool, msg string) {
	if !ok {
		panic(msg)
	}
}
