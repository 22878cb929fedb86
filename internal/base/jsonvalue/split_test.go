package jsonvalue

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"testing"
)

func TestSplitAgreesWithPackageJSON(t *testing.T) {
	pieces := []string{
		"[", "]", "{", "}", ",", ",", ":", " ", "\n", "\f", `"`, `\`, "1", "null", "[1,{}]",
		`"a":`, `"\u0062":`, `"a":1`, `",:]"`, `"\""`, `"\\"`, "\"\xff\":",
	}
	r := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		content := ""
		for range r.IntN(6) {
			content += pieces[r.IntN(len(pieces))]
		}
		array, object := []byte(" ["+content+"]"), []byte("{"+content+"}\n")

		items, wantItems := []json.RawMessage{}, []json.RawMessage{}
		elements, ok := splitElements(array, false)
		for _, e := range elements {
			items = append(items, e.value)
		}
		if ok != (json.Unmarshal(array, &wantItems) == nil) || !reflect.DeepEqual(items, wantItems) {
			t.Fatalf("%q has the items %q, %v; want %q", array, items, ok, wantItems)
		}

		members, want := map[string]json.RawMessage{}, map[string]json.RawMessage{}
		elements, ok = splitElements(object, true)
		for _, e := range elements {
			members[e.name] = e.value
		}
		if ok != (json.Unmarshal(object, &want) == nil) || !reflect.DeepEqual(members, want) {
			t.Fatalf("%q has the members %q, %v; want %q", object, members, ok, want)
		}
	}
}
