package client

import (
	"encoding/json"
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
