package openapi

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
)

// Object is a JSON object that, unlike a map, keeps the order of its members. The order matters
// because documentation tools list paths and properties as the document does.
type Object[V any] []Member[V]

// Member is a name and its value in an Object.
type Member[V any] struct {
	Name  string
	Value V
}

// Set replaces the value of a member, or appends a new member.
func (o *Object[V]) Set(name string, value V) {
	if i := o.index(name); i >= 0 {
		(*o)[i].Value = value
		return
	}
	*o = append(*o, Member[V]{name, value})
}

// Get returns the value of a member, and reports whether the member exists.
func (o Object[V]) Get(name string) (value V, ok bool) {
	if i := o.index(name); i >= 0 {
		return o[i].Value, true
	}
	return value, false
}

func (o Object[V]) index(name string) int {
	return slices.IndexFunc(o, func(m Member[V]) bool { return m.Name == name })
}

// MarshalJSONTo encodes the members in order.
func (o Object[V]) MarshalJSONTo(e *jsontext.Encoder) error {
	must(e.WriteToken(jsontext.BeginObject))
	for _, m := range o {
		must(e.WriteToken(jsontext.String(m.Name)))
		must(json.MarshalEncode(e, m.Value))
	}
	return e.WriteToken(jsontext.EndObject)
}
