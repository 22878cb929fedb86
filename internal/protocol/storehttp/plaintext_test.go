package storehttp_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/plaintext"
)

// The plain-text routes, request by request.
func TestPlainTextRoutes(t *testing.T) {
	f := apitest.Start(t)
	for _, s := range plaintext.Steps {
		a := f.Curl(s.Route, s.Body)
		if a.Status != s.Status || a.Body != s.Reply {
			t.Errorf("%s %q: got %d %q, want %d %q", s.Route, s.Body, a.Status, a.Body, s.Status,
				s.Reply)
		}
		h := a.Header
		switch {
		case a.Status == 204:
			if h.Get("Drystone-Empty") != "true" {
				t.Errorf("%s: headers %v", s.Route, h)
			}
		case h.Get("Content-Type") != "text/plain; charset=utf-8":
			t.Errorf("%s: typed %q", s.Route, h.Get("Content-Type"))
		}
		if strings.Count(a.Body, "\n") > 1 {
			t.Errorf("%s: more than a line: %q", s.Route, a.Body)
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
			if a.Status != 405 || a.Header.Get("Allow") != "POST" || strings.Count(a.Body, "\n") != 1 {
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
