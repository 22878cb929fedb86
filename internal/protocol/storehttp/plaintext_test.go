package storehttp_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// The plain-text routes, request by request.
func TestPlainTextRoutes(t *testing.T) {
	f := apitest.Start(t)
	const (
		badPush  = "bad_request: the body must be a stack name, a comma and a value, such as 1,10\n"
		noName   = "empty_body: the body must be the name of a stack, such as 1\n"
		twoLines = "bad_request: the body must be one line, but has several\n"
		tooLong  = "bad_name: The name has 513 bytes; the maximum is 512.\n"
	)
	steps := []struct {
		call, body string
		status     int
		reply      string
	}{
		{"/sId", "1", 404, "no_such_stack: There is no stack \"1\".\n"},
		{"/sPush", "1,10", 404, "no_such_stack: There is no stack \"1\".\n"},
		{"/sPop", "1", 404, "no_such_stack: There is no stack \"1\".\n"},
		{"/sTop", "1", 404, "no_such_stack: There is no stack \"1\".\n"},
		{"/sSize", "1", 404, "no_such_stack: There is no stack \"1\".\n"},
		{"/sCreate", "1", 200, "1\n"},
		{"/sId", "1", 200, "1\n"},
		{"/sSize", "1", 200, "0\n"},
		{"/sTop", "1", 204, ""},
		{"/sPop", "1", 204, ""},
		{"/sPush", "1,10", 200, "1\n"},
		{"/sPush", "1,20,30", 200, "2\n"},
		{"/sCreate", "1", 200, "1\n"}, // it erases nothing
		{"/sSize", "1", 200, "2\n"},
		{"/sTop", "1", 200, "20,30\n"},
		{"/sPop", "1", 200, "20,30\n"},
		{"/sPop", "1\n", 200, "10\n"},
		{"/sPop", "1", 204, ""},
		{"/sPush", "1,40\r\n", 200, "1\n"},
		{"/sTop", "1\r\n", 200, "40\n"},
		{"/sPush", "1", 400, badPush},
		{"/sPush", "1,", 400, badPush},
		{"/sPush", ",10", 400, badPush},
		{"/sPush", "", 400, badPush},
		{"/sPush", "\n", 400, badPush},
		{"/sCreate", "", 400, noName},
		{"/sId", "", 400, noName},
		{"/sPop", "\n", 400, noName},
		{"/sPop", "1\n\n", 400, twoLines},
		{"/sPush", "1,50\n1,60\n", 400, twoLines},
		{"/sTop", "", 400, noName},
		{"/sSize", "", 400, noName},
		{"/sCreate", "\xff", 200, "\xff\n"},
		{"/sPush", "\xff,1", 200, "1\n"},
		{"/sCreate", strings.Repeat("x", 513), 400, tooLong},
		{"/sSize", "1", 200, "1\n"},
	}
	for _, s := range steps {
		a := f.Curl(s.call, s.body)
		if a.Status != s.status || a.Body != s.reply {
			t.Errorf("%s %q: got %d %q, want %d %q", s.call, s.body, a.Status, a.Body, s.status, s.reply)
		}
		h := a.Header
		if h.Get("Deprecation") != "@1793491200" || !strings.HasPrefix(h.Get("Link"), "</v1/stacks") ||
			!strings.HasSuffix(h.Get("Link"), `>; rel="successor-version"`) {
			t.Errorf("%s %q: headers %v", s.call, s.body, h)
		}
		switch {
		case a.Status == 204:
			if h.Get("Drystone-Empty") != "true" {
				t.Errorf("%s: headers %v", s.call, h)
			}
		case h.Get("Content-Type") != "text/plain; charset=utf-8":
			t.Errorf("%s: typed %q", s.call, h.Get("Content-Type"))
		}
		if strings.Count(a.Body, "\n") > 1 {
			t.Errorf("%s: more than a line: %q", s.call, a.Body)
		}
	}
	for name, path := range map[string]string{"1": "1", "a/b": "a%2Fb"} {
		link := f.Curl("/sCreate", name).Header.Get("Link")
		if link != "</v1/stacks/"+path+`>; rel="successor-version"` {
			t.Errorf("Link is %s", link)
		}
	}
	// What is compressed is not what was meant to be on the stack.
	for _, call := range []string{"/sCreate", "/sId", "/sPush", "/sPop", "/sTop", "/sSize"} {
		if a := f.Curl(call, "1,50", "Content-Encoding", "gzip"); a.Status != 415 ||
			a.Body != "unsupported_media_type: The Content-Encoding is \"gzip\"; send the body "+
				"uncompressed.\n" {
			t.Errorf("%s, compressed: %d %q", call, a.Status, a.Body)
		}
	}
	// They are the same stacks.
	f.Call("GET", "/v1/stacks/1/top", nil).
		Want(t, 200, "{\"value\":\"40\",\"empty\":false,\"size\":1}\n")
}

func TestPlainTextRoutesMethods(t *testing.T) {
	f := apitest.Start(t)
	for _, call := range []string{"/sCreate", "/sId", "/sPush", "/sPop", "/sTop", "/sSize"} {
		for _, method := range []string{"GET", "PUT", "DELETE", "PATCH", "OPTIONS"} {
			a := f.Call(method, call, nil)
			if a.Status != 405 || a.Header.Get("Allow") != "POST" || strings.Count(a.Body, "\n") != 1 ||
				a.Header.Get("Deprecation") == "" {
				t.Errorf("%s %s: %d %v %q", method, call, a.Status, a.Header, a.Body)
			}
		}
		f.Service.With(apitest.Refusing(api.CodeNoLeader))
		if a := f.Curl(call, "1,10"); a.Status != 503 || !strings.HasPrefix(a.Body, "no_leader: ") {
			t.Errorf("%s without a leader: %d %q", call, a.Status, a.Body)
		}
		f.Service.With(apitest.Refusing(""))
	}
}
