package openapi

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// ServiceSignature returns the signature of a service's operation, which takes and returns JSON.
// query maps each input field that a GET accepts as a query parameter to its type.
func ServiceSignature(op *operation.Description, query map[string]jsonvalue.TypeInfo) Signature {
	s := Signature{
		Body:   &RequestBody{Content: Content{JSON: {rawSchema(op.Input)}}},
		Result: rawSchema(op.Output),
		Problems: map[string]Response{"default": {
			Description: "An error that the service defines.",
			Content:     Content{problemJSON: {SchemaRef("Problem")}},
		}},
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		p, schema := Parameter{Name: name, In: "query"}, rawSchema(string(query[name].Text))
		switch query[name].Plain().Kind {
		case "boolean", "integer", "number", "string":
			p.Schema = schema
		default: // an array or object, which the client sends as JSON text
			p.Content = Content{JSON: {schema}}
		}
		s.Query = append(s.Query, p)
	}
	return s
}

// rawSchema wraps a schema that is already JSON. An empty schema allows everything.
func rawSchema(text string) json.RawMessage { return json.RawMessage(cmp.Or(text, "{}")) }
