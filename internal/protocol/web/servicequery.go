package web

import (
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// A service's read may take its input in the query string, so that curl and browsers need no body.
// If the input is an object, each field is a parameter. Any other input is passed as ?value=….

// inputParameter is the query parameter for an input without fields, such as a number or string.
const inputParameter = "value"

// queryFields returns the input fields of a read that may be sent as query parameters, with their
// types. A field whose name is in readParameters, such as consistency, can only be sent in a body.
func queryFields(op *operation.Description) map[string]jsonvalue.TypeInfo {
	in := jsonvalue.InfoOf(op.Input)
	switch {
	case !op.Read || in.Kind == "null":
		return nil
	case len(in.Properties) == 0:
		return map[string]jsonvalue.TypeInfo{inputParameter: in}
	}
	for _, name := range readParameters {
		delete(in.Properties, name)
	}
	return in.Properties
}

// findField returns the input field for a query parameter. Like JSON decoding, it ignores case.
func (s *serviceRoute) findField(name string) (field string, ok bool) {
	if _, ok := s.query[name]; ok {
		return name, true
	}
	for _, field := range slices.Sorted(maps.Keys(s.query)) {
		if strings.EqualFold(field, name) {
			return field, true
		}
	}
	return "", false
}

// readQuery parses the query string of a read. It returns the operation's input as JSON, or nil if
// the query string has no input.
func (s *serviceRoute) readQuery(x *Exchange) (input []byte, ok bool) {
	known := slices.Sorted(maps.Keys(s.query))
	for _, name := range slices.Sorted(maps.Keys(x.r.URL.Query())) {
		switch _, isField := s.findField(name); {
		case slices.Contains(known, name), slices.Contains(readParameters, name):
		case isField: // an input field, spelled in a different case
			known = append(known, name)
		case !x.Check(x.api.gateway.CheckUnknownField(s.Name, name)):
			return nil, false
		}
	}
	if !s.refuseTimeoutParameter(x) {
		return nil, false
	}
	p, ok := x.ReadParameters(known...)
	if !ok {
		return nil, false
	}
	return s.encodeInput(&p), p.OK()
}

// encodeInput builds the operation's JSON input from the query parameters. It returns nil if no
// parameter is an input field.
func (s *serviceRoute) encodeInput(p *Parameters) []byte {
	input := map[string]json.RawMessage{}
	for _, name := range slices.Sorted(maps.Keys(p.values)) {
		field, ok := s.findField(name)
		if !ok {
			continue // a read option such as consistency, which is not part of the input
		}
		if input[field] != nil {
			p.Failf("The parameter %s is given twice.", field)
			return nil
		}
		value, err := s.query[field].Plain().Read(p.Text(name))
		if err != nil {
			p.Failf("The parameter %s is %s: %v.", name, words.Quote(p.Text(name)), err)
			return nil
		}
		input[field] = value
	}
	if len(input) == 0 || len(s.input.Properties) == 0 {
		return input[inputParameter]
	}
	body, err := jsonvalue.Plain(input)
	assert(err == nil, "web: a parameter was not converted to JSON")
	return body
}

// exampleQuery returns a query string with an example of the input.
func (s *serviceRoute) exampleQuery() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(s.query)) {
		value := strings.Trim(string(s.query[name].Plain().Example()), `"`)
		all = append(all, url.QueryEscape(name)+"="+url.QueryEscape(value))
	}
	return strings.Join(all, "&")
}
