// Package storehttp has the HTTP routes of the store: one for each declared operation, the watch,
// and the plain-text routes. It parses requests and encodes replies; the gateway does the rest.
package storehttp

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Operations has the store's operations that have a route.
var Operations = slices.Concat(native.Operations.All, redis.Routed)

// Routes adds the store's routes to the API of a node that runs storeapi.Application. Call it
// before the node loads its data, so that watchers see every change.
func Routes(a *web.API) {
	for _, o := range Operations {
		AddOperation(a, o)
	}
	addWatch(a)
	addHistory(a)
	addOverview(a)
	addPlainTextRoutes(a)
	a.Handle(exportOperation.Route, exportOperation, serveExport)
	addImport(a)
	a.Describe(OpenAPI)
	a.SetStoredFormatter(formatStored)
}

// AddOperation adds the route of one operation.
func AddOperation(a *web.API, o *execution.Operation) {
	route := a.Handle(o.Route, &o.Description, newHandler(o))
	route.Conditional, route.Hot = true, true
}

// formatStored renders a store reply from the deduplication table, for /v1/requests/{id}. It
// implements web.StoredFormatter.
func formatStored(r api.Result) (webjson.Renderer, *gateway.Error, bool) {
	reply, err := execution.DecodeReply(r.Reply)
	o := store.OfKind(reply.Kind)
	if err != nil || o == nil {
		return nil, nil, false
	}
	fields := storedFields(o)
	return func(dst []byte, out *webjson.Pieces) []byte {
		return appendReply(dst, fields, &response{reply: &reply, index: r.Index, out: out})
	}, storeapi.StoredError(&reply), true
}

// storedFields returns the reply fields that /v1/requests/{id} shows for an operation. The
// deduplication table keeps only the reply, so fields that are copied from the request are left
// out.
func storedFields(o *execution.Operation) []string {
	if o.LookupReply != nil {
		return o.LookupReply
	}
	return o.Reply
}
