package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMethods(t *testing.T) {
	slow.Long(t)
	f := apitest.Start(t)
	f.Curl("/v1/stacks/a/push", "1")
	routes := map[string]string{
		"/v1/stacks":         "GET, HEAD",
		"/v1/stacks/a":       "DELETE, GET, HEAD, PUT",
		"/v1/stacks/a/push":  "POST",
		"/v1/stacks/a/pop":   "POST",
		"/v1/stacks/a/top":   "GET, HEAD",
		"/v1/stacks/a/size":  "GET, HEAD",
		"/v1/stacks/a/items": "GET, HEAD",
		"/v1/status":         "GET, HEAD",
		"/livez":             "GET, HEAD",
		"/readyz":            "GET, HEAD",
		"/errors":            "GET, HEAD",
	}
	for path, allow := range routes {
		for _, method := range []string{
			"GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS", "BREW",
		} {
			allowed := strings.Contains(", "+allow+",", ", "+method+",")
			if allowed && method != "HEAD" {
				continue
			}
			a := f.Call(method, path, nil)
			switch {
			case !allowed && a.Header.Get("Allow") != allow:
				t.Errorf("%s %s: Allow %q, want %q", method, path, a.Header.Get("Allow"), allow)
			case !allowed && method != "HEAD":
				a.WantProblem(t, 405, "method_not_allowed", "not_applied")
			case !allowed && (a.Status != 405 || a.Body != ""):
				t.Errorf("HEAD %s: %d %q", path, a.Status, a.Body)
			case allowed:
				get := f.Call("GET", path, nil)
				if a.Status != 200 || a.Body != "" || path != "/v1/status" &&
					a.Header.Get("Content-Length") != fmt.Sprint(len(get.Body)) {
					t.Errorf("HEAD %s: %d %q, length %s", path, a.Status, a.Body,
						a.Header.Get("Content-Length"))
				}
			}
		}
	}
	a := f.Raw("OPTIONS * HTTP/1.1\r\nHost: localhost\r\n\r\n")
	a.WantProblem(t, 404, "not_found", "not_applied")
}

// After an early refusal a client that goes on to send must still get its answer.
func TestRefusalWhileTheBodyIsSent(t *testing.T) {
	slow.Long(t)
	f := apitest.Start(t)
	body := make([]byte, 2<<20)
	for range 5 {
		f.Call(http.MethodPost, "/v1/stacks/a/push", body).
			WantProblem(t, 413, "value_too_large", "not_applied")
	}
}
