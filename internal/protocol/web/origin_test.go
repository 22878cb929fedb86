package web_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

func TestForeignHosts(t *testing.T) {
	f := apitest.Start(t, "stacks.example", "http://api.example:8080", "10.1.2.3:12380", "[fd00::5]:1",
		"0.0.0.0:12380")
	for _, host := range []string{
		"localhost", "localhost:12380", "LOCALHOST.", "127.0.0.1", "127.0.0.1:9",
		"127.8.9.1", "[::1]", "[::1]:12380", "stacks.example", "Stacks.Example:1", "api.example",
		"10.1.2.3", "10.1.2.3:80", "[fd00::5]:80", "[::ffff:127.0.0.1]",
	} {
		if a := f.Call("GET", "/v1/stacks", nil, "Host", host); a.Status != 200 {
			t.Errorf("%s: %d %s", host, a.Status, a.Body)
		}
	}
	for _, host := range []string{"evil.example", "evil.example:12380", "localhost.evil.example",
		"127.0.0.1.evil.example", "10.1.2.4", "0.0.0.0", "8.8.8.8:12380", "[fd00::6]", "xlocalhost",
		"stacks.example.evil"} {
		for _, path := range []string{"/v1/stacks", "/v1/status", "/", "/nowhere"} {
			f.Call("GET", path, nil, "Host", host).WantProblem(t, 403, "foreign_host", "not_applied")
		}
		f.Call("GET", "/livez", nil, "Host", host).Want(t, 200, "ok\n")
		if a := f.Curl("/sPop", "1", "Host", host); a.Status != 403 {
			t.Errorf("/sPop for %s: %d", host, a.Status)
		}
	}
	// HTTP/1.0 has no Host: a browser always sends one.
	f.Raw("GET /livez HTTP/1.0\r\n\r\n").Want(t, 200, "ok\n")
	f.Raw("GET http://evil.example/v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n").
		WantProblem(t, 403, "foreign_host", "not_applied")
}

func TestCrossOrigin(t *testing.T) {
	f := apitest.Start(t)
	own := "http://" + f.Address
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
	before := f.Service.Ops()
	for _, headers := range refused {
		f.Curl("/v1/stacks/a/push", "1", headers...).WantProblem(t, 403, "cross_origin", "not_applied")
		for method, path := range map[string]string{
			"PUT": "/v1/stacks/a", "DELETE": "/v1/stacks/a", "POST": "/v1/stacks/a/pop",
			"PATCH": "/nowhere",
		} {
			f.Call(method, path, nil, headers...).WantProblem(t, 403, "cross_origin", "not_applied")
		}
		for _, path := range []string{"/sCreate", "/sPush", "/sPop", "/sTop"} {
			if a := f.Curl(path, "a,1", headers...); a.Status != 403 {
				t.Errorf("%s %v: %d", path, headers, a.Status)
			}
		}
		// Reading is harmless: without our leave the page does not see the reply.
		a := f.Call("GET", "/v1/stacks", nil, headers...)
		if a.Status != 200 || a.Header.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("GET with %v: %d %v", headers, a.Status, a.Header)
		}
	}
	if f.Service.Ops() != before {
		t.Error("a refused write took effect")
	}
	for _, headers := range admitted {
		if a := f.Curl("/v1/stacks/a/push", "1", headers...); a.Status != 200 {
			t.Errorf("%v: %d %s", headers, a.Status, a.Body)
		}
	}
}

// The page of a member may use this node, under exactly the address that the member advertises.
func TestOriginsOfMembers(t *testing.T) {
	f := apitest.Start(t)
	f.Service.With(func(s *webtest.Service) {
		s.View.Members = contact(0, 0, 0)
		s.View.Members[1].HTTP = "https://Two.example:443"
		s.View.Members[2].HTTP = "three.example; script-src *"
	})
	for origin, allowed := range map[string]bool{
		"http://127.0.0.1:12380": true, "https://two.example": true,
		"http://two.example": false, "https://two.example:444": false, "http://localhost:12380": false,
		"https://two.example.evil": false, "http://three.example": false, "null": false,
	} {
		push := f.Curl("/v1/stacks/a/push", "1", "Origin", origin, "Sec-Fetch-Site", "cross-site")
		preflight := f.Raw("OPTIONS /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nOrigin: " + origin +
			"\r\nAccess-Control-Request-Method: PUT\r\n\r\n")
		for _, a := range []apitest.Reply{push, preflight} {
			named := a.Header.Get("Access-Control-Allow-Origin")
			if allowed && (a.Status >= 300 || named != origin) || !allowed && named != "" {
				t.Errorf("%s: status %d, and the allowed origin is %q", origin, a.Status, named)
			}
		}
		if !allowed {
			push.WantProblem(t, 403, "cross_origin", "not_applied")
		}
	}
	policy := f.Call("GET", "/", nil).Header.Get("Content-Security-Policy")
	if !strings.Contains(policy, " https://two.example") || strings.Contains(policy, "three") {
		t.Errorf("the page's policy is %s", policy)
	}
}
