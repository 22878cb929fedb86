package storehttp_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// The life of a stack, with every reply byte for byte.
func TestStackRoutes(t *testing.T) {
	f := apitest.Start(t)
	steps := []struct {
		method, path, kind, body string
		status                   int
		reply                    string
	}{
		{"GET", "/v1/stacks", "", "", 200, `{"stacks":[],"next":""}`},
		{"PUT", "/v1/stacks/a", "", "", 201, `{"name":"a","size":0}`},
		{"PUT", "/v1/stacks/a", "", "", 200, `{"name":"a","size":0}`},
		{"POST", "/v1/stacks/a/push", "curl", "10", 200, `{"size":1,"index":4}`},
		{"POST", "/v1/stacks/a/push", "json", `{"values":["20","30"]}`, 200, `{"size":3,"index":5}`},
		{
			"POST", "/v1/stacks/a/push", "json", `{"values":["1","0"],"end":"bottom"}`, 200,
			`{"size":5,"index":6}`,
		},
		{"GET", "/v1/stacks/a", "", "", 200, `{"name":"a","size":5}`},
		{"GET", "/v1/stacks/a/size", "", "", 200, `{"size":5}`},
		{"GET", "/v1/stacks/a/top", "", "", 200, `{"value":"30","empty":false,"size":5}`},
		{
			"GET", "/v1/stacks/a/items", "", "", 200,
			`{"values":["30","20","10","1","0"],"size":5}`,
		},
		{"GET", "/v1/stacks/a/items?offset=1&limit=2", "", "", 200, `{"values":["20","10"],"size":5}`},
		{"GET", "/v1/stacks/a/items?offset=9", "", "", 200, `{"values":[],"size":5}`},
		{
			"POST", "/v1/stacks/a/pop", "", "", 200,
			`{"values":["30"],"empty":false,"size":4,"index":7}`,
		},
		{
			"POST", "/v1/stacks/a/pop", "json", `{"count":2,"end":"bottom","wait_ms":0}`, 200,
			`{"values":["0","1"],"empty":false,"size":2,"index":8}`,
		},
		{
			"POST", "/v1/stacks/a/pop", "json", ` { "count" : 9 } `, 200,
			`{"values":["20","10"],"empty":false,"size":0,"index":9}`,
		},
		{
			"POST", "/v1/stacks/a/pop", "json", `{}`, 200,
			`{"values":[],"empty":true,"size":0,"index":10}`,
		},
		{"GET", "/v1/stacks/a/top", "", "", 200, `{"value":null,"empty":true,"size":0}`},
		{"GET", "/v1/stacks/a/size", "", "", 200, `{"size":0}`},
		{"GET", "/v1/stacks/a/items", "", "", 200, `{"values":[],"size":0}`},
		{"POST", "/v1/stacks/b/push?create=true", "curl", "x", 200, `{"size":1,"index":11}`},
		{"POST", "/v1/stacks/b/push?create=false", "curl", "y", 200, `{"size":2,"index":12}`},
		{
			"GET", "/v1/stacks", "", "", 200,
			`{"stacks":[{"name":"a","size":0},{"name":"b","size":2}],"next":""}`,
		},
		{"GET", "/v1/stacks?limit=1", "", "", 200, `{"stacks":[{"name":"a","size":0}],"next":"a"}`},
		{"GET", "/v1/stacks?after=a", "", "", 200, `{"stacks":[{"name":"b","size":2}],"next":""}`},
		{"GET", "/v1/stacks?prefix=b", "", "", 200, `{"stacks":[{"name":"b","size":2}],"next":""}`},
		{"DELETE", "/v1/stacks/b", "", "", 200, `{"deleted":true}`},
		{"DELETE", "/v1/stacks/a", "json", "{}", 200, `{"deleted":true}`},
	}
	for _, s := range steps {
		var a apitest.Reply
		switch s.kind {
		case "json":
			a = f.JSON(s.method, s.path, s.body)
		case "curl":
			a = f.Curl(s.path, s.body)
		default:
			a = f.Call(s.method, s.path, nil)
		}
		if a.Status != s.status || a.Body != s.reply+"\n" {
			t.Errorf("%s %s %s: got %d %q, want %d %q", s.method, s.path, s.body, a.Status, a.Body,
				s.status, s.reply)
		}
		if a.Header.Get("Content-Type") != "application/json" || a.Header.Get("Drystone-Index") == "" {
			t.Errorf("%s %s: headers %v", s.method, s.path, a.Header)
		}
		read := a.Header.Get("Drystone-Term") == "3" && a.Header.Get("Drystone-Request-Id") == ""
		if read != (s.method == "GET") {
			t.Errorf("%s %s: the headers are not those of its kind: %v", s.method, s.path, a.Header)
		}
	}
	if f.Service.Deadlines != len(steps) {
		t.Errorf("%d of %d calls had a deadline", f.Service.Deadlines, len(steps))
	}
}

