package web

import (
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/jsonvalue"
)

// The input of a read may be after the ?, so that curl and browsers need no body: the fields of an
// object by their names, and any other input as value.

// inputParameter is the name of an input that has no fields.
const inputParameter = "value"

// fields are the schemas of what may stand after the ? for the input. A field with the name of a
// parameter that every read has can be given in a body only.
func (c *call) fields() map[string]jsonvalue.TypeInfo {
	in := jsonvalue.InfoOf(c.Input)
	switch {
	case !c.Read || in.Kind == "null":
		return nil
	case len(in.Properties) == 0:
		return map[string]jsonvalue.TypeInfo{inputParameter: in}
	}
	for _, name := range readParameters {
		delete(in.Properties, name)
	}
	return in.Properties
}

// fieldLike finds a field by its name in any case, as in a body.
func (c *call) fieldLike(name string) (field string, ok bool) {
	if _, ok := c.inQuery[name]; ok {
		return name, true
	}
	for _, field := range slices.Sorted(maps.Keys(c.inQuery)) {
		if strings.EqualFold(field, name) {
			return field, true
		}
	}
	return "", false
}

// inputParameters are the names of the parameters for the input, also as this request spells them.
func (x *Exchange) inputParameters(c *call) []string {
	names := slices.Sorted(maps.Keys(c.inQuery))
	for name := range x.r.URL.Query() {
		if _, ok := c.fieldLike(name); ok && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// inputOf makes a body of the parameters; nil: none of them is for the input. It has failed the
// exchange when it returns false.
func (c *call) inputOf(p *Parameters) (body []byte, ok bool) {
	input := map[string]json.RawMessage{}
	for _, name := range slices.Sorted(maps.Keys(p.values)) {
		field, ok := c.fieldLike(name)
		if !ok {
			continue // it says how fresh the answer must be
		}
		if input[field] != nil {
			p.fail("The parameter %s is given twice.", field)
			return nil, false
		}
		value, err := c.inQuery[field].Plain().Read(p.Text(name))
		if err != nil {
			p.fail("The parameter %s is %s: %v.", name, quoted(p.Text(name)), err)
			return nil, false
		}
		input[field] = value
	}
	if len(input) == 0 {
		return nil, true
	}
	if len(jsonvalue.InfoOf(c.Input).Properties) == 0 {
		return input[inputParameter], true
	}
	body, err := jsonvalue.Plain(input)
	assert(err == nil, "web: a parameter was not read as JSON")
	return body, true
}

// exampleQuery is what may stand after the ?.
func (c *call) exampleQuery() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(c.inQuery)) {
		value := strings.Trim(string(c.inQuery[name].Plain().Example()), `"`)
		all = append(all, url.QueryEscape(name)+"="+url.QueryEscape(value))
	}
	return strings.Join(all, "&")
}

// operationPaths lists where the application's operations are, or the first of many.
func (a *API) operationPaths(x *Exchange) string {
	const most = 20
	var paths []string
	for _, c := range a.calls[:min(most, len(a.calls))] {
		paths = append(paths, x.mount()+"/v1/"+c.Name)
	}
	if len(a.calls) > most {
		paths = append(paths, "…")
	}
	return strings.Join(paths, ", ")
}
