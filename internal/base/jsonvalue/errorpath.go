package jsonvalue

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// pathsFollowInput reports whether the path in a json.UnmarshalTypeError follows the input, such as
// "items.1.size". Under GOEXPERIMENT=nojsonv2, it has only the declared fields: "Items.Size".
var pathsFollowInput = sync.OnceValue(func() bool {
	err := json.Unmarshal([]byte(`[""]`), new([]int))
	mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err)
	return ok && mismatch.Field != ""
})

var unescapePath = strings.NewReplacer("~1", "/", "~0", "~")

// declaredPath returns the path of an error within the type t as Go 1.26 reports it: without
// indexes and map keys, and with each field in its declared spelling.
func declaredPath(t reflect.Type, path string) string {
	if !pathsFollowInput() {
		return path
	}
	var names []string
	for rest := unescapePath.Replace(path); rest != ""; {
		switch {
		case writesItself(t):
			return strings.Join(append(names, rest), ".")
		case t.Kind() == reflect.Pointer:
			t = t.Elem()
		case t.Kind() == reflect.Slice, t.Kind() == reflect.Array, t.Kind() == reflect.Map:
			t = t.Elem()
			_, rest, _ = strings.Cut(rest, ".")
		case t.Kind() == reflect.Struct:
			m, after, found := cutMember(t, rest)
			if found {
				names = append(names, m.name)
				t = m.kind
			}
			rest = after
		default:
			rest = ""
		}
	}
	return strings.Join(names, ".")
}

// cutMember returns the field of the struct t with which a path begins, and the rest of the path.
// If there is none, it drops the path's first element, which belongs to a map key with a dot.
func cutMember(t reflect.Type, path string) (_ member, rest string, found bool) {
	members := membersOf(t)
	for _, equal := range []func(a, b string) bool{isEqual, strings.EqualFold} {
		i := slices.IndexFunc(members, func(m member) bool {
			var first string
			first, rest = cutElements(path, 1+strings.Count(m.name, "."))
			return equal(first, m.name)
		})
		if i >= 0 {
			return members[i], rest, true
		}
	}
	_, rest = cutElements(path, 1)
	return member{}, rest, false
}

func isEqual(a, b string) bool { return a == b }

// cutElements splits a path after its first n elements.
func cutElements(path string, n int) (first, rest string) {
	elements := strings.SplitN(path, ".", n+1)
	if len(elements) <= n {
		return path, ""
	}
	return strings.Join(elements[:n], "."), elements[n]
}
