package web_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// Requests as people type them and programs save them, and the same in the form of the documents.
func TestTypedInOtherWays(t *testing.T) {
	f := apitest.Start(t)
	const a = "/v1/stacks/a"
	send := func(method, path, body string, headers ...string) func() apitest.Reply {
		return func() apitest.Reply { return f.Call(method, path, []byte(body), headers...) }
	}
	typed := []string{"Content-Type", "application/json"}
	as := func(kind string) []string { return []string{"Content-Type", kind} }
	push := `{"values":["1","2"],"end":"bottom"}`
	for what, ask := range map[string]func() apitest.Reply{
		"as documented":    send("POST", a+"/push", push, typed...),
		"byte-order mark":  send("POST", a+"/push", "\ufeff"+push, typed...),
		"lines of Windows": send("POST", a+"/push", "{\r\n"+push[1:]+"\r\n", typed...),
		"BOTTOM": send("POST", a+"/push", `{"values":["1","2"],"end":"BOTTOM"}`,
			as("application/json; charset=UTF8")...),
		"spaces": send("POST", a+"/push", `{"end":" Bottom ","values":["1","2"]}`,
			as("Application/JSON;charset=us-ascii")...),
		"Base64": send("POST", a+"/push?create=FALSE",
			`{"values":["MQ==","Mg=="],"end":"bottom","encoding":"Base64"}`, as("application/my+json")...),
		"a timeout in words": send("POST", a+"/push", push,
			append(typed, "Drystone-Timeout", "10 Seconds")...),
	} {
		f.Call("DELETE", a, nil)
		f.Call("PUT", a, nil)
		if got := ask(); got.Status != 200 || !strings.HasPrefix(got.Body, `{"size":2,`) {
			t.Errorf("%s: %d %s", what, got.Status, got.Body)
		}
		f.Call("GET", a+"/top?consistency=Stale&max_stale=1+min&min_index=+1", nil).
			Want(t, 200, `{"value":"1","empty":false,"size":2}`+"\n")
	}
	for _, kinds := range [][]string{
		append(typed, typed...), as("application/json, application/json"),
		as("application/json; charset='utf-8'"),
	} {
		if got := f.Call("POST", a+"/push", []byte(push), kinds...); !strings.Contains(got.Body, "size") {
			t.Errorf("%q: %d %s", kinds, got.Status, got.Body)
		}
	}
	f.Call("GET", a+"/size", nil).Want(t, 200, `{"size":8}`+"\n")
	f.Call("GET", "/errors/NO-LEADER", nil).Want(t, 200, f.Call("GET", "/errors/no_leader", nil).Body)
}

// A text in another encoding is refused by its name, and none of it is stored.
func TestOtherEncodings(t *testing.T) {
	f := apitest.Start(t)
	wide := func(s string, low, high int) string {
		var b []byte
		for _, u := range utf16.Encode([]rune(s)) {
			pair := [2]byte{}
			pair[low], pair[high] = byte(u), byte(u>>8)
			b = append(b, pair[:]...)
		}
		return string(b)
	}
	const text = `{"values":["é"]}`
	for body, name := range map[string]string{
		wide(text, 0, 1): "UTF-16LE", wide("\ufeff"+text, 0, 1): "UTF-16LE",
		wide(text, 1, 0): "UTF-16BE", wide("\ufeff"+text, 1, 0): "UTF-16BE",
		"{\x00\x00\x00}\x00\x00\x00": "UTF-32LE", "\x00\x00\xfe\xff\x00\x00\x00{": "UTF-32BE",
		`{"values":["` + "\xe9" + `"]}`: "Latin-1", `{"values":["\n` + "\xe9" + `"]}`: "Latin-1",
	} {
		p := f.JSON("POST", "/v1/stacks/a/push", body).WantProblem(t, 400, "bad_json", "not_applied")
		if !strings.Contains(p.Detail, name) {
			t.Errorf("%q: %s, want %s", body, p.Detail, name)
		}
	}
}

// Where JSON alone is taken, a body of another type gets the line to type instead.
func TestUntypedOptions(t *testing.T) {
	f := apitest.Start(t)
	f.Curl("/v1/stacks/it's/push", "1")
	at := "http://" + f.Address
	for _, c := range []struct{ method, path, body, line string }{
		{"POST", "/v1/stacks/a%2Fb/pop", `{"count":2}`, `--json '{"count":2}' ` + at + `/v1/stacks/a%2Fb/pop`},
		{"POST", "/v1/stacks/it's/pop", `{"end":"it's"}`,
			`--json '{"end":"it'\''s"}' '` + at + `/v1/stacks/it'\''s/pop'`},
		{"POST", "/v1/stacks/a/pop", "count=2", `--json '{"count":1}' ` + at + `/v1/stacks/a/pop`},
		{"POST", "/v1/stacks/a/pop", "{\n\"count\":2}", `--json @FILE ` + at + `/v1/stacks/a/pop`},
		{"POST", "/v1/stacks/a/pop", "{\"end\":\"\u009b2J\"}", `--json @FILE ` + at + `/v1/stacks/a/pop`},
		{"PUT", "/v1/stacks/a[1-3]", "x", `-X PUT ` + at + `/v1/stacks/a%5B1-3%5D`},
		{"PUT", "/v1/stacks/$(x)", "x", `-X PUT '` + at + `/v1/stacks/$(x)'`},
		{"PUT", "/v1/stacks/%2E%2E", "x", `--path-as-is -X PUT ` + at + `/v1/stacks/%2E%2E`},
		{"POST", "/v1/members", "id=4", `--json '{"id":1}' ` + at + `/v1/members`},
		{"PUT", "/v1/stacks/a", "x", `-X PUT ` + at + `/v1/stacks/a`},
		{"DELETE", "/v1/stacks/a", "{}", `-X DELETE ` + at + `/v1/stacks/a`},
		{"POST", "/v1/sessions", "x", `-X POST ` + at + `/v1/sessions`},
	} {
		for _, kind := range []string{
			"application/x-www-form-urlencoded", "multipart/form-data; boundary=x", "text/json", "/",
		} {
			a := f.Call(c.method, c.path, []byte(c.body), "Content-Type", kind)
			p := a.WantProblem(t, 415, "unsupported_media_type", "not_applied")
			if _, line, _ := strings.Cut(p.Next, "`curl "); line != c.line+"`" {
				t.Errorf("%s %s %s: %s, want %s", c.method, c.path, c.body, p.Next, c.line)
			}
		}
	}
	p := f.Call("POST", "/v1/stacks/a/push", []byte("x"), "Content-Type", "multipart/form-data").
		WantProblem(t, 415, "unsupported_media_type", "not_applied")
	if want := "`curl --data-binary @FILE " + at + "/v1/stacks/a/push`"; !strings.HasSuffix(p.Next, want) {
		t.Errorf("%s, want %s", p.Next, want)
	}
}

// What a user is told to type goes to the path at which somebody's own server has the front.
func TestTypedBelowAPath(t *testing.T) {
	f := apitest.Start(t)
	r := httptest.NewRequest("POST", "/our/v1/stacks/a/pop", strings.NewReader("x"))
	r.Host = "localhost"
	r.Header.Set("Content-Type", "text/json")
	w := httptest.NewRecorder()
	http.StripPrefix("/our", f.API).ServeHTTP(w, r)
	if !strings.Contains(w.Body.String(), "localhost/our/v1/stacks/a/pop") {
		t.Error(w.Body)
	}
}
