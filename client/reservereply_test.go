package client

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// IsUsualReserve is for the test with a real node, which is in the external test package.
func IsUsualReserve(reply []byte) bool { return new(reservedReply).decodeUsual(reply) }

// IsUsualRefill is like IsUsualReserve.
func IsUsualRefill(reply []byte) bool { return new(refillReply).decodeUsual(reply) }

func FuzzUsualReserve(f *testing.F) {
	const usual = `{"items":[{"stack":"a","lease":9,"value":"x","deliveries":1,"job":7,"unique":"u"},` +
		`{"stack":"b","lease":10,"value":"","deliveries":2,"job":8}],"empty":false}`
	for _, change := range [][2]string{
		{"x", `\"ä\\\n\r\t`}, {"x", `\u0041`}, {"x", `\/`}, {"x", "\xff"}, {"x", "\n"}, {"x", `\`},
		{"9", "09"}, {"9", "18446744073709551616"}, {"false}", "false}x"},
		{`"unique":"u"`, `"encoding":"base64"`},
	} {
		f.Add([]byte(strings.Replace(usual, change[0], change[1], 1)))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var got, want reservedReply
		if !got.decodeUsual(text) {
			return
		}
		err := json.Unmarshal(text, &want)
		if err != nil || want.convert() != nil || !reflect.DeepEqual(got.items, want.items) {
			t.Errorf("got %+v; package json gives %+v, %v", got.items, want.items, err)
		}
	})
}

func FuzzUsualRefill(f *testing.F) {
	const usual = `{"succeeded":true,"results":[{"size":3,"index":5},{"size":3,"index":5},{"items":[` +
		`{"stack":"a","lease":9,"value":"x","deliveries":1,"job":7}],"empty":false}],"index":6}`
	for _, change := range [][2]string{{"", ""}, {"3", "03"}, {"5},", "5}"}, {"6}", "6}x"}} {
		f.Add([]byte(strings.Replace(usual, change[0], change[1], 1)))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var got, want refillReply
		if !got.decodeUsual(text) {
			return
		}
		err := json.Unmarshal(text, &want)
		if err != nil || want.convert() != nil || !reflect.DeepEqual(got.items, want.items) {
			t.Errorf("got %+v; package json gives %+v, %v", got.items, want.items, err)
		}
	})
}

func BenchmarkUsualReserve(b *testing.B) {
	const field = `"name":"some words",`
	for _, c := range []struct{ jobs, bytes int }{
		{1, 100}, {100, 100}, {1, 2000}, {100, 2000}, {1, 1 << 20},
	} {
		item := fmt.Sprintf(`{"stack":"mails","lease":1234567,"value":%q,"deliveries":1,"job":7654321}`,
			strings.Repeat(field, c.bytes/len(field)))
		text := []byte(`{"items":[` + strings.Repeat(item+",", c.jobs-1) + item + `],"empty":false}`)
		b.Run(fmt.Sprintf("%dx%d/usual", c.jobs, c.bytes), func(b *testing.B) {
			for b.Loop() {
				if !new(reservedReply).decodeUsual(text) {
					b.Fatal("the reply does not have the usual form")
				}
			}
		})
		b.Run(fmt.Sprintf("%dx%d/jsonv2", c.jobs, c.bytes), func(b *testing.B) {
			for b.Loop() {
				var reply reservedReply
				if jsonv2.Unmarshal(text, &reply) != nil || reply.convert() != nil {
					b.Fatal("cannot decode the reply")
				}
			}
		})
	}
}
