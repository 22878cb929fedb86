package web

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// openapi.json describes the routes that every node has. It is written by hand, and an application
// adds its part. The tests hold every reply they see against the whole, and want every operation,
// status and parameter of it to be met.
//
//go:embed openapi.json
var openapi []byte

// Describe adds to openapi.json: part returns a document of the same shape, with what is new or
// other in it. Members of objects and items of lists are added, before those that there are; any
// other value takes the place of the one there is. part is called once somebody asks for the whole.
func (a *API) Describe(part func() []byte) { a.manual.parts = append(a.manual.parts, part) }

// OpenAPI returns the document that the front serves as openapi.json.
func (a *API) OpenAPI() []byte {
	whole := openapi
	for _, part := range a.manual.parts {
		whole = merged(whole, part(), 0)
	}
	return append(bytes.TrimSpace(whole), '\n')
}

func (a *API) addOpenAPI() {
	document := sync.OnceValue(a.OpenAPI)
	a.Handle(http.MethodGet, "/openapi.json", func(x *Exchange) {
		server := `"url": ` + string(appendString(nil, cmp.Or(x.mount(), "/")))
		x.Send(http.StatusOK, jsonType, bytes.Replace(document(), []byte(`"url": "/"`), []byte(server), 1))
	})
}

// merged returns a value in JSON with what another one adds to it. What only one of them has stays
// as it was written. depth is that of the value in its document.
func merged(value, other json.RawMessage, depth int) json.RawMessage {
	value, other = bytes.TrimSpace(value), bytes.TrimSpace(other)
	switch {
	case value[0] == '[' && other[0] == '[':
		inner := func(list []byte) []byte { return bytes.TrimSpace(list[1 : len(list)-1]) }
		return slices.Concat([]byte("["), inner(other), []byte(", "), inner(value), []byte("]"))
	case value[0] != '{' || other[0] != '{':
		return other
	}
	ours, theirs := members(value), members(other)
	both := slices.DeleteFunc(slices.Clone(theirs), func(m jsonMember) bool {
		return memberAt(ours, m.name) >= 0
	})
	for _, m := range ours {
		if i := memberAt(theirs, m.name); i >= 0 {
			m.value = merged(m.value, theirs[i].value, depth+1)
		}
		both = append(both, m)
	}
	line := "\n" + strings.Repeat("  ", depth)
	text := []byte("{")
	for i, m := range both {
		text = append(text, ","[:min(i, 1)]+line+"  "+strconv.Quote(m.name)+": "...)
		text = append(text, m.value...)
	}
	return append(text, line+"}"...)
}

// jsonMember is one of an object, as it was written.
type jsonMember struct {
	name  string
	value json.RawMessage
}

func memberAt(all []jsonMember, name string) int {
	return slices.IndexFunc(all, func(m jsonMember) bool { return m.name == name })
}

// members are those of an object, in their order. It panics if that is malformed, which is a
// mistake in the program.
func members(object []byte) (all []jsonMember) {
	d := json.NewDecoder(bytes.NewReader(object))
	_, err := d.Token()
	for err == nil && d.More() {
		var name json.Token
		var value json.RawMessage
		if name, err = d.Token(); err == nil {
			err = d.Decode(&value)
		}
		all = append(all, jsonMember{fmt.Sprint(name), value})
	}
	assert(err == nil, "web: a part of openapi.json is malformed")
	return all
}
