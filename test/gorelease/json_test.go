package gorelease

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// label has a text encoding, which fails for the label "bad".
type label struct{ Text string }

func (l label) MarshalText() ([]byte, error) { return []byte(l.Text), nil }

func (l *label) UnmarshalText(text []byte) error {
	if string(text) == "bad" {
		return fmt.Errorf("the label is bad")
	}
	l.Text = string(text)
	return nil
}

// shout is a string with a text encoding.
type shout string

func (s shout) MarshalText() ([]byte, error) { return []byte(s + "!"), nil }

// verbatim is its own JSON encoding.
type verbatim string

func (v verbatim) MarshalJSON() ([]byte, error) { return []byte(v), nil }

// counter has a JSON encoding only where it is addressable.
type counter struct{ N int }

func (*counter) MarshalJSON() ([]byte, error) { return []byte(`"counter"`), nil }

type inner struct {
	Key  string `json:"key"`
	Size uint8
}

type order struct {
	inner
	Items  []inner
	ByName map[string]*inner
	ByID   map[int8]bool
	Pair   [2]int
	Data   []byte
	Any    any
	Raw    json.RawMessage
	Number json.Number
	Price  float32
	Quoted int    `json:",string"`
	Text   string `json:"a.b/c,string"`
	Label  label
	Labels map[label]int
	Addr   netip.Addr
	Big    *big.Int
	At     time.Time
	For    time.Duration
}

func TestResults(t *testing.T)        { compare(t, encodeResults(stablejson.Go126)) }
func TestCurrentResults(t *testing.T) { compare(t, encodeResults(stablejson.Current)) }

// encodeResults returns a line with the JSON or the error for each of many results.
func encodeResults(d stablejson.Dialect) []string {
	const special = "\x00\b\f\n\r\t\x1f\x7f\"\\/<>&\u2028\u2029é😀\ufffd\U0001fae9"
	at := time.Date(2030, 1, 2, 3, 4, 5, 600, time.UTC)
	var lines []string
	for _, v := range []any{
		special, "caf\xc3", "\xff\ufffd\xed\xa0\x80\\ufffd", []byte(special), [2]byte{1, 2},
		[]float64{0, math.Copysign(0, -1), 1e-7, 1e-6, 1e20, 1e21, 1e23, 5e-324, math.MaxFloat64},
		[]float32{0.1, 1e-7, 1e-6, 1e21, math.MaxFloat32}, math.NaN(), float32(math.Inf(-1)),
		map[string]int{"b": 1, "a": 2, "\uffff": 3, "😀": 4, "\n": 5, "<": 6, "": 7},
		map[string]string{"a\x80": "\ufffd", "aé": "a\x80", "a\ufffd": "", "a😀": ""},
		map[int]int{-1: 1, 10: 2, 9: 3}, map[label]int{{"b"}: 1, {"a\xff"}: 2},
		map[shout]shout{"a": "b"}, map[time.Time]int{at: 1}, map[time.Duration]int{time.Second: 1},
		map[float64]int{1.5: 1}, map[bool]int{true: 1}, map[any]int{"a": 1}, map[*label]int{nil: 1},
		[]any{map[float64]int{}}, []any{func() {}}, []any{1i},
		verbatim(` { "a" : "\u00e9\/<` + "\u2028" + `", "a": 1.0E1 } `), verbatim("\"\xff\""),
		verbatim(`"\ud800"`), verbatim("{"), verbatim(""), verbatim("1 2"),
		[]any{verbatim("\"\ufffd\""), "\xff", label{"\xff"}},
		json.RawMessage(` [ 1 ] `), json.RawMessage(nil), json.RawMessage{}, json.RawMessage("x"),
		json.Number(""), json.Number("1E2"), json.Number("x"),
		[]counter{{}}, map[string]counter{"a": {}}, []any{counter{}},
		at, at.In(time.FixedZone("", -150)), at.In(time.FixedZone("", -30)),
		at.In(time.FixedZone("", 25*3600)), at.AddDate(9000, 0, 0),
		order{}, order{Text: special, Quoted: 5, Big: big.NewInt(7)}, order{Text: "\xff"},
		struct {
			A *int `json:",string"`
			//lint:ignore SA5008 The option must have no effect on a slice.
			B []int       `json:",string"`
			C bool        `json:",string"`
			D float64     `json:",string"`
			E json.Number `json:",string"`
		}{new(1), []int{1}, true, 1e21, "1"},
		struct {
			A time.Time `json:",omitzero"`
			B inner     `json:",omitempty"`
			C [0]int    `json:",omitempty"`
			D float64   `json:",omitempty"`
			E *int      `json:",omitempty"`
			F any       `json:",omitempty"`
		}{D: math.Copysign(0, -1), F: ""},
		tagged(`-,`), tagged(`a b`), tagged(`a'b`), tagged(`'a,b'`), tagged(`€`), tagged(`a\b`),
		tagged(`a<b`), tagged(`,inline`), tagged(`,embed`), tagged(`,unknown`), tagged(`,format:emitnull`),
		tagged(`a,case:strict`), tagged(`a, omitempty`),
	} {
		text, err := encodeResult(d, v)
		lines = append(lines, fmt.Sprintf("%+q, error: %v", text, err))
	}
	return lines
}

