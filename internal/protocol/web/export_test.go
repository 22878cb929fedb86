package web

import (
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
)

// Most tests use the routes of the store, whose package imports this one. So they are external
// tests, and reach the internals through this file.

var ParseKey = parseKey

const FlushInterval = flushInterval

// AddOperation adds an operation of a service to an API that is already running.
func (a *API) AddOperation(op operation.Description) {
	app := a.gateway.Application()
	app.Operations = append(app.Operations, &op)
	a.addOperation(&op)
}

// FillCollections uses up the limit on requests for all members' statuses.
func (a *API) FillCollections() { a.collections.Add(maxCollections) }

// ProfileSlot returns the channel that is full during a profile.
func (a *API) ProfileSlot() chan struct{} { return a.profileSlot }

func (a *API) Config() *Config { return &a.config }

func (a *API) SetWriteTimeout(d time.Duration) { a.writeTimeout = d }

func (a *API) HasRoute(path string) bool {
	route, _ := a.routes.find(path, nil)
	return route != nil
}

func (a *API) IsOwnHost(host string) bool {
	return a.isOwnHost(hostOf(host), &http.Request{Host: host})
}

// Routes returns all routes as "METHOD /path", with {} for each parameter.
func (a *API) Routes() (routes []string) {
	var walk func(n *Route, path string)
	walk = func(n *Route, path string) {
		for method := range n.methods {
			routes = append(routes, method+" "+path)
		}
		for segment, c := range n.literal {
			walk(c, path+"/"+segment)
		}
		for _, c := range []*Route{n.param, n.rest} {
			if c != nil {
				walk(c, path+"/{}")
			}
		}
	}
	walk(&a.routes.root, "")
	return routes
}
