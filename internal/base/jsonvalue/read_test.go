package jsonvalue

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

type pair struct{ Key, Value string }

func TestJSON(t *testing.T) {
	const notUTF8 = "the body is not valid UTF-8, which JSON requires; convert UTF-16 or Latin-1 " +
		"with iconv"
	type lease struct {
		For   time.Duration `json:"for"`
		Names map[string]time.Duration
		Next  *lease
	}
	for _, c := range []struct {
		body string
		into any
		want string // what is written again, or the error
	}{
		{"5", new(int), "5"},
		{"\xef\xbb\xbf 5 ", new(int), "5"},
		{"", new(int), "the body is empty, but the operation needs an integer"},
		{"", new(*struct{}), "null"},
		{"", new(pair), `{"Key":"","Value":""}`},
		{"x", new(string), `the body is not valid JSON: a string needs double quotes, as in "x"`},
		{`"x"`, new(int), "the body is a string, but the operation needs an integer"},
		{"true", new(*struct{}), "the body is a boolean, but the operation needs no input"},
		{"-1", new(uint64), "number -1 is invalid: it must be a non-negative integer"},
		{"5.5", new(int), "number 5.5 is invalid: it must be an integer"},
		{"\xff\xfe5\x00", new(int), notUTF8},
		{"\"\xff\"", new(string), notUTF8},
		{`"\ud83d\ude00\\ud83d"`, new(string), `"😀\\ud83d"`},
		{`["\ud83d"]`, new([]string), "the body is not valid JSON: invalid surrogate pair `\\ud83d\"]` " +
			`in string; the operation needs an array, as in ["x"]`},
		{`"\ude00\ud83d"`, new(string), "the body is not valid JSON: invalid surrogate pair " +
			"`\\ude00\\ud83d` in string; the operation needs a string, as in \"x\""},
		{"5 6", new(int), "the body is not valid JSON: invalid character '6' after top-level value; " +
			"the operation needs an integer"},
		{`{"key":"a","wert":1}`, new(pair),
			`unknown field "wert"; the operation needs an object, as in {"Key":…,"Value":…}`},
		{`{"all":[{"key":"a"},{"wert":1}]}`, new(struct{ All []*pair }),
			`unknown field "wert"; all needs an object, as in {"Key":…,"Value":…}`},
		{`{"key":1}`, new(struct{ pair }), `the field key is a number, but must be a string, as in "x"`},
		{"null", new([]int), "[]"},
		{`{"a&b":null,"c":["null"]}`, new(map[string][]string), `{"a&b":[],"c":["null"]}`},
		{`[null,{"a":null}]`, new([]json.RawMessage), `[null,{"a":null}]`},
		{`[null,[null]]`, new([]any), `[null,[null]]`},
		{`{"for":"1s"}`, new(struct{ lease }), `{"for":"1s","Names":{},"Next":null}`},
		{`{"key":1}`, new(pair), `the field key is a number, but must be a string, as in "x"`},
		{`{"next":{"names":[]}}`, new(lease), "the field next.names is an array, but must be an object, as in {}"},
		{`{"n":"5"}`, new(struct{ N int }), "the field n is a string, but must be an integer"},
		{`{"n":5.5}`, new(struct{ N *int }), "the field n is 5.5, but must be an integer"},
		{`{"n":[1,"a"]}`, new(struct{ N []uint8 }), "the field n.1 is a string, but must be a non-negative integer"},
		{`{"key":"a","key":"b"}`, new(pair), `the field "key" is given twice`},
		{`{"a/b":1,"a\u002fb":2}`, new(map[string]int), `the field "a/b" is given twice`},
		{`{"key":"a","Key":"b"}`, new(pair), `{"Key":"b","Value":""}`},
		{`{"a/~":{"b":"YQ"}}`, new(map[string]struct{ B []byte }),
			"the field a/~.b: illegal base64 data at input byte 0"},
		{`[{"a":[{"b":1,"b":2}]}]`, new([]any), `the field "b" is given twice`},
		{`[{"a":1},{"a":1}]`, new([]map[string]int), `[{"a":1},{"a":1}]`},
		{`{"n":5}`, new(struct{ N []string }), `the field n is a number, but must be an array, as in ["x"]`},
		{`"2 minutes"`, new(time.Duration), `"2m0s"`},
		{`"1m"`, new(time.Duration), `"1m0s"`},
		{"60", new(time.Duration), `60 is not a duration: use a string, such as "30s"`},
		{`{"for":"90s","next":{"for":"1ms","names":{"a":"2s"}}}`, new(lease),
			`{"for":"1m30s","Names":{},"Next":{"for":"1ms","Names":{"a":"2s"},"Next":null}}`},
		{`"2030-12-24"`, new(time.Time), `"2030-12-24T00:00:00Z"`},
		{`" 2030-12-24 18:00"`, new(time.Time), `"2030-12-24T18:00:00Z"`},
		{`"2030-12-24t18:00:00.5+01:00"`, new(time.Time), `"2030-12-24T18:00:00.5+01:00"`},
		{`"9999-12-31T23:59-05:00"`, new(time.Time),
			`"9999-12-31T23:59-05:00" is in the year 10000 in UTC; years must be 0 to 9999`},
		{`{"at":"24.12.2030"}`, new(struct{ At time.Time }),
			`the field at: "24.12.2030" is not a valid time, such as "2030-12-31T23:59:59Z" or "2030-12-31"`},
		{`{"next":{"for":"soon"}}`, new(lease),
			`the field next: the field for: "soon" is not a valid duration, such as "30s" or "1h30m"`},
	} {
		got := ""
		if err := Read([]byte(c.body), c.into); err != nil {
			got = err.Error()
		} else if text, err := Write(stablejson.Current, c.into); err == nil {
			got = string(text)
		}
		if got != c.want {
			t.Errorf("%q: %s\n  instead of %s", c.body, got, c.want)
		}
	}
}

// Spaces do not make another input, so a write can be repeated with another client.
func TestRawJSONHasNoSpaces(t *testing.T) {
	var in struct{ Value json.RawMessage }
	err := Read([]byte(`{"value": {"a": [1, "x & y"]}}`), &in)
	if want := `{"a":[1,"x & y"]}`; err != nil || string(in.Value) != want {
		t.Errorf("got %s, %v; want %s", in.Value, err, want)
	}
}
