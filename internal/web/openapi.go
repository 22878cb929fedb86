package web

import (
	"bytes"
	"cmp"
	_ "embed"
	"net/http"
	"sync"

	"github.com/drystone-store/drystone/internal/jsonvalue"
	"github.com/drystone-store/drystone/internal/openapi"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/web/webjson"
)

// nodeDocument describes the routes that every node has. It is handwritten, and an application adds
// its own parts. The tests validate every response against the merged document, and require that
// each documented operation, status and parameter occurs.
//
//go:embed openapi.json
var nodeDocument []byte

// Describe adds a part to /openapi.json, as openapi.Merge defines it. It calls part only when the
// document is requested.
func (a *API) Describe(part func() []byte) { a.documents = append(a.documents, part) }

// describeOperation adds a service's operation to /openapi.json. query holds the parts of its input
// that a GET accepts as query parameters.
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
	return openapi.Merge(nodeDocument, parts...)
}

// addOpenAPI serves the document, with the path at which the API is mounted as its server URL.
func (a *API) addOpenAPI() {
	document := sync.OnceValue(a.OpenAPI)
	a.Handle("GET /openapi.json", public, func(x *Exchange) {
		server := `"url": ` + string(webjson.AppendString(nil, cmp.Or(x.basePath(), "/")))
		x.Send(http.StatusOK, JSONType, bytes.Replace(document(), []byte(`"url": "/"`), []byte(server), 1))
	})
}
