package web_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// No write route ignores Content-Range, or an ETag that it cannot check.
func TestWriteHeadersOnEveryRoute(t *testing.T) {
	f := newFront(t)
	before := f.service.Ops()
	for _, o := range served().operations {
		if o.method == http.MethodGet {
			continue
		}
		request := strings.SplitN(samples[o.id][0]+" ", " ", 3)
		for name, value := range map[string]string{
			"Content-Range": "bytes 6-9/10", "If-Match": `"r1"`, "If-None-Match": `"r1"`,
		} {
			if name == "If-Match" && (o.id == "putKey" || o.id == "deleteKey") {
				continue
			}
			a := f.json(o.method, request[1], request[2], name, value)
			if a.status != 400 || !strings.Contains(a.body, name) {
				t.Errorf("%s with %s: %d %s", o.id, name, a.status, a.body)
			}
		}
	}
	if after := f.service.Ops(); after != before || f.service.Faults() != nil {
		t.Errorf("%d requests took effect, and there are the faults %v", after-before, f.service.Faults())
	}
}

// A * passes where it holds.
func TestWriteHeadersWithAStar(t *testing.T) {
	f := newFront(t)
	for _, c := range []struct {
		method, path, header string
		status               int
	}{
		{"PUT", "/v1/settings", "If-Match", 200}, {"PUT", "/v1/settings", "If-None-Match", 400},
		{"DELETE", "/v1/faults", "If-Match", 200}, {"DELETE", "/v1/faults", "If-None-Match", 400},
		{"POST", "/v1/requests/k/fence", "If-None-Match", 200},
	} {
		if a := f.call(c.method, c.path, nil, c.header, "*"); a.status != c.status {
			t.Errorf("%+v: %d %s", c, a.status, a.body)
		}
	}
}

func TestIfMatchList(t *testing.T) {
	f := newFront(t)
	tag := f.call("PUT", "/v1/kv/k", []byte("a")).header.Get("ETag")
	for _, list := range []string{`"r1", "r999"`, `"x", W/"y"`, `"r1", "x,` + tag[1:len(tag)-1] + `,y"`} {
		for _, method := range []string{"PUT", "DELETE"} {
			var body []byte
			if method == "PUT" {
				body = []byte("b")
			}
			f.call(method, "/v1/kv/k", body, "If-Match", list).
				wantProblem(t, 412, "revision_mismatch", "applied")
		}
	}
	f.call("PUT", "/v1/kv/k", []byte("b"), "If-Match", strings.Repeat(`"r1",`, maxTags)+tag).
		wantProblem(t, 400, "bad_request", "not_applied")
	f.call("PUT", "/v1/kv/none", []byte("b"), "If-Match", `"r1", `+tag).
		wantProblem(t, 412, "revision_mismatch", "applied")

	first := f.call("PUT", "/v1/kv/k", []byte("c"), keyed, "once", "If-Match", `"r1", "x",, `+tag)
	retry := f.call("PUT", "/v1/kv/k", []byte("c"), keyed, "once", "If-Match", tag, "If-Match", "r1")
	if retry.want(t, 200, first.body); retry.header.Get("Idempotency-Replayed") != "true" {
		t.Errorf("the retry was not replayed: %v", retry.header)
	}
	list := strings.Repeat(`"r1",`, maxTags-1) + first.header.Get("ETag")
	f.call("DELETE", "/v1/kv/k", nil, "If-Match", list).want(t, 200, `{"deleted":true}`+"\n")
}

// Members of release 0.2 cannot decode a list, so it stays out of the log while there may be one.
func TestIfMatchListWaitsForTheClusterVersion(t *testing.T) {
	f := newFront(t)
	f.service.With(func(s *webtest.Service) { s.View.ClusterVersion = api.MatchListsSince - 1 })
	tag := f.call("PUT", "/v1/kv/k", []byte("a")).header.Get("ETag")
	f.call("DELETE", "/v1/kv/k", nil, "If-Match", `"r1", `+tag).
		wantProblem(t, 503, "needs_upgrade", "not_applied")
	f.call("DELETE", "/v1/kv/k", nil, "If-Match", `"x", `+tag).want(t, 200, `{"deleted":true}`+"\n")
}

// maxTags is the maximum number of ETags in the If-Match of a write.
const maxTags = 128
