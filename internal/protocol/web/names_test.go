package web_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// names are any UTF-8: each of these is a stack of its own.
var names = []string{
	"a", "A", "1", ".", "..", "...", "a/b", "/", "//", "../a", "a/../b", "%", "%2F", "%25", "a b", " ",
	"a+b", "+", "?", "a?b=c", "#", "&", "=", ";", ":", "@", "*", `"`, `\`, "'", "<>", "{name}", "é", "e\u0301",
	"😀", "日本語", "\x00", "\n", "a\tb", "\u2028", "\ufeff", "push", "a/push", "top", "size",
	strings.Repeat("n", 512), strings.Repeat("é", 256), strings.Repeat("/", 512),
}

func TestNames(t *testing.T) {
	slow.Long(t)
	f := apitest.Start(t)
	for i, name := range names {
		path := "/v1/stacks/" + everyByte(name)
		f.Call("PUT", path, nil).Want(t, 201, emptyStack(name)+"\n")
		value := fmt.Sprint("value ", i)
		if a := f.Curl(path+"/push", value); a.Status != 200 {
			t.Errorf("%q: %d %s", name, a.Status, a.Body)
		}
	}
	for i, name := range names {
		// Encoded as Go does it, and with every byte encoded: the same name.
		for _, encoded := range []string{url.PathEscape(name), everyByte(name)} {
			path := "/v1/stacks/" + encoded
			a := f.Raw("GET " + path + "/top HTTP/1.1\r\nHost: localhost\r\n\r\n")
			a.Want(t, 200, fmt.Sprintf("{\"value\":\"value %d\",\"empty\":false,\"size\":1}\n", i))
			var described struct{ Name string }
			a = f.Raw("GET " + path + " HTTP/1.1\r\nHost: localhost\r\n\r\n")
			if err := json.Unmarshal([]byte(a.Body), &described); err != nil || described.Name != name {
				t.Errorf("%q is described as %q (%v)", name, a.Body, err)
			}
		}
	}
	// The list has each of them once, a page at a time.
	seen, after := map[string]bool{}, ""
	for pages := 0; pages < 100; pages++ {
		a := f.Call("GET", "/v1/stacks?limit=7&after="+url.QueryEscape(after), nil)
		var list struct {
			Stacks []struct{ Name string }
			Next   string
		}
		if err := json.Unmarshal([]byte(a.Body), &list); err != nil {
			t.Fatalf("%s: %v", a.Body, err)
		}
		for _, s := range list.Stacks {
			if seen[s.Name] {
				t.Errorf("%q is listed twice", s.Name)
			}
			seen[s.Name] = true
		}
		if after = list.Next; after == "" {
			break
		}
	}
	if len(seen) != len(names) {
		t.Errorf("%d stacks are listed, of %d", len(seen), len(names))
	}
}

// A path counts as it was sent: which of its characters are escaped, and which should have been,
// changes no name.
func TestPathAsItWasSent(t *testing.T) {
	f := apitest.Start(t)
	for segment, name := range map[string]string{
		"a|b%2Fsize": "a|b/size", "a%7Cb%2fsize": "a|b/size", `a"b%2Ftop`: `a"b/top`, "é%2Fpop": "é/pop",
		"%C3%A9%2Fitems": "é/items", "a^%2Fb": "a^/b", "{a}%2F%2F": "{a}//", "a%252Fb|": "a%2Fb|",
		"|..": "|..", "%2E": ".", ".%2e": "..", "%2E%2E%2Fa|": "../a|", "a;b=1": "a;b=1", "a+b": "a+b",
		"a%2Bb": "a+b", "<%3F>": "<?>", "`%23`": "`#`", "a%5C%2F\\": `a\/\`, "#": "#", "a:b@c": "a:b@c",
	} {
		for _, origin := range []string{"", "http://localhost", "HTTP://localhost:1"} {
			a := f.Raw("PUT " + origin + "/v1/stacks/" + segment + toLocal + "\r\n")
			var made struct{ Name string }
			if err := json.Unmarshal([]byte(a.Body), &made); err != nil || made.Name != name {
				t.Errorf("%s%s: %d %s, want the name %q", origin, segment, a.Status, a.Body, name)
			}
		}
	}
	before := f.Service.Ops()
	for _, path := range []string{"//v1/stacks/a|%2F", "/v1//stacks/a|%2F", "/v1/stacks/a|%2F/",
		"/v1/stacks//a|%2F", "/v1/stacks/|/../a", "/v1%2Fstacks/a|", "/V1/stacks/a|"} {
		f.Raw("PUT "+path+toLocal+"\r\n").WantProblem(t, 404, "not_found", "not_applied")
	}
	if f.Service.Ops() != before {
		t.Error("a path that names no stack reached one")
	}
}

func everyByte(s string) string {
	var b strings.Builder
	for _, c := range []byte(s) {
		fmt.Fprintf(&b, "%%%02x", c)
	}
	return b.String()
}

// What the front calls an answer names nothing that the log knows: nobody is told that it was
// fenced. A key of that form is one in quotes.
func TestNamesOfTheFront(t *testing.T) {
	f := apitest.Start(t)
	for path, want := range map[string]int{"front-1x": 400, "%22front-1x%22": 200} {
		if a := f.Call("GET", "/v1/requests/"+path, nil); a.Status != want {
			t.Errorf("GET %s: %d %s", path, a.Status, a.Body)
		}
		if a := f.Call("POST", "/v1/requests/"+path+"/fence", nil); a.Status != want {
			t.Errorf("fence of %s: %d %s", path, a.Status, a.Body)
		}
	}
	if got := gateway.FormatRequestID(api.RequestID{Key: "front-1x"}); got != `"front-1x"` {
		t.Errorf("the key front-1x is named %s", got)
	}
}

// emptyStack returns the JSON that describes an empty stack.
func emptyStack(name string) string {
	if !utf8.ValidString(name) {
		return `{"name":"` + base64.StdEncoding.EncodeToString([]byte(name)) +
			`","size":0,"encoding":"base64"}`
	}
	return `{"name":` + string(webjson.AppendString(nil, name)) + `,"size":0}`
}
