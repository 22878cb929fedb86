package openapi

import (
	"bytes"
	"encoding/json"
	"fmt"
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

// MarshalJSON encodes the members in order.
func (o Object[V]) MarshalJSON() ([]byte, error) {
	text := []byte{'{'}
	for i, m := range o {
		if i > 0 {
			text = append(text, ',')
		}
		text = fmt.Appendf(text, "%s:%s", encode(m.Name), encode(m.Value))
	}
	return append(text, '}'), nil
}

// UnmarshalJSON decodes the members of a JSON object in order.
func (o *Object[V]) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(bytes.NewReader(text))
	if first, err := d.Token(); err != nil || first != json.Delim('{') {
		return fmt.Errorf("%.20q is not a JSON object", text)
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return err
		}
		var value V
		if err := d.Decode(&value); err != nil {
			return err
		}
		o.Set(name.(string), value)
	}
	return nil
}
