package web

import (
	"bytes"
	"cmp"
	_ "embed"
	"net/http"
	"sync"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/protocol/openapi"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// nodeDocument is the handwritten OpenAPI description of the routes that every node has. An
// application adds its own with Describe. The tests validate every response against the merged
// document, and must exercise each documented operation, status and parameter.
//
//go:embed openapi.json
var nodeDocument []byte

// Describe registers a function that returns a partial OpenAPI document, which is merged into
// /openapi.json with openapi.Merge. The function is not called until the document is requested.
func (a *API) Describe(part func() []byte) { a.documents = append(a.documents, part) }

// describeOperation adds a service's operation to /openapi.json. query maps each input field that a
// GET accepts as a query parameter to its type.
func (a *API) describeOperation(op operation.Description, query map[string]jsonvalue.TypeInfo) {
	op.Route = "POST /v1/" + op.Name
	a.Describe(func() []byte {
		var part openapi.Document
		part.AddOperation(&op, openapi.ServiceSignature(&op, query))
		return part.JSON()
	})
}

// OpenAPI returns the document that the node serves as /openapi.json.
func (a *API) OpenAPI() []byte {
	var parts [][]byte
	for _, part := range a.documents {
		parts = append(parts, part())
	}
	return openapi.Secure(openapi.Merge(nodeDocument, parts...), !a.gateway.RequiresTokens(), a.roleOf)
}

// roleOf returns the role that a method of a path needs, or 0 if there is no such route.
func (a *API) roleOf(method, path string) operation.Role {
	route, _ := a.routes.find(path, nil)
	if e, ok := route.endpoint(method); ok {
		return e.operation.RequiredRole()
	}
	return 0
}

// addOpenAPI adds the route /openapi.json. It sets the document's server URL to the path prefix
// under which the API is mounted.
func (a *API) addOpenAPI() {
	document := sync.OnceValue(a.OpenAPI)
	a.Handle("GET /openapi.json", public, func(x *Exchange) {
		server := `"url": ` + string(webjson.AppendString(nil, cmp.Or(x.basePath(), "/")))
		x.Send(http.StatusOK, JSONType, bytes.Replace(document(), []byte(`"url": "/"`), []byte(server), 1))
	})
}
