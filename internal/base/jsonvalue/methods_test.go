package jsonvalue

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// Each of these types encodes a number n as n+100, so a method that only one side calls changes it.
type (
	viaTo            int
	viaToPointer     int
	viaJSON          int
	viaJSONPointer   int
	viaAppend        uint8
	viaAppendPointer int
	viaText          int
	viaTextPointer   int
	viaAll           int // only the preferred methods work
	viaBothTexts     int
	declinesToText   int // MarshalJSONTo and UnmarshalJSONFrom return errors.ErrUnsupported
	declines         int // likewise, and it has no other method
	prefixed         string
	promoted         struct{ viaTo }
	promotedPointer  struct{ viaToPointer }
	// timeout has fields that Write and WriteInput change in a struct without methods.
	timeout struct {
		For  time.Duration
		Tags []string
	}
)

var errNotPreferred = errors.New("this method must not be called")

func formatShifted[T ~int | ~uint8](n T) ([]byte, error) {
	return strconv.AppendInt(nil, int64(n)+100, 10), nil
}

func parseShifted[T ~int | ~uint8](text []byte, p *T) error {
	n, err := strconv.Atoi(string(text))
	*p = T(n - 100)
	return err
}

func decodeShifted[T ~int](d *jsontext.Decoder, p *T) error {
	var n int
	err := jsonv2.UnmarshalDecode(d, &n)
	*p = T(n - 100)
	return err
}

func encodeShifted[T ~int](e *jsontext.Encoder, n T) error {
	return jsonv2.MarshalEncode(e, int(n)+100)
}

func (n viaTo) MarshalJSONTo(e *jsontext.Encoder) error             { return encodeShifted(e, n) }
func (n *viaTo) UnmarshalJSONFrom(d *jsontext.Decoder) error        { return decodeShifted(d, n) }
func (n *viaToPointer) MarshalJSONTo(e *jsontext.Encoder) error     { return encodeShifted(e, *n) }
func (n *viaToPointer) UnmarshalJSONFrom(d *jsontext.Decoder) error { return decodeShifted(d, n) }

func (n viaJSON) MarshalJSON() ([]byte, error)          { return formatShifted(n) }
func (n *viaJSON) UnmarshalJSON(b []byte) error         { return parseShifted(b, n) }
func (n *viaJSONPointer) MarshalJSON() ([]byte, error)  { return formatShifted(*n) }
func (n *viaJSONPointer) UnmarshalJSON(b []byte) error  { return parseShifted(b, n) }
func (n viaAppend) AppendText(b []byte) ([]byte, error) { return fmt.Append(b, int(n)+100), nil }
func (n *viaAppend) UnmarshalText(b []byte) error       { return parseShifted(b, n) }
func (n *viaAppendPointer) AppendText(b []byte) ([]byte, error) {
	return fmt.Append(b, int(*n)+100), nil
}
func (n *viaAppendPointer) UnmarshalText(b []byte) error { return parseShifted(b, n) }
func (n viaText) MarshalText() ([]byte, error)           { return formatShifted(n) }
func (n *viaText) UnmarshalText(b []byte) error          { return parseShifted(b, n) }
func (n *viaTextPointer) MarshalText() ([]byte, error)   { return formatShifted(*n) }
func (n *viaTextPointer) UnmarshalText(b []byte) error   { return parseShifted(b, n) }

func (n viaAll) MarshalJSONTo(e *jsontext.Encoder) error      { return encodeShifted(e, n) }
func (n *viaAll) UnmarshalJSONFrom(d *jsontext.Decoder) error { return decodeShifted(d, n) }
func (viaAll) MarshalJSON() ([]byte, error)                   { return nil, errNotPreferred }
func (*viaAll) UnmarshalJSON([]byte) error                    { return errNotPreferred }

func (n viaBothTexts) AppendText(b []byte) ([]byte, error) { return fmt.Append(b, int(n)+100), nil }
func (n viaBothTexts) MarshalText() ([]byte, error)        { return formatShifted(n) }
func (n *viaBothTexts) UnmarshalText(b []byte) error       { return parseShifted(b, n) }

// endpoint has its own MarshalText, and gets an AppendText that omits the port from its address.
type endpoint struct {
	netip.Addr
	Port uint16
}

func (e endpoint) MarshalText() ([]byte, error) {
	return netip.AddrPortFrom(e.Addr, e.Port).MarshalText()
}

