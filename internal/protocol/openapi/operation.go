package openapi

import (
	"cmp"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/core/operation"
)

// Signature describes an operation's input and result over HTTP. ServiceSignature derives it for an
// operation of a service, and package storehttp for an operation of the store.
type Signature struct {
	Path       []Parameter  // the parameters in the path
	Query      []Parameter  // the query parameters specific to this operation
	Conditions []Parameter  // the headers that make a request conditional
	Labels     []Parameter  // the headers that only describe the caller
	Body       *RequestBody // nil if the operation takes no body

	Result  any               // schema of a JSON result: a Schema or json.RawMessage
	Headers map[string]Header // the headers of a successful response
	// Problems are the operation's own error responses, by status code. Each replaces the common error
	// response with the same status, if there is one.
	Problems map[string]Response
}

// These are the parameters and error responses that all reads or all writes share. Each string is
// the name of a component in the handwritten openapi.json.
var (
	readParameters  = []string{"Consistency", "MaxStale", "MinIndex", "Timeout"}
	writeParameters = []string{"IdempotencyKey", "SessionHeader", "Seq", "Ack", "Timeout"}

	commonProblems = map[string]string{
		"400": "BadRequest", "403": "Forbidden", "429": "Busy", "500": "Fault", "503": "Unavailable",
	}
	bodyProblems  = map[string]string{"413": "TooLarge", "415": "MediaType"}
	writeProblems = map[string]string{
		"408": "BodyTimeout", "410": "Gone", "422": "KeyReused", "504": "Unknown",
	}
)

// AddOperation adds an operation to the document, under the path and method of its route.
//
// A read that has a body appears twice: as a POST that takes its input in the body, and as a GET
// that takes it in the query.
func (d *Document) AddOperation(op *operation.Description, s Signature) {
	common := ParameterRefs(writeParameters...)
	if op.Read {
		common = ParameterRefs(readParameters...)
	}
	entry := Operation{
		ID: op.Name, Summary: op.Summary,
		Parameters:  slices.Concat(s.Query, s.Conditions, s.Labels, common),
		RequestBody: s.Body, Responses: successResponses(op, s),
	}
	maps.Copy(entry.Responses, errorResponses(op, s))
	if op.Type != "" {
		entry.Tags = []string{op.Type + "s"}
	}

	method, path := op.Path()
	item, _ := d.Paths.Get(path)
	item.Parameters = s.Path
	if op.Read && s.Body != nil {
		get := entry
		get.ID, get.RequestBody = op.Name+"ByGet", nil
		item.Get, entry.Parameters = &get, slices.Concat(s.Conditions, common)
	}
	switch method {
	case "GET":
		item.Get = &entry
	case "POST":
		item.Post = &entry
	case "PUT":
		item.Put = &entry
	case "DELETE":
		item.Delete = &entry
	default:
		panic("openapi: the route of " + op.Name + " has an unsupported method: " + op.Route)
	}
	d.Paths.Set(path, item)
}

func successResponses(op *operation.Description, s Signature) map[string]Response {
	ok := Response{
		Description: cmp.Or(op.Doc200, "The operation's result."), Headers: s.Headers,
		Content: Content{JSON: {s.Result}},
	}
	responses := map[string]Response{}
	switch {
	case op.RawIfAsked:
		ok.Description += " With Accept: application/octet-stream, the body is the raw value."
		ok.Content[OctetStream] = MediaType{Schema{}}
		headers := map[string]Header{"Drystone-Empty": HeaderRef("Empty")}
		maps.Copy(headers, s.Headers)
		responses["204"] = Response{
			Description: "The client asked for raw bytes, and the stack is empty.", Headers: headers,
		}
	case op.AlwaysRaw:
		ok.Content = Content{OctetStream: {Schema{}}}
		responses["304"] = Response{
			Description: "The value still has the ETag given in If-None-Match.", Headers: s.Headers,
		}
	}
	responses["200"] = ok
	if op.Doc201 != "" {
		responses["201"] = Response{Description: op.Doc201, Headers: s.Headers, Content: ok.Content}
	}
	return responses
}

func errorResponses(op *operation.Description, s Signature) map[string]Response {
	names := maps.Clone(commonProblems)
	if s.Body != nil {
		maps.Copy(names, bodyProblems)
	}
	if !op.Read {
		maps.Copy(names, writeProblems)
	}
	responses := map[string]Response{}
	for status, name := range names {
		responses[status] = ResponseRef(name)
	}
	maps.Copy(responses, s.Problems)
	return responses
}
