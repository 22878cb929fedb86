// Package openapi builds the OpenAPI 3.1 document that a node serves as /openapi.json.
//
// Merge combines the document from several parts. Handwritten JSON files describe the routes that
// every node has, and the components that operations share. The operations of the store or of a
// service are generated: Document.AddOperation adds each of them to a Document.
package openapi

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// The types of this file are the objects of the OpenAPI specification, with only the fields that
// drystone generates. An object with a Ref refers to a component, and has no other field.

// Document is a partial OpenAPI document, which Merge combines with others.
type Document struct {
	Paths      Object[PathItem] `json:"paths,omitempty"`
	Components Components       `json:"components,omitzero"`
}

// JSON encodes the document for Merge.
func (d *Document) JSON() []byte { return encode(d) }

// Components holds the named schemas that the rest of the document refers to with $ref.
type Components struct {
	Schemas Object[Schema] `json:"schemas,omitempty"`
}

// PathItem holds the operations of one path.
type PathItem struct {
	Parameters []Parameter `json:"parameters,omitempty"`
	Put        *Operation  `json:"put,omitempty"`
	Post       *Operation  `json:"post,omitempty"`
	Get        *Operation  `json:"get,omitempty"`
	Delete     *Operation  `json:"delete,omitempty"`
}

// Operation describes one HTTP method of one path.
type Operation struct {
	ID          string              `json:"operationId"`
	Tags        []string            `json:"tags,omitempty"`
	Summary     string              `json:"summary,omitempty"`
	Parameters  []Parameter         `json:"parameters"`
	RequestBody *RequestBody        `json:"requestBody,omitempty"`
	Responses   map[string]Response `json:"responses"` // by status code, or "default"
}

// Parameter describes a path, query or header parameter. Either Schema or Content is set.
type Parameter struct {
	Ref         string  `json:"$ref,omitempty"`
	Name        string  `json:"name,omitempty"`
	In          string  `json:"in,omitempty"`
	Required    bool    `json:"required,omitempty"`
	Description string  `json:"description,omitempty"`
	Schema      any     `json:"schema,omitempty"` // a Schema or a json.RawMessage
	Content     Content `json:"content,omitempty"`
}

// RequestBody describes the body of a request.
type RequestBody struct {
	Ref         string  `json:"$ref,omitempty"`
	Required    *bool   `json:"required,omitempty"`
	Description string  `json:"description,omitempty"`
	Content     Content `json:"content,omitempty"`
}

// Response describes the response with one status code.
type Response struct {
	Ref         string            `json:"$ref,omitempty"`
	Description string            `json:"description,omitempty"`
	Headers     map[string]Header `json:"headers,omitempty"`
	Content     Content           `json:"content,omitempty"`
}

// Header describes a response header.
type Header struct {
	Ref string `json:"$ref"`
}

// Content maps each media type that a body may have to its schema.
type Content map[string]MediaType

// The media types of bodies.
const (
	JSON        = "application/json"
	OctetStream = "application/octet-stream"
	problemJSON = "application/problem+json"
)

// MediaType describes a body of one media type.
type MediaType struct {
	Schema any `json:"schema"` // a Schema, or a json.RawMessage with the schema of a service's type
}

// Schema is a JSON schema. The zero value allows everything.
type Schema struct {
	Ref                  string         `json:"$ref,omitempty"`
	Type                 any            `json:"type,omitempty"` // a string, or a list of strings
	Description          string         `json:"description,omitempty"`
	Enum                 []string       `json:"enum,omitempty"`
	Const                any            `json:"const,omitempty"`
	Minimum              *uint64        `json:"minimum,omitempty"`
	Maximum              uint64         `json:"maximum,omitempty"`
	MinLength            int            `json:"minLength,omitempty"`
	MinItems             int            `json:"minItems,omitempty"`
	MaxItems             uint64         `json:"maxItems,omitempty"`
	Default              any            `json:"default,omitempty"`
	Items                *Schema        `json:"items,omitempty"`
	AnyOf                []Schema       `json:"anyOf,omitempty"`
	AdditionalProperties *bool          `json:"additionalProperties,omitempty"`
	Required             []string       `json:"required,omitempty"`
	Properties           Object[Schema] `json:"properties,omitempty"`
}

// SchemaRef returns a reference to the schema of that name in the document's components.
func SchemaRef(name string) Schema { return Schema{Ref: ref("schemas", name)} }

// RequestBodyRef returns a reference to the request body of that name in the document's components.
func RequestBodyRef(name string) *RequestBody {
	return &RequestBody{Ref: ref("requestBodies", name)}
}

// ParameterRefs returns references to the parameters of these names in the document's components.
func ParameterRefs(names ...string) (refs []Parameter) {
	for _, name := range names {
		refs = append(refs, Parameter{Ref: ref("parameters", name)})
	}
	return refs
}

// ResponseRef returns a reference to the response of that name in the document's components.
func ResponseRef(name string) Response { return Response{Ref: ref("responses", name)} }

// HeaderRef returns a reference to the header of that name in the document's components.
func HeaderRef(name string) Header { return Header{Ref: ref("headers", name)} }

func ref(kind, name string) string { return "#/components/" + kind + "/" + name }

// options are those of encoding/json, which sort the keys of maps, but & and < stay as they are.
var options = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsontext.EscapeForHTML(false))

// encode returns a value as JSON. It panics on a malformed schema, which is a programming error.
func encode(value any) []byte {
	text, err := jsonv2.Marshal(value, options)
	must(err)
	return text
}
