package webjson

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/gateway"
)

type pushBody struct {
	values        [][]byte
	end, encoding string
	count         uint64
}

func readPushBody(data []byte) (b pushBody, err *gateway.Error) {
	err = ReadObject(data, Strings("values", &b.values, 1000), String("end", &b.end),
		String("encoding", &b.encoding), Uint("count", &b.count, 0))
	return b, err
}

// What the reader takes, the standard library reads the same way; what it appends, too.
func FuzzJSON(f *testing.F) {
	for _, s := range []string{
		`{}`, ` { } `, `{"values":["1","2"],"end":"top"}`, `{"values":[]}`, `{"count":18446744073709551615}`,
		`{"values":["\ud83d\ude00\u0000\n\"\\\/\b\f\t"]}`, `{"values":["\ud83d"]}`, "{\"values\":[\"\xff\"]}",
		`{"values":["a"],"values":["b"]}`, `{"encoding":"base64","values":["AA=="]}`, `{"end":"é😀"}`,
		`[`, `{"values":`, `{"a":1}`, `{"count":-0}`, `{"count":00}`, `{"values":["x"]} x`,
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		b, err := readPushBody(bytes.Clone(data))
		if err != nil {
			if err.Status == 500 || err.Detail == "" {
				t.Errorf("%q: error %q %q", data, err.Code, err.Detail)
			}
			return
		}
		data = bytes.TrimPrefix(data, byteOrderMark)
		var std struct {
			Values        []string `json:"values"`
			End, Encoding string
			Count         uint64
		}
		if err := json.Unmarshal(data, &std); err != nil {
			t.Fatalf("%q is taken, and is no JSON: %v", data, err)
		}
		if len(std.Values) != len(b.values) || std.End != b.end || std.Encoding != b.encoding ||
			std.Count != b.count {
			t.Fatalf("%q: read %+v, the library %+v", data, b, std)
		}
		for i, v := range b.values {
			if std.Values[i] != string(v) || !utf8.Valid(v) {
				t.Fatalf("%q: values[%d] is %q, the library's %q", data, i, v, std.Values[i])
			}
		}
		rendered := append([]byte(`{"values":`), AppendValues(nil, b.values, false, &Pieces{})...)
		again, err := readPushBody(append(rendered, '}'))
		if err != nil || len(again.values) != len(b.values) {
			t.Fatalf("%s cannot be read back: %v", rendered, err)
		}
		for i := range b.values {
			if !bytes.Equal(again.values[i], b.values[i]) {
				t.Fatalf("%q comes back as %q", b.values[i], again.values[i])
			}
		}
		if DecodeBase64(b.values) == nil {
			for i, v := range again.values {
				if got := string(AppendValue(nil, b.values[i], true, &Pieces{})); got != `"`+string(v)+`"` {
					t.Fatalf("%q decoded and encoded is %s", v, got)
				}
			}
		}
	})
}

func FuzzAppendString(f *testing.F) {
	for _, s := range []string{
		"", "a", "\x00\x1f\x7f\"\\/", "é😀\u2028", "\xff", "a\xc3", "\xed\xa0\x80b",
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var back string
		if err := json.Unmarshal(AppendString(nil, s), &back); err != nil {
			t.Fatalf("%q is rendered as %s: %v", s, AppendString(nil, s), err)
		}
		if want := strings.ToValidUTF8(s, "\ufffd"); utf8.ValidString(s) && back != want {
			t.Errorf("%q comes back as %q", s, back)
		}
	})
}

// Errors name the place.
func TestJSONErrors(t *testing.T) {
	for in, want := range map[string]string{
		``:                        "Invalid JSON at byte 1: expected an object, such as {…}.",
		`{"values":["a" "b"]}`:    "Invalid JSON at byte 16: expected a comma or ].",
		`{"end":"a","end":"b"}`:   "Invalid JSON at byte 12: the field \"end\" is given twice.",
		`{"end":7}`:               "Invalid JSON at byte 8: expected a string in double quotes.",
		`{} {}`:                   "Invalid JSON at byte 4: unexpected data after the end of the object.",
		`{"nd":"a"}`:              "Unknown field \"nd\"; this object accepts values, end, encoding and count.",
		`{"count":"1"}`:           "Invalid JSON at byte 10: count must be a number, without quotes.",
		`{end:"a"}`:               "Invalid JSON at byte 2: expected a field name in double quotes.",
		`{"end" "a"}`:             "Invalid JSON at byte 8: expected a colon.",
		`{"end":"a"]`:             "Invalid JSON at byte 11: expected a comma or }.",
		`{"end":"a`:               "Invalid JSON at byte 10: unterminated string.",
		"{\"end\":\"\n\"}":        `Invalid JSON at byte 9: a control character must be escaped as \u000a.`,
		"\ufeff" + `{"end":"\x"}`: "Invalid JSON at byte 12: invalid escape sequence `\\x` in string.",
		`{"count":007}`:           "count is 007; it must be an integer of at least 0.",
	} {
		if _, err := readPushBody([]byte(in)); err == nil || err.Detail != want {
			t.Errorf("%s: %v, want %s", in, err, want)
		}
	}
	if err := ReadObject([]byte(`{"a":1}`)); err == nil || !strings.Contains(err.Detail, "has no fields") {
		t.Errorf("%v", err)
	}
}

// A null gets advice that fits it, whatever type was expected in its place.
func TestJSONNull(t *testing.T) {
	const (
		inField = "Invalid JSON at byte 6: a is null. Give it a value, or omit the field."
		inArray = "Invalid JSON at byte 7: an element of the array is null. " +
			"Give it a value, or remove it."
	)
	check := func(f Field, body, want string) {
		t.Helper()
		if e := ReadObject([]byte(body), f); e == nil || e.Detail != want {
			t.Errorf("%s: got %v, want %s", body, e, want)
		}
	}
	object := func(r *Reader) *gateway.Error { return r.Object() }
	arrays := []Field{
		Strings("a", new([][]byte), 9), Uints("a", new([]uint64), 9),
		{"a", func(r *Reader) *gateway.Error {
			return r.Array("objects", func() *gateway.Error { return object(r) })
		}},
	}
	for _, f := range arrays {
		check(f, `{"a":[null]}`, inArray)
	}
	for _, f := range append(arrays,
		String("a", new(string)), SingleString("a", new([][]byte)), OneOf("a", new(string), "x"),
		Uint("a", new(uint64), 0), Int("a", new(int64)), Fraction("a", new(float64)),
		Bool("a", new(bool)), Not("a", new(bool)), Duration("a", new(uint64)), Field{"a", object},
	) {
		check(f, `{"a":null}`, inField)
	}
	check(String("a", new(string)), `{"a":newest}`,
		"Invalid JSON at byte 6: expected a string in double quotes.")
}
