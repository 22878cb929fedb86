package jsonvalue

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// `make old-json` also runs these tests with the encoding/json of Go 1.26. They must not call Read.

type term struct {
	For   time.Duration `json:"for"`
	Names map[string]time.Duration
	Next  *term
}

func TestWrite(t *testing.T) {
	at := time.Date(2030, 12, 24, 18, 0, 0, 5e8, time.FixedZone("", 3600))
	next := &term{For: time.Millisecond, Names: map[string]time.Duration{"a<": 2 * time.Second}}
	for want, p := range map[string]any{
		`null`:                          new(*struct{}),
		`[]`:                            new([]int),
		`"😀\\ud83d"`:                    new(`😀\ud83d`),
		`{"a&b":[],"c":["null"]}`:       &map[string][]string{"a&b": nil, "c": {"null"}},
		`[null,{"a":null}]`:             &[]json.RawMessage{nil, []byte(`{"a": null}`)},
		`[null,[null]]`:                 &[]any{nil, []any{nil}},
		`"2m0s"`:                        new(2 * time.Minute),
		`"2030-12-24T18:00:00.5+01:00"`: &at,

		`{"for":"1s","Names":{},"Next":null}`: &struct{ term }{term{For: time.Second}},

		`{"for":"0s","Names":{},"Next":{"for":"1ms","Names":{"a<":"2s"},"Next":null}}`: &term{Next: next},
	} {
		if got, err := Write(stablejson.Current, p); err != nil || string(got) != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

func TestCheckStrings(t *testing.T) {
	type result struct {
		Text   string
		Data   []byte
		Hidden string `json:"-"`
	}
	for _, c := range []struct {
		value   any
		isValid bool
	}{
		{"é\ufffd", true}, {result{`\ufffd`, []byte("\xff"), "\xff"}, true},
		{result{Text: "\xc3"}, false}, {map[string]int{"\xff": 1}, false}, {[]any{"\xff"}, false},
		{json.RawMessage("\"\xff\""), false},
	} {
		text, err := Plain(c.value)
		if err != nil {
			t.Fatal(err)
		}
		if err := CheckStrings(stablejson.Current, text, c.value); (err == nil) != c.isValid {
			t.Errorf("%+q: got the error %v", text, err)
		}
	}
}

func TestNames(t *testing.T) {
	got := Names(reflect.TypeFor[[]struct{ term }]())
	if want := []string{"Names", "Next", "for"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