// appendedEndpoint is the reverse: its MarshalText omits the port.
type appendedEndpoint endpoint

func (e appendedEndpoint) AppendText(b []byte) ([]byte, error) {
	return netip.AddrPortFrom(e.Addr, e.Port).AppendText(b)
}

func (e *appendedEndpoint) UnmarshalText(b []byte) error { return (*endpoint)(e).UnmarshalText(b) }

func (e *endpoint) UnmarshalText(b []byte) error {
	parsed, err := netip.ParseAddrPort(string(b))
	*e = endpoint{parsed.Addr(), parsed.Port()}
	return err
}

func (declinesToText) MarshalJSONTo(*jsontext.Encoder) error      { return errors.ErrUnsupported }
func (*declinesToText) UnmarshalJSONFrom(*jsontext.Decoder) error { return errors.ErrUnsupported }
func (n declinesToText) MarshalText() ([]byte, error)             { return formatShifted(n) }
func (n *declinesToText) UnmarshalText(b []byte) error            { return parseShifted(b, n) }
func (declines) MarshalJSONTo(*jsontext.Encoder) error            { return errors.ErrUnsupported }
func (*declines) UnmarshalJSONFrom(*jsontext.Decoder) error       { return errors.ErrUnsupported }

func (s prefixed) MarshalText() ([]byte, error) { return []byte("<" + s), nil }

func (s *prefixed) UnmarshalText(b []byte) error {
	*s = prefixed(b[min(1, len(b)):])
	return nil
}

func (t timeout) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, map[string]any{"For": t.For.Seconds(), "Tags": nil})
}

func (t *timeout) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	seconds := struct{ For, Tags *float64 }{For: new(30.0)}
	err := jsonv2.UnmarshalDecode(d, &seconds)
	t.For = time.Duration(*seconds.For) * time.Second
	return err
}

// IsZero makes the option omitzero leave out a value that is not zero.
func (n *viaToPointer) IsZero() bool { return *n == 9 }

// typeGenerator builds random values, which have types with methods in every kind of position.
type typeGenerator struct {
	*rand.Rand
	// withSkipped includes the types whose method encoding/json skips in some positions.
	withSkipped bool
}

func (g typeGenerator) pick(from ...any) reflect.Value {
	return reflect.ValueOf(from[g.IntN(len(from))])
}

func (g typeGenerator) leaf() reflect.Value {
	n := g.IntN(3)
	if g.withSkipped && g.IntN(2) == 0 {
		return g.pick(viaToPointer(n), viaJSONPointer(n), viaAppendPointer(n), viaTextPointer(n),
			promotedPointer{viaToPointer(n)}, endpoint{netip.IPv6Loopback(), 80},
			appendedEndpoint{netip.IPv6Loopback(), 80})
	}
	return g.pick(n, viaTo(n), viaJSON(n), viaAppend(n), viaText(n), viaAll(n), viaBothTexts(n),
		declinesToText(n), declines(n), prefixed("a"), promoted{viaTo(n)}, json.Number("1.5"),
		timeout{For: time.Duration(n) * time.Second}, netip.IPv6Loopback())
}

func (g typeGenerator) key() reflect.Value {
	n := g.IntN(3)
	if g.withSkipped && g.IntN(2) == 0 {
		return g.pick(viaAppendPointer(n), viaTextPointer(n), prefixed("a"), viaToPointer(n),
			endpoint{netip.IPv6Loopback(), 80}, appendedEndpoint{netip.IPv6Loopback(), 80})
	}
	return g.pick("a", viaTo(n), viaJSON(n), viaAppend(n), viaText(n), viaBothTexts(n),
		declinesToText(n), netip.IPv6Loopback())
}

// value returns a pointer to a random value. Only if withAny is set may it contain an interface.
func (g typeGenerator) value(withAny bool) any {
	v := g.leaf()
	for range g.IntN(4) {
		v = g.wrap(v, withAny)
	}
	return pointerTo(v).Interface()
}

func pointerTo(v reflect.Value) reflect.Value {
	p := reflect.New(v.Type())
	p.Elem().Set(v)
	return p
}

