package nodeconfig

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseMembers(t *testing.T) {
	for text, want := range map[string]memberList{
		"":                           {},
		"http://127.0.0.1:12379":     {1: "127.0.0.1:12379"},
		"http://a:1/, b:2":           {1: "a:1", 2: "b:2"},
		"3=a:1,1=http://b:2,2=c:3":   {1: "b:2", 2: "c:3", 3: "a:1"},
		"http://[::1]:1,127.0.0.1:1": {1: "[::1]:1", 2: "127.0.0.1:1"},
	} {
		got, err := parseMembers(text)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%q: %v\n%s", text, err, diff)
		}
		if again, err := parseMembers(got.String()); err != nil || !cmp.Equal(got, again) {
			t.Errorf("%q prints as %q, which reads as %v (%v)", text, got, again, err)
		}
	}
	for text, want := range map[string]string{
		"a":            "must be host:port",
		"a:x":          "port",
		"a:70000":      "port",
		"a:1,":         "must be host:port",
		"a:1,a:1":      "nodes 1 and 2 have the same address",
		"1=a:1,1=b:1":  "listed twice",
		"1=a:1,b:1":    "for every address or for none",
		"0=a:1":        "positive integer",
		"x=a:1":        "positive integer",
		"https://a:1":  "TLS",
		"http://a:1/x": "port",
	} {
		if got, err := parseMembers(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want an error with %q", text, got, err, want)
		}
	}
}
