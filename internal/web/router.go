package web

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
)

// router finds a route by the path as it was sent, still percent-encoded. A name may contain any
// byte, including a slash, and "." and ".." are valid names. http.ServeMux cleans paths and
// redirects, which would make such names unreachable.
type router struct{ root Route }

// Route is a path pattern with its methods. Set its exported fields before the first request.
type Route struct {
	// Conditional is set if the route's handlers check If-Match and If-None-Match. Otherwise a write
	// with one of those headers is refused.
	Conditional bool
	// PlainErrors, if set, makes errors one line of text instead of a problem. It is called before
	// any other check, and may set response headers.
	PlainErrors Handler

	methods map[string]endpoint // nil: this is only a prefix of other routes
	allow   []string            // the value of the Allow header

	literal map[string]*Route // the next segment, by its text
	param   *Route            // matches any one segment
	rest    *Route            // matches the rest of the path
	named   bool              // param is a {name}, which may contain an encoded slash
}

// endpoint is one method of a route.
type endpoint struct {
	operation *operation.Description
	handler   Handler
}

// add registers an endpoint: see API.Handle. A literal segment takes precedence over {…}.
func (r *router) add(method, pattern string, e endpoint) *Route {
	path, ok := strings.CutPrefix(pattern, "/")
	assert(ok && method != "" && e.handler != nil,
		"web: a route is a method, a /pattern and a handler")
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
		assert(last, "web: {…...} must be last in a pattern")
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

// find returns the route of a path, or nil. It appends the segments that match {…} to params, still
// encoded.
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

// takesName reports whether a path starts like a route with a {name} in the next segment.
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

// sentPath returns the path as it was sent. EscapedPath does so only if the client has escaped
// everything that it should: for a|b%2Fsize it returns a%7Cb/size, which names another stack.
func sentPath(u *url.URL) string {
	return cmp.Or(u.RawPath, u.EscapedPath(), "/")
}

func assert(ok bool, msg string) {
	if !ok {
		panic(msg)
	}
}