func (g typeGenerator) wrap(v reflect.Value, withAny bool) (outer reflect.Value) {
	switch position := g.IntN(7); {
	case position == 0:
		return pointerTo(v)
	case position == 1:
		return reflect.Append(reflect.Zero(reflect.SliceOf(v.Type())), v, v)
	case position == 2:
		outer = reflect.New(reflect.ArrayOf(1, v.Type())).Elem()
		outer.Index(0).Set(v)
	case position == 3:
		key := g.key()
		outer = reflect.MakeMap(reflect.MapOf(key.Type(), v.Type()))
		outer.SetMapIndex(key, v)
	case position == 4 && withAny:
		return reflect.ValueOf([]any{v.Interface()})
	default:
		tag := g.pick(`json:"a"`, `json:",string"`, `json:",omitempty"`, `json:",omitzero"`).String()
		field := reflect.StructField{Name: "F", Type: v.Type(), Tag: reflect.StructTag(tag)}
		outer = reflect.New(reflect.StructOf([]reflect.StructField{field})).Elem()
		outer.Field(0).Set(v)
	}
	return outer
}

func writeStandard(v any) ([]byte, error) {
	var text bytes.Buffer
	err := WriteStandard(&text, v)
	return text.Bytes(), err
}

func TestMethodsMatchStandard(t *testing.T) {
	for seed := range uint64(3000) {
		g := typeGenerator{Rand: rand.New(rand.NewPCG(seed, 0))}
		p := g.value(true)
		want, wantErr := json.Marshal(p)
		got, err := stablejson.Current.Marshal(p)
		if err != nil || wantErr != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d, %T: got %s, %v; want %s, %v", seed, p, got, err, want, wantErr)
		}
	}
}

func TestMethodsOfJobsMatchResults(t *testing.T) {
	for seed := range uint64(3000) {
		g := typeGenerator{Rand: rand.New(rand.NewPCG(seed, 1)), withSkipped: true}
		v := reflect.ValueOf(g.value(true)).Elem().Interface()
		want, wantErr := Plain(v)
		got, err := writeStandard(v)
		if err != nil || wantErr != nil || !bytes.Equal(got, want) {
			t.Fatalf("seed %d, %T: got %s, %v; want %s, %v", seed, v, got, err, want, wantErr)
		}
	}
}

func TestMethodsRoundTrip(t *testing.T) {
	for name, path := range map[string]struct {
		write func(any) ([]byte, error)
		read  func([]byte, any) error
	}{
		"input":  {WriteInput, Read},
		"result": {func(p any) ([]byte, error) { return Write(stablejson.Current, p) }, ReadResult},
		"job":    {writeStandard, json.Unmarshal},
	} {
		for seed := range uint64(3000) {
			g := typeGenerator{Rand: rand.New(rand.NewPCG(seed, 2)), withSkipped: true}
			sent := g.value(false)
			received := reflect.New(reflect.TypeOf(sent).Elem()).Interface()
			text, err := path.write(sent)
			if err == nil {
				err = path.read(text, received)
			}
			if err != nil || !reflect.DeepEqual(sent, received) {
				t.Fatalf("%s, seed %d: %#v arrives through %s as %#v, %v", name, seed,
					reflect.ValueOf(sent).Elem(), text, reflect.ValueOf(received).Elem(), err)
			}
		}
	}
}

// These types have methods for one direction only.
type (
	onlyFrom   int
	onlyJSON   int
	onlyAppend int
	lowercased string
	// folded has one text for several keys.
	folded string
)

func (n *onlyFrom) UnmarshalJSONFrom(d *jsontext.Decoder) error { return decodeShifted(d, n) }
func (n onlyJSON) MarshalJSON() ([]byte, error)                 { return formatShifted(n) }
func (onlyAppend) AppendText(b []byte) ([]byte, error)          { return append(b, "name"...), nil }
func (s folded) MarshalText() ([]byte, error)                   { return bytes.ToLower([]byte(s)), nil }
func (*folded) UnmarshalText([]byte) error                      { return nil }

func (s *lowercased) UnmarshalText(b []byte) error {
	*s = lowercased(bytes.ToLower(b))
	return nil
}

// These types have their own AppendText, and the MarshalText of an unexported or a nil field.
type (
	wrappedText    struct{ viaText }
	wrappedNilText struct{ *netip.Addr }
)

func (wrappedText) AppendText(b []byte) ([]byte, error)    { return append(b, "own"...), nil }
func (wrappedNilText) AppendText(b []byte) ([]byte, error) { return append(b, "own"...), nil }