// A value comes as raw bytes to whoever names them, and prefers them to JSON if it names that.
func TestAccept(t *testing.T) {
	f := apitest.Start(t)
	f.Curl("/v1/stacks/a/push", "10")
	for accept, raw := range map[string]bool{
		"application/octet-stream":                         true,
		"Application/Octet-Stream; q=1":                    true,
		"application/octet-stream, */*;q=0.1":              true,
		"application/json;q=0.5, application/octet-stream": true,
		"application/json, application/octet-stream":       false,
		"application/json,application/octet-stream;q=0.5":  false,
		"application/octet-stream;q=0":                     false,
		"*/*":                                              false,
		"text/html":                                        false,
	} {
		a := f.Call("GET", "/v1/stacks/a/top", nil, "Accept", accept)
		if a.Status != 200 || (a.Body == "10") != raw {
			t.Errorf("Accept: %s: %d %s", accept, a.Status, a.Body)
		}
	}
}

func TestMissingStack(t *testing.T) {
	f := apitest.Start(t)
	for _, c := range []struct{ method, path, outcome string }{
		{"GET", "/v1/stacks/none", "not_applied"},
		{"GET", "/v1/stacks/none/top", "not_applied"},
		{"GET", "/v1/stacks/none/size", "not_applied"},
		{"GET", "/v1/stacks/none/items", "not_applied"},
		{"DELETE", "/v1/stacks/none", "applied"},
		{"POST", "/v1/stacks/none/pop", "applied"},
		{"POST", "/v1/stacks/none/push?create=false", "applied"},
	} {
		var body []byte
		if strings.Contains(c.path, "push") {
			body = []byte("x")
		}
		p := f.Call(c.method, c.path, body).WantProblem(t, 404, "no_such_stack", c.outcome)
		if !strings.Contains(p.Detail, `"none"`) || !*p.RetrySafe {
			t.Errorf("%s %s: %+v", c.method, c.path, p)
		}
	}
}

// Bytes go in and come out unchanged, whichever way they are written.
func TestValuesAreBytes(t *testing.T) {
	f := apitest.Start(t)
	for _, value := range []string{
		"plain", " spaces and\ttabs ", "two\nlines\r\n", "{\"json\":1}", "quote\" and \\",
		"é 😀 \u2028",
		"\x00\x01\x1f\x7f", "\xff\xfe\x00", "half \xc3", "100%", "a=b&c=d", strings.Repeat("x", 1<<16),
	} {
		f.Curl("/v1/stacks/v/push", value).Want(t, 200,
			fmt.Sprintf("{\"size\":1,\"index\":%d}\n", f.Service.Index))
		a := f.Call("GET", "/v1/stacks/v/top", nil, "Accept", "application/octet-stream")
		a.Want(t, 200, value)
		if a.Header.Get("Content-Type") != "application/octet-stream" {
			t.Errorf("raw bytes are typed %q", a.Header.Get("Content-Type"))
		}
		f.Call("POST", "/v1/stacks/v/pop", nil, "Accept", "text/html, application/octet-stream;q=0.9").
			Want(t, 200, value)
	}
	empty := f.Call("POST", "/v1/stacks/v/pop", nil, "Accept", "application/octet-stream")
	empty.Want(t, 204, "")
	if empty.Header.Get("Drystone-Empty") != "true" {
		t.Errorf("headers %v", empty.Header)
	}
	f.Call("GET", "/v1/stacks/v/top", nil, "Accept", "application/octet-stream").Want(t, 204, "")
	f.Call("POST", "/v1/stacks/none/pop", nil, "Accept", "application/octet-stream").
		WantProblem(t, 404, "no_such_stack", "applied")
}

// What is not UTF-8 is base64, and so is everything else in its object; requests may say the same.
// An empty encoding is none.
func TestBase64(t *testing.T) {
	f := apitest.Start(t)
	f.JSON("POST", "/v1/stacks/plain/push", `{"values":["dGV4dA=="],"encoding":""}`).
		Want(t, 200, "{\"size\":1,\"index\":2}\n")
	f.Call("GET", "/v1/stacks/plain/top", nil).
		Want(t, 200, "{\"value\":\"dGV4dA==\",\"empty\":false,\"size\":1}\n")
	f.JSON("POST", "/v1/stacks/b/push", `{"values":["dGV4dA==","/w=="],"encoding":"base64"}`).
		Want(t, 200, "{\"size\":2,\"index\":3}\n")
	f.Call("GET", "/v1/stacks/b/top", nil).
		Want(t, 200, "{\"value\":\"/w==\",\"empty\":false,\"size\":2,\"encoding\":\"base64\"}\n")
	f.Call("GET", "/v1/stacks/b/items", nil).
		Want(t, 200, "{\"values\":[\"/w==\",\"dGV4dA==\"],\"size\":2,\"encoding\":\"base64\"}\n")
	f.JSON("POST", "/v1/stacks/b/pop", `{"count":2}`).Want(t, 200, "{\"values\":[\"/w==\","+
		"\"dGV4dA==\"],\"empty\":false,\"size\":0,\"index\":4,\"encoding\":\"base64\"}\n")
	f.JSON("POST", "/v1/stacks/b/push", `{"values":["","\u0000","\ud83d\ude00"]}`).
		Want(t, 200, "{\"size\":3,\"index\":5}\n")
	f.Call("GET", "/v1/stacks/b/items", nil).
		Want(t, 200, "{\"values\":[\"😀\",\"\\u0000\",\"\"],\"size\":3}\n")
}

