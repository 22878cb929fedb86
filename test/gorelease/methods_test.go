package gorelease

import (
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"math"
	"testing"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// script encodes itself by calling its function.
type script func(*jsontext.Encoder) error

func (s script) MarshalJSONTo(e *jsontext.Encoder) error { return s(e) }

func token(t jsontext.Token) script {
	return func(e *jsontext.Encoder) error { return e.WriteToken(t) }
}

func raw(text string) script {
	return func(e *jsontext.Encoder) error { return e.WriteValue(jsontext.Value(text)) }
}

func nested(v any) script {
	return func(e *jsontext.Encoder) error { return jsonv2.MarshalEncode(e, v) }
}

// appended encodes itself with AppendText.
type appended string

func (a appended) AppendText(b []byte) ([]byte, error) { return append(b, a...), nil }

// The output of MarshalJSONTo passes through package jsontext. Only the verdict of an error is
// pinned, because its text reaches no hash.
func TestMethods(t *testing.T) {
	const special = "\x00\b\f\n\r\t\x1f\x7f\"\\/<>&\u2028\u2029é😀\ufffd"
	var lines []string
	for _, v := range []any{
		token(jsontext.String(special)), token(jsontext.String("\xff")), token(jsontext.BeginArray),
		token(jsontext.Float(12.5)), token(jsontext.Float(1e21)), token(jsontext.Float(1e-7)),
		token(jsontext.Float(math.Copysign(0, -1))), token(jsontext.Int(math.MinInt64)),
		raw(` { "a" : "\u00e9\/<` + "\u2028" + `", "a": 1.0E1 } `), raw("\"\xff\""), raw(`"\ud800"`),
		raw("1 2"), script(func(*jsontext.Encoder) error { return nil }),
		nested(map[string]int{"b": 1, "a": 2, "\uffff": 3, "😀": 4}), nested(order{}), nested(math.NaN()),
		appended(special), appended("\xff"),
	} {
		text, err := encodeResult(stablejson.Current, v)
		lines = append(lines, fmt.Sprintf("%+q, fails: %v", text, err != nil))
	}
	compare(t, lines)
}
