package webjson

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/gateway"
)

// sampleBody has a field for each kind of token.
type sampleBody struct {
	Values []string `json:"values"`
	End    string   `json:"end"`
	Count  uint64   `json:"count"`
	By     int64    `json:"by"`
	Free   bool     `json:"free"`
}

func (b *sampleBody) read(data []byte) *gateway.Error {
	var values [][]byte
	e := ReadObject(data, Strings("values", &values, 1000), String("end", &b.End),
		Uint("count", &b.Count, 0), Int("by", &b.By), Bool("free", &b.Free))
	for _, v := range values {
		b.Values = append(b.Values, string(v))
	}
	return e
}

// drawBody returns a sampleBody in JSON. About half of the bodies have a fault.
func drawBody(r *rand.Rand) []byte {
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	space := func() string { return pick("", "", " ", "\r\n\t") }
	text := func() string {
		if r.IntN(20) == 0 {
			return pick(`"\ud83d"`, `"\ude00\ud83d"`, "\"\xe9\"", "\"\n\"", `"\x"`, `"\u12"`, "a", "1")
		}
		return pick(`""`, `"a"`, `"é😀"`, `"\ud83d\ude00"`, `"\"\\\/\b\u0000"`, `"<,]}:"`)
	}
	number := func() string {
		if r.IntN(5) == 0 {
			return pick("-1", "01", "+1", "1.0", "1e3", "1.", "9223372036854775808", `"1"`, "1-")
		}
		return pick("0", "7", "9223372036854775807")
	}
	members := [][2]string{
		{`"values"`, "[" + space() + text() + space() + "," + space() + text() + space() + "]"},
		{pick(`"end"`, `"\u0065nd"`), text()}, {`"count"`, number()}, {`"by"`, number()},
		{pick(`"free"`, `"free"`, `"Free"`, `"e\u006ed"`), pick("true", "false", "true", `"a"`)},
	}
	var parts []string
	for _, i := range r.Perm(len(members))[:r.IntN(len(members)+1)] {
		parts = append(parts, space()+members[i][0]+space()+":"+space()+members[i][1]+space())
	}
	body := []byte(space() + "{" + strings.Join(parts, ",") + "}" + space())
	switch at := r.IntN(len(body)); r.IntN(9) {
	case 0:
		return body[:at]
	case 1:
		return slices.Delete(body, at, at+1)
	case 2:
		return slices.Insert(body, at+1, pick(",", ":", `"`, `\`, "]", "}", "{", "0", "\x00")[0])
	}
	return body
}

// The reader accepts the same bodies as json/v2 does, with the same values. They differ on null and
// -0, which the bodies do not contain.
func TestReaderAgreesWithUnmarshal(t *testing.T) {
	const rounds = 20_000
	r := rand.New(rand.NewPCG(1, 2))
	accepted := 0
	for range rounds {
		body := drawBody(r)
		original := bytes.Clone(body)
		var got, want sampleBody
		e := got.read(body)
		err := json.Unmarshal(body, &want, json.RejectUnknownMembers(true))
		switch {
		case !bytes.Equal(body, original):
			t.Fatalf("%q has become %q", original, body)
		case (e == nil) != (err == nil):
			t.Fatalf("%q: got the error %v, but json/v2 returns %v", body, e, err)
		case e != nil && (e.Status != 400 || strings.Contains(e.Detail, "jsontext")):
			t.Fatalf("%q: got status %d and %q", body, e.Status, e.Detail)
		case e == nil && fmt.Sprintf("%#v", got) != fmt.Sprintf("%#v", want):
			t.Fatalf("%q: got %#v, want %#v", body, got, want)
		case e == nil:
			accepted++
		}
	}
	if accepted < rounds/4 || accepted > rounds*3/4 {
		t.Errorf("%d of %d bodies were accepted; want about half", accepted, rounds)
	}
}

// typicalValues are the values for the benchmarks.
var typicalValues = []struct {
	name, value string
	count       int
}{
	{"small", strings.Repeat("v", 128), 1},
	{"job", `{"id":12345,"to":"anna@example.com","subject":"Your receipt","tries":3}`, 1},
	{"batch", `{"id":12345,"to":"anna@example.com","subject":"Your receipt","tries":3}`, 500},
	{"large", strings.Repeat("v", 1<<18), 1},
	{"largeEscaped", strings.Repeat(`{"id":12345,"to":"anna"},`, 1<<13), 1},
	{"largeChinese", strings.Repeat("队列", 1<<15), 1},
}

func TestLookAheadLimitsNesting(t *testing.T) {
	for depth, want := range map[int]string{0: "x op", 32: "x op", 33: "x", 9990: "x"} {
		value := strings.Repeat("[", depth) + "1" + strings.Repeat("]", depth)
		var names []string
		var refusal *gateway.Error
		visit := func(name []byte, _ *Reader) *gateway.Error {
			names = append(names, string(name))
			return nil
		}
		lookAhead := func(r *Reader) *gateway.Error {
			refusal = r.LookAhead(visit, func() bool { return len(names) == 2 })
			return refusal
		}
		ReadObject([]byte(`{"step":{"x":`+value+`,"op":1}}`), Field{"step", lookAhead})
		if got := strings.Join(names, " "); got != want {
			t.Errorf("depth %d: LookAhead has visited %q, want %q", depth, got, want)
		}
		isRefused := refusal != nil && strings.Contains(refusal.Detail, "32 levels")
		if isRefused != (want == "x") {
			t.Errorf("depth %d: the error is %v", depth, refusal)
		}
	}
}

func BenchmarkReadObject(b *testing.B) {
	for _, c := range typicalValues {
		b.Run(c.name, func(b *testing.B) {
			body, _ := json.Marshal(map[string][]string{"values": slices.Repeat([]string{c.value}, c.count)})
			var values [][]byte
			fields := []Field{Strings("values", &values, 1000)}
			b.ReportAllocs()
			for b.Loop() {
				if e := ReadObject(body, fields...); e != nil {
					b.Fatal(e)
				}
			}
		})
	}
}

func BenchmarkAppendValues(b *testing.B) {
	for _, c := range typicalValues {
		b.Run(c.name, func(b *testing.B) {
			values := slices.Repeat([][]byte{[]byte(c.value)}, c.count)
			body := Renderer(func(dst []byte, out *Pieces) []byte {
				return AppendValues(dst, values, false, out)
			})
			b.ReportAllocs()
			for b.Loop() {
				body.Measure(func([]byte) {})
			}
		})
	}
}