func TestMethodsInSpecialCases(t *testing.T) {
	type omitted struct {
		N viaToPointer `json:",omitzero"`
	}
	for _, c := range []struct {
		dialect stablejson.Dialect
		value   any
		want    string // the JSON, or a part of the error
	}{
		{stablejson.Current, omitted{9}, `{}`},
		{stablejson.Current, omitted{0}, `{"N":100}`},
		{stablejson.Current, []jsonv2.MarshalerTo{nil, (*viaTo)(nil), viaTo(1)}, `[null,null,101]`},
		{stablejson.Current, []json.Marshaler{viaAll(1)}, `[101]`},
		{stablejson.Current, onlyAppend(1), `"name"`},
		{stablejson.Current, map[folded]int{"a": 1, "A": 2}, `two keys`},
		{stablejson.Current, map[prefixed]int{"\xff": 1}, `not valid UTF-8`},
		{stablejson.Input, onlyAppend(1), `1`},
		{stablejson.Input, map[string][]onlyJSON{"a": {1}}, `{"a":[1]}`},
		{stablejson.Current, wrappedText{viaText(1)}, `"own"`},
		{stablejson.Current, wrappedNilText{}, `"own"`},
		{stablejson.Current, endpoint{netip.IPv6Loopback(), 80}, `"[::1]:80"`},
		{stablejson.Go126, []any{viaTo(1), viaAppend(1), viaJSONPointer(1)}, `[1,1,1]`},
		{stablejson.Go126, map[prefixed][]viaAppend{"a": {1}}, `{"a":"AQ=="}`},
	} {
		text, err := c.dialect.MarshalPlain(c.value)
		if err == nil {
			err = CheckStrings(c.dialect, text, c.value)
		}
		if err == nil && string(text) != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%#v: got %s, %v; want %s", c.value, text, err, c.want)
		}
	}
}

func TestMethodsForOneDirection(t *testing.T) {
	for _, c := range []struct {
		input     any
		isMisread bool
	}{
		{new(onlyFrom(1)), true}, {&map[string][]onlyFrom{"a": {1}}, true}, {new(onlyJSON(1)), false},
		{new(lowercased("Anna")), false}, {new(onlyAppend(1)), false}, {new(viaTo(1)), false},
		{new([]onlyFrom), false},
	} {
		err := NewRoundTripCheck(stablejson.Input, reflect.TypeOf(c.input).Elem()).Sent(c.input)
		if (err != nil) != c.isMisread {
			t.Errorf("%T: got the error %v", c.input, err)
		}
	}
}

// Only a value with a skipped method takes the slow path, and not each type with an interface.
func TestMethodsAreSearchedWithinInterfaces(t *testing.T) {
	type row struct {
		At    time.Time
		Extra any
		Cache any `json:"-"`
	}
	type shadowing struct {
		row
		Extra any
	}
	cycle := []any{nil}
	cycle[0] = cycle
	for i, c := range []struct {
		value any
		want  bool
	}{
		{nil, false}, {row{Cache: cycle}, false}, {shadowing{row: row{Extra: cycle}}, false},
		{[]row{{}, {Extra: map[string]any{"a": []any{1, time.Time{}}}}}, false},
		{[]row{{}, {Extra: map[string]any{"a": viaTextPointer(1)}}}, true}, {cycle, true},
	} {
		if got := maySkipMethods(reflect.ValueOf(c.value), 0); got != c.want {
			t.Errorf("value %d takes the slow path: %v", i, got)
		}
	}
}

func TestMethodsInSchemas(t *testing.T) {
	const text, number = `{"type": "string"}`, `{"type": "integer"}`
	const list = `{"type": ["array", "null"], "items": ` + text + "}"
	for _, c := range []struct {
		value         any
		input, result string
	}{
		{viaTo(0), "{}", "{}"}, {timeout{}, "{}", "{}"}, {viaAppendPointer(0), text, text},
		{[]viaAppend{}, list, list}, {onlyAppend(0), number, text},
	} {
		kind := reflect.TypeOf(c.value)
		if input, result := InputSchema(kind), Schema(kind); input != c.input || result != c.result {
			t.Errorf("%s: got %s and %s, want %s and %s", kind, input, result, c.input, c.result)
		}
	}
}