// A value of no bytes must be meant: as JSON, or typed as bytes.
func TestEmptyValue(t *testing.T) {
	f := apitest.Start(t)
	const path = "/v1/stacks/e/push"
	f.Call("POST", path, nil).WantProblem(t, 400, "empty_body", "not_applied")
	f.Curl(path, "").WantProblem(t, 400, "empty_body", "not_applied")
	f.JSON("POST", path, "").WantProblem(t, 400, "empty_body", "not_applied")
	f.JSON("POST", path, `{"values":[""]}`).Want(t, 200, "{\"size\":1,\"index\":2}\n")
	f.Call("POST", path, []byte{}, "Content-Type", "application/octet-stream").
		Want(t, 200, "{\"size\":2,\"index\":3}\n")
	head := "POST " + path + " HTTP/1.1\r\nHost: localhost\r\n" +
		"Content-Type: application/octet-stream\r\n"
	f.Raw(head+"\r\n").WantProblem(t, 400, "empty_body", "not_applied")
	f.Raw(head+"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n").
		Want(t, 200, "{\"size\":3,\"index\":4}\n")
	f.Call("GET", "/v1/stacks/e/top", nil).
		Want(t, 200, "{\"value\":\"\",\"empty\":false,\"size\":3}\n")
}

func TestReadOptions(t *testing.T) {
	f := apitest.Start(t)
	f.Curl("/v1/stacks/a/push", "1")
	for _, c := range []struct {
		query string
		want  api.ReadOptions
	}{
		{"", api.ReadOptions{}},
		{"?consistency=linearizable&min_index=2", api.ReadOptions{MinIndex: 2}},
		{"?consistency=stale", api.ReadOptions{Consistency: api.Stale}},
		{
			"?consistency=stale&max_stale=500ms&min_index=1",
			api.ReadOptions{Consistency: api.Stale, MaxStaleMs: 500, MinIndex: 1},
		},
		{
			"?max_stale=1.5&consistency=stale",
			api.ReadOptions{Consistency: api.Stale, MaxStaleMs: 1500},
		},
		{
			"?max_stale=1us&consistency=stale",
			api.ReadOptions{Consistency: api.Stale, MaxStaleMs: 1},
		},
	} {
		for _, path := range []string{"", "/top", "/size", "/items"} {
			a := f.Call("GET", "/v1/stacks/a"+path+c.query, nil)
			got := f.Service.Reads[len(f.Service.Reads)-1]
			c.want.MaxReply = api.SmallReply
			stale := a.Header.Get("Drystone-Stale-Ms")
			if a.Status != 200 || got != c.want || (stale == "7") != (c.want.Consistency == api.Stale) {
				t.Errorf("%s%s: %d, asked %+v, stale %q", path, c.query, a.Status, got, stale)
			}
			if a.Header.Get("Drystone-Index") != "2" || a.Header.Get("Drystone-Term") != "3" {
				t.Errorf("headers %v", a.Header)
			}
		}
	}
}

// The Go client takes a response without Drystone-Index for that of another kind of server.
func TestStaleReadBeforeFirstEntry(t *testing.T) {
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) { s.Index = 0 })
	a := f.Call("GET", "/v1/stacks?consistency=stale", nil)
	if h := a.Header; a.Status != 200 || h.Get("Drystone-Index") != "0" ||
		h.Get("Drystone-Term") != "3" || h.Get("Drystone-Stale-Ms") != "7" {
		t.Errorf("status %d, headers %v", a.Status, h)
	}
}

// A wait that has timed out is answered by a read, and its error has the headers of that read.
func TestTermAfterWaitTimesOut(t *testing.T) {
	f := apitest.Start(t)
	a := f.JSON("POST", "/v1/stacks/a/pop", `{"wait_ms":1}`)
	a.WantProblem(t, 404, "no_such_stack", apitest.NotApplied)
	if a.Header.Get("Drystone-Term") != "3" {
		t.Errorf("the error has the headers %v", a.Header)
	}
	f.Call("PUT", "/v1/stacks/a", nil)
	if a = f.JSON("POST", "/v1/stacks/a/pop", `{"wait_ms":1}`); a.Header["Drystone-Term"] != nil {
		t.Errorf("the empty reply has the headers %v", a.Header)
	}
}