// encodeResult encodes v as a node encodes a result.
func encodeResult(d stablejson.Dialect, v any) ([]byte, error) {
	p := reflect.New(reflect.TypeOf(v))
	p.Elem().Set(reflect.ValueOf(v))
	text, err := jsonvalue.Write(d, p.Interface())
	if err == nil {
		err = jsonvalue.CheckStrings(d, text, p.Interface())
	}
	return text, err
}

// tagged returns a struct whose only field, a map, has the given JSON tag.
func tagged(tag string) any {
	value := reflect.ValueOf(map[string]int{"k": 1})
	v := reflect.New(reflect.StructOf([]reflect.StructField{
		{Name: "Field", Type: value.Type(), Tag: reflect.StructTag(fmt.Sprintf("json:%q", tag))},
	})).Elem()
	v.Field(0).Set(value)
	return v.Interface()
}

func TestInputs(t *testing.T) {
	var lines []string
	for body := range strings.Lines(`{"KEY":"a","ſize":1,"pair":[1,2,3],"any":[1e2,{"a":null}]}
{"key":"a","Key":"b","byname":{"a":{"key":"a"}},"ByName":{"a":{"size":1}}}
{"by_name":{}}
{"items":[{"other":1}]}
{"key":1}
{"size":256}
{"size":-0}
{"size":1.0}
{"size":true,"other":1}
{"other":1,"size":true}
{"items":[{},{"SIZE":"1"}]}
{"items":[5]}
{"byname":{"key":{"size":[]}}}
{"byname":{"a.size/~":{"key":{}}}}
{"byname":{"size":1}}
{"byid":{"+1":true,"02":true}}
{"byid":{"300":true}}
{"byid":{"x":true}}
{"data":"aGk=","raw":[ "\u00e9<" ],"number":"1e2","price":1e-50}
{"data":"aG\nk="}
{"data":"aGk"}
{"data":[1,2]}
{"data":[256]}
{"data":5}
{"any":1e999}
{"price":1e39}
{"quoted":"5","a.b/c":"\"x\""}
{"quoted":"05"}
{"quoted":"1.5"}
{"quoted":"null"}
{"label":"a","labels":{"b":1},"addr":"::1","big":1}
{"label":"bad"}
{"label":5}
{"label":{}}
{"labels":{"bad":1}}
{"addr":"x"}
{"big":"x"}
{"at":"2030-01-02T03:04:05,5+24:00","for":"1h"}
{"at":null,"for":null,"label":null,"raw":null,"size":null}
[]
{
{"key"
{"key" 1}
{"key":}
{"key":"a",}
{"key":"a" "size":1}
{key:1}
{'key':1}
{"pair":[1,]}
{"pair":[1 2]}
{"pair":[1}
{"size":01}
{"size":-}
{"any":tru}
{}}
`) {
		var in order
		line := strings.TrimSpace(body) + "\n\t"
		if err := jsonvalue.Read([]byte(body), &in); err != nil {
			reason, _, _ := strings.Cut(err.Error(), "; the operation needs")
			line += "error: " + reason
		} else {
			text, err := jsonvalue.WriteInput(&in)
			line += fmt.Sprintf("%s, error: %v", text, err)
		}
		lines = append(lines, line)
	}
	compare(t, lines)
}

// Package json words these errors itself, and differently in each release. Only the node that
// receives an input decodes its JSON, so the wording never reaches the log or a hash.
func TestMalformedInputsAreRefused(t *testing.T) {
	for _, body := range []string{
		`{"number":"x"}`, `{"number":true}`, `{"quoted":5}`, `{"quoted":"x"}`,
		`{"quoted":""}`, `{"a.b/c":"x"}`, `{"size":1.}`, `{"size":1e}`,
		`{"any":é}`, `{"key":"\x"}`, `{"key":"\u12x4"}`, `{"key":"	"}`,
	} {
		if jsonvalue.Read([]byte(body), new(order)) == nil {
			t.Errorf("%s is accepted", body)
		}
	}
}

// A field must come back from its own JSON, or else the declaration of its operation must fail.
func TestTagsAreReadBackOrRefused(t *testing.T) {
	for _, tag := range []string{"a", "a,inline", ",string", "é,omitzero", "€", "a'b", ",embed"} {
		value := tagged(tag)
		kind := reflect.TypeOf(value)
		text, _ := jsonvalue.Plain(value)
		back := reflect.New(kind)
		survives := jsonvalue.ReadResult(text, back.Interface()) == nil &&
			reflect.DeepEqual(back.Elem().Interface(), value)
		if _, refused := jsonvalue.MisreadField(kind); refused == survives {
			t.Errorf("the tag %q is refused: %v, and the field survives: %v", tag, refused, survives)
		}
	}
}

// Package json accepts 10,000 levels of nesting. Go 1.26 counts them from each member that a
// Decoder reads, whereas Go 1.27 also counts the object or array around it.
func TestDeepResults(t *testing.T) {
	type result struct {
		Raw  json.RawMessage
		List []int
		For  time.Duration
	}
	var lines []string
	for depth := 9_998; depth <= 10_001; depth++ {
		raw := strings.Repeat("[", depth) + strings.Repeat("]", depth)
		r := result{Raw: json.RawMessage(raw), For: time.Second}
		for _, p := range []any{&r, &[]result{r}, &map[string][]result{"a": {r}, "b": nil}} {
			text, err := jsonvalue.Write(stablejson.Current, p)
			short := strings.ReplaceAll(string(text), raw, "RAW")
			lines = append(lines, fmt.Sprintf("depth %d: %s, fails: %v", depth, short, err != nil))
		}
	}
	compare(t, lines)
}
