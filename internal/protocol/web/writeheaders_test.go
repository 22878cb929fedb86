package web_test

import (
	"net/http"
	"slices"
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

// eachWrite calls do with a sample request of every write in the API's description, and of the
// plain-text routes.
func eachWrite(do func(id, method, path, body string)) {
	for _, o := range apitest.StoreDocument().Operations {
		if o.Method != http.MethodGet {
			request := strings.SplitN(samples[o.ID][0]+" ", " ", 3)
			do(o.ID, o.Method, request[1], request[2])
		}
	}
	for _, path := range []string{"/sCreate", "/sPush", "/sPop"} {
		do(path, http.MethodPost, path, "s,1")
	}
}

// Every write refuses a *, unless it heeds it. Package storehttp tests the writes that do.
func TestWriteHeadersWithAStar(t *testing.T) {
	f := apitest.Start(t)
	before := f.Service.Ops()
	for name, heeded := range map[string][]string{
		"If-Match":      {"putKey", "deleteKey", "deleteStack"},
		"If-None-Match": {"putKey", "deleteKey", "createStack"},
	} {
		eachWrite(func(id, method, path, body string) {
			if slices.Contains(heeded, id) {
				return
			}
			a := f.JSON(method, path, body, name, "*")
			if a.Status != 400 || !strings.Contains(a.Body, name) {
				t.Errorf("%s with %s: %d %s", id, name, a.Status, a.Body)
			}
		})
	}
	if after := f.Service.Ops(); after != before || f.Service.Faults() != nil {
		t.Errorf("%d requests took effect, and there are the faults %v", after-before, f.Service.Faults())
	}
}

func TestRequiredHeadersOnEveryRoute(t *testing.T) {
	f := apitest.Start(t)
	before := f.Service.Ops()
	eachWrite(func(id, method, path, body string) {
		a := f.Call(method, path, []byte(body),
			"Content-Type", "application/json; action=Idempotency-Key")
		if a.Status != 400 || !strings.Contains(a.Body, "a proxy has removed") {
			t.Errorf("%s: %d %s", id, a.Status, a.Body)
		}
	})
	if after := f.Service.Ops(); after != before || f.Service.Faults() != nil {
		t.Errorf("%d requests took effect, and there are the faults %v", after-before, f.Service.Faults())
	}
}

func TestRequiredHeadersAfterAProxyHasRewrittenThem(t *testing.T) {
	f := apitest.Start(t)
	for _, contentType := range []string{
		"text/plain; action=Idempotency-Key+If-None-Match",
		`TEXT/PLAIN ;  ACTION="if-none-match+IDEMPOTENCY-KEY"; a=b`,
		"text/plain; drystone-requires=Idempotency-Key+If-None-Match",
		"text/plain;drystone-requires=idempotency-key+if-none-match",
		`TEXT/PLAIN ;  DRYSTONE-REQUIRES="IDEMPOTENCY-KEY+IF-NONE-MATCH"`,
		"text/plain; charset=utf-8; drystone-requires=If-None-Match+Idempotency-Key; a=b",
	} {
		put := func(headers ...string) apitest.Reply {
			return f.Call("PUT", "/v1/kv/k", []byte("a"), append(headers, "Content-Type", contentType)...)
		}
		put("Idempotency-Key", "once").WantProblem(t, 400, "bad_request", "not_applied")
		put("If-None-Match", "*").WantProblem(t, 400, "bad_request", "not_applied")
		put("Idempotency-Key", "once", "If-None-Match", "*").Want(t, 200, `{"revision":"r2"}`+"\n")
	}
	// The list is no part of the command, so a retry without it is a duplicate.
	f.Call("PUT", "/v1/kv/k", []byte("a"), "Idempotency-Key", "once", "If-None-Match", "*").
		Want(t, 200, `{"revision":"r2"}`+"\n")
}

func TestRequiredHeadersIgnoreForeignAction(t *testing.T) {
	f := apitest.Start(t)
	for _, action := range []string{"store", `"urn:shop:order"`, "If-Match+more", "Date", `""`} {
		contentType := "application/soap+xml; action=" + action
		a := f.Call("PUT", "/v1/kv/k", []byte("a"), "Content-Type", contentType)
		if a.Status != 200 {
			t.Errorf("action=%s: %d %s", action, a.Status, a.Body)
		}
	}
}

func TestRequiredHeadersIncludeContentType(t *testing.T) {
	f := apitest.Start(t)
	f.Call("POST", "/v1/stacks/s/push", []byte(`{"values":["a"]}`),
		"Drystone-Requires", "Content-Type").WantProblem(t, 400, "bad_request", "not_applied")
	for name, want := range map[string]string{
		"Drystone-Timeout": "true", "Drystone-Requires": "", "Content-Type": "",
	} {
		got := f.Call("GET", "/v1/status", nil, name, "1s").Header.Get("Drystone-Bare-Request")
		if got != want {
			t.Errorf("with only the header %s, Drystone-Bare-Request is %q", name, got)
		}
	}
}
