package web_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

func TestForeignHosts(t *testing.T) {
	f := newFront(t, "stacks.example", "http://api.example:8080", "10.1.2.3:12380", "[fd00::5]:1",
		"0.0.0.0:12380")
	for _, host := range []string{
		"localhost", "localhost:12380", "LOCALHOST.", "127.0.0.1", "127.0.0.1:9",
		"127.8.9.1", "[::1]", "[::1]:12380", "stacks.example", "Stacks.Example:1", "api.example",
		"10.1.2.3", "10.1.2.3:80", "[fd00::5]:80", "[::ffff:127.0.0.1]",
	} {
		if a := f.call("GET", "/v1/stacks", nil, "Host", host); a.status != 200 {
			t.Errorf("%s: %d %s", host, a.status, a.body)
		}
	}
	for _, host := range []string{"evil.example", "evil.example:12380", "localhost.evil.example",
		"127.0.0.1.evil.example", "10.1.2.4", "0.0.0.0", "8.8.8.8:12380", "[fd00::6]", "xlocalhost",
		"stacks.example.evil"} {
		for _, path := range []string{"/v1/stacks", "/v1/status", "/", "/nowhere"} {
			f.call("GET", path, nil, "Host", host).wantProblem(t, 403, "foreign_host", "not_applied")
		}
		f.call("GET", "/livez", nil, "Host", host).want(t, 200, "ok\n")
		if a := f.curl("/sPop", "1", "Host", host); a.status != 403 {
			t.Errorf("/sPop for %s: %d", host, a.status)
		}
	}
	// HTTP/1.0 has no Host: a browser always sends one.
	f.raw("GET /livez HTTP/1.0\r\n\r\n").want(t, 200, "ok\n")
	f.raw("GET http://evil.example/v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n").
		wantProblem(t, 403, "foreign_host", "not_applied")
}

func TestCrossOrigin(t *testing.T) {
	f := newFront(t)
	own := "http://" + f.address
	refused := [][]string{
		{"Sec-Fetch-Site", "cross-site"},
		{"Sec-Fetch-Site", "same-site", "Origin", "http://127.0.0.1:3000"},
		{"Sec-Fetch-Site", "cross-site", "Origin", own},
		{"Origin", "http://evil.example"},
		{"Origin", "http://127.0.0.1:3000"},
		{"Origin", "null"},
	}
	admitted := [][]string{
		{},
		{"Origin", own},
		{"Sec-Fetch-Site", "same-origin", "Origin", own},
		{"Sec-Fetch-Site", "none"},
	}
	before := f.service.Ops()
	for _, headers := range refused {
		f.curl("/v1/stacks/a/push", "1", headers...).wantProblem(t, 403, "cross_origin", "not_applied")
		for method, path := range map[string]string{
			"PUT": "/v1/stacks/a", "DELETE": "/v1/stacks/a", "POST": "/v1/stacks/a/pop",
			"PATCH": "/nowhere",
		} {
			f.call(method, path, nil, headers...).wantProblem(t, 403, "cross_origin", "not_applied")
		}
		for _, path := range []string{"/sCreate", "/sPush", "/sPop", "/sTop"} {
			if a := f.curl(path, "a,1", headers...); a.status != 403 {
				t.Errorf("%s %v: %d", path, headers, a.status)
			}
		}
		// Reading is harmless: without our leave the page does not see the reply.
		a := f.call("GET", "/v1/stacks", nil, headers...)
		if a.status != 200 || a.header.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("GET with %v: %d %v", headers, a.status, a.header)
		}
	}
	if f.service.Ops() != before {
		t.Error("a refused write took effect")
	}
	for _, headers := range admitted {
		if a := f.curl("/v1/stacks/a/push", "1", headers...); a.status != 200 {
			t.Errorf("%v: %d %s", headers, a.status, a.body)
		}
	}
}

// The page of a member may use this node, under exactly the address that the member advertises.
func TestOriginsOfMembers(t *testing.T) {
	f := newFront(t)
	f.service.With(func(s *webtest.Service) {
		s.View.Members = contact(0, 0, 0)
		s.View.Members[1].HTTP = "https://Two.example:443"
		s.View.Members[2].HTTP = "three.example; script-src *"
	})
	for origin, allowed := range map[string]bool{
		"http://127.0.0.1:12380": true, "https://two.example": true,
		"http://two.example": false, "https://two.example:444": false, "http://localhost:12380": false,
		"https://two.example.evil": false, "http://three.example": false, "null": false,
	} {
		push := f.curl("/v1/stacks/a/push", "1", "Origin", origin, "Sec-Fetch-Site", "cross-site")
		preflight := f.raw("OPTIONS /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nOrigin: " + origin +
			"\r\nAccess-Control-Request-Method: PUT\r\n\r\n")
		for _, a := range []answer{push, preflight} {
			named := a.header.Get("Access-Control-Allow-Origin")
			if allowed && (a.status >= 300 || named != origin) || !allowed && named != "" {
				t.Errorf("%s: status %d, and the allowed origin is %q", origin, a.status, named)
			}
		}
		if !allowed {
			push.wantProblem(t, 403, "cross_origin", "not_applied")
		}
	}
	policy := f.call("GET", "/", nil).header.Get("Content-Security-Policy")
	if !strings.Contains(policy, " https://two.example") || strings.Contains(policy, "three") {
		t.Errorf("the page's policy is %s", policy)
	}
}
