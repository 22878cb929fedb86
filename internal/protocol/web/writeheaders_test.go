package web_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// No write route ignores Content-Range, or an ETag that it cannot check.
func TestWriteHeadersOnEveryRoute(t *testing.T) {
	f := apitest.Start(t)
	before := f.Service.Ops()
	for _, o := range apitest.StoreDocument().Operations {
		if o.Method == http.MethodGet {
			continue
		}
		request := strings.SplitN(samples[o.ID][0]+" ", " ", 3)
		for name, value := range map[string]string{
			"Content-Range": "bytes 6-9/10", "If-Match": `"r1"`, "If-None-Match": `"r1"`,
		} {
			if name == "If-Match" && (o.ID == "putKey" || o.ID == "deleteKey") {
				continue
			}
			a := f.JSON(o.Method, request[1], request[2], name, value)
			if a.Status != 400 || !strings.Contains(a.Body, name) {
				t.Errorf("%s with %s: %d %s", o.ID, name, a.Status, a.Body)
			}
		}
	}
	if after := f.Service.Ops(); after != before || f.Service.Faults() != nil {
		t.Errorf("%d requests took effect, and there are the faults %v", after-before, f.Service.Faults())
	}
}

// A * passes where it holds.
func TestWriteHeadersWithAStar(t *testing.T) {
	f := apitest.Start(t)
	for _, c := range []struct {
		method, path, header string
		status               int
	}{
		{"PUT", "/v1/settings", "If-Match", 200}, {"PUT", "/v1/settings", "If-None-Match", 400},
		{"DELETE", "/v1/faults", "If-Match", 200}, {"DELETE", "/v1/faults", "If-None-Match", 400},
		{"POST", "/v1/requests/k/fence", "If-None-Match", 200},
	} {
		if a := f.Call(c.method, c.path, nil, c.header, "*"); a.Status != c.status {
			t.Errorf("%+v: %d %s", c, a.Status, a.Body)
		}
	}
}
