package jsonvalue

import (
	"reflect"
	"slices"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// writesItself reports whether a type has a method that encodes or decodes its JSON. The layout of
// that JSON is then unknown.
func writesItself(d stablejson.Dialect, t reflect.Type) bool {
	return d.MethodsOf(t).Has(stablejson.EncodesJSON | stablejson.DecodesJSON)
}

// isText reports whether a type encodes itself as a string, as netip.Addr does.
func isText(d stablejson.Dialect, t reflect.Type) bool {
	return d.MethodsOf(t).Has(stablejson.EncodesText)
}

// typesWithin returns the types of the values and of the map keys in the JSON of type t, including
// t. It does not enter a type with one of the given methods.
func typesWithin(t reflect.Type, opaque stablejson.Methods) (values, keys []reflect.Type) {
	values = []reflect.Type{t}
	add := func(t reflect.Type) {
		if !slices.Contains(values, t) {
			values = append(values, t)
		}
	}
	for i := 0; i < len(values); i++ {
		t := values[i]
		if stablejson.Current.MethodsOf(t).Has(opaque) {
			continue
		}
		switch t.Kind() {
		case reflect.Map:
			keys = append(keys, t.Key())
			add(t.Elem())
		case reflect.Pointer, reflect.Slice, reflect.Array:
			add(t.Elem())
		case reflect.Struct:
			for _, m := range membersOf(t) {
				add(m.kind)
			}
		}
	}
	return values, keys
}

// EncodedTypes returns t and the types of the values in its JSON. It does not enter an interface,
// or a type that encodes itself.
func EncodedTypes(t reflect.Type) []reflect.Type {
	values, _ := typesWithin(t, stablejson.Encodes)
	return values
}

// DependsOnDialect reports whether two dialects may give different JSON for a value of type t.
func DependsOnDialect(t reflect.Type) bool {
	const anyMethod = stablejson.Encodes | stablejson.Decodes
	values, keys := typesWithin(t, anyMethod)
	return slices.ContainsFunc(append(values, keys...), func(t reflect.Type) bool {
		isPointerKey := t.Kind() == reflect.Pointer && slices.Contains(keys, t)
		return t.Kind() == reflect.Interface || isPointerKey ||
			t != timeType && stablejson.Current.MethodsOf(t).Has(anyMethod)
	})
}

// FindGo127Method returns a type within t, and the name of its method, if the dialect Go126 would
// ignore that method and has no older counterpart to call. Otherwise the type is nil.
func FindGo127Method(t reflect.Type) (owner reflect.Type, method string) {
	values, _ := typesWithin(t, stablejson.Encodes)
	for _, t := range values {
		methods := stablejson.Current.MethodsOf(t)
		if methods&stablejson.EncodesJSON == stablejson.MarshalJSONTo {
			return t, "MarshalJSONTo"
		}
		if methods&stablejson.Encodes == stablejson.AppendText {
			return t, "AppendText"
		}
	}
	return nil, ""
}
