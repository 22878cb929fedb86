package storehttp_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

func TestKeyHasExpiryHeader(t *testing.T) {
	f := apitest.Start(t)
	f.Call("PUT", "/v1/kv/lock?ttl=1h", []byte("anna"))
	f.Call("PUT", "/v1/kv/color", []byte("red"))
	for path, want := range map[string]bool{
		"lock": true, "lock?consistency=stale": true, "color": false,
	} {
		header := f.Call("GET", "/v1/kv/"+path, nil).Header.Get("Drystone-Expires-In-Ms")
		ms, _ := strconv.Atoi(header)
		if (header != "") != want || want && (ms <= 3_000_000 || ms > 3_600_000) {
			t.Errorf("%s expires in %q ms", path, header)
		}
	}
}

// The life of a key, and of a decision, with every reply byte for byte.
func TestKeyRoutes(t *testing.T) {
	f := apitest.Start(t)
	f.Curl("/v1/stacks/s/push", "1")
	for _, s := range []struct {
		request, headers string // a body that begins with { is typed as JSON
		status           int
		reply, tag       string // of a problem: its code
	}{
		{"GET /v1/kv", "", 200, `{"keys":[],"next":""}`, ""},
		{"GET /v1/kv/k", "", 404, "no_such_key", ""},
		{"PUT /v1/kv/k a", "If-Match: *", 412, "revision_mismatch", ""},
		{"PUT /v1/kv/k a", "If-None-Match: *", 200, `{"revision":"r4"}`, "r4"},
		{"PUT /v1/kv/k a", "If-None-Match: *", 412, "revision_mismatch", ""},
		{`PUT /v1/kv/k {"value":"b c"}`, `If-Match: "r4"`, 200, `{"revision":"r6"}`, "r6"},
		{"PUT /v1/kv/k c", `If-Match: "r4"`, 412, "revision_mismatch", ""},
		{"GET /v1/kv/k", "", 200, "b c", "r6"},
		{"GET /v1/kv/k", `If-None-Match: W/"r6"`, 304, "", "r6"},
		{"GET /v1/kv/k", `If-None-Match: "r4"`, 200, "b c", "r6"},
		{"GET /v1/kv/k", `If-Match: "r6"`, 200, "b c", "r6"},
		{"GET /v1/kv/k", `If-Match: "r4"`, 412, "revision_mismatch", ""},
		{"HEAD /v1/kv/k", "", 200, "", "r6"},
		{"GET /v1/kv/k?consistency=stale", "", 200, "b c", "r6"},
		{`PUT /v1/kv/k {"value":"/w==","encoding":"base64"}`, "", 200, `{"revision":"r8"}`, "r8"},
		{"GET /v1/kv/k", "", 200, "\xff", "r8"},
		{"POST /v1/kv/k/incr", "", 409, "not_a_number", ""},
		{"POST /v1/kv/n/incr", "", 200, `{"value":1}`, "r10"},
		{`POST /v1/kv/n/incr {"by":-9223372036854775808}`, "", 200, `{"value":-9223372036854775807}`, "r11"},
		{`POST /v1/kv/n/incr {"by":-2}`, "", 409, "overflow", ""},
		{"GET /v1/kv/n", "", 200, "-9223372036854775807", "r11"},
		{"GET /v1/kv", "", 200, `{"keys":[{"key":"k","revision":"r8"},{"key":"n","revision":"r11"}],"next":""}`, ""},
		{"GET /v1/kv?limit=1", "", 200, `{"keys":[{"key":"k","revision":"r8"}],"next":"k"}`, ""},
		{"GET /v1/kv?after=k&prefix=n", "", 200, `{"keys":[{"key":"n","revision":"r11"}],"next":""}`, ""},
		{"DELETE /v1/kv/k", "If-Match: r6", 412, "revision_mismatch", ""},
		{"DELETE /v1/kv/k", "If-Match: r8", 200, `{"deleted":true}`, ""},
		{"DELETE /v1/kv/k", "", 404, "no_such_key", ""},
		{"PUT /v1/kv/k?ttl=30s a", "", 200, `{"revision":"r16"}`, "r16"},

		{"GET /v1/decide/d", "", 404, "undecided", ""},
		{"POST /v1/decide/d dawn", "", 200, `{"value":"dawn","won":true,"index":17}`, ""},
		{"POST /v1/decide/d noon", "", 200, `{"value":"dawn","won":false,"index":17}`, ""},
		{"GET /v1/decide/d", "", 200, `{"value":"dawn","won":false,"index":17}`, ""},

		{"PUT /v1/kv/s a", "", 409, "wrong_type", ""},
		{"GET /v1/kv/d", "", 409, "wrong_type", ""},
		{"GET /v1/decide/n", "", 409, "wrong_type", ""},
		{"PUT /v1/stacks/n", "", 409, "wrong_type", ""},
	} {
		request, body, _ := strings.Cut(s.request, "/v1")
		path, body, written := strings.Cut("/v1"+body, " ")
		var data []byte
		if written {
			data = []byte(body)
		}
		var headers []string
		if name, value, ok := strings.Cut(s.headers, ": "); ok {
			headers = []string{name, value}
		}
		if strings.HasPrefix(body, "{") {
			headers = append(headers, "Content-Type", "application/json")
		}
		a := f.Call(strings.TrimSpace(request), path, data, headers...)
		switch want := s.reply; {
		case s.status >= 400:
			outcome := "applied"
			if request == "GET " {
				outcome = "not_applied"
			}
			a.WantProblem(t, s.status, want, outcome)
		case strings.HasPrefix(want, "{"):
			a.Want(t, s.status, want+"\n")
		default:
			a.Want(t, s.status, want)
		}
		if got := strings.Trim(a.Header.Get("ETag"), `"`); got != s.tag {
			t.Errorf("%s: the ETag is %q, not %q", s.request, got, s.tag)
		}
	}
}

// What a write expects of a key is one thing, and in a form that a key can meet.
func TestBadConditions(t *testing.T) {
	f := apitest.Start(t)
	before := f.Service.Ops()
	for _, headers := range [][]string{
		{"If-Match", "*", "If-None-Match", "*"}, {"If-None-Match", `"r3"`}, {"If-Match", "3"},
		{"If-Match", `"r3", *`}, {"If-Match", `"r3", x`}, {"If-Match", `"r3" "r4"`}, {"If-Match", ","},
		{"If-Match", `"x"`}, {"If-Match", "r03"}, {"If-Match", "r-3"},
		{"If-Match", "r99999999999999999999"}, {"If-Match", ""}, {"If-None-Match", ""},
	} {
		f.Call("PUT", "/v1/kv/k", []byte("a"), headers...).
			WantProblem(t, 400, "bad_request", "not_applied")
	}
	for _, ttl := range []string{"0", "-1s", "soon", ""} {
		f.Call("PUT", "/v1/kv/k?ttl="+ttl, []byte("a")).
			WantProblem(t, 400, "bad_parameter", "not_applied")
	}
	f.Call("PUT", "/v1/kv/k", []byte(`{"color":"red"}`), "Content-Type", "application/json").
		WantProblem(t, 400, "unknown_field", "not_applied")
	f.JSON("PUT", "/v1/kv/k", `{}`).WantProblem(t, 400, "bad_request", "not_applied")
	f.JSON("POST", "/v1/kv/k/incr", `{"by":1.5}`).WantProblem(t, 400, "bad_request", "not_applied")
	f.JSON("POST", "/v1/kv/k/incr", `{"by":9223372036854775808}`).
		WantProblem(t, 400, "bad_request", "not_applied")
	if after := f.Service.Ops(); after != before {
		t.Errorf("%d requests took effect", after-before)
	}
}

// A write that cannot look at a condition refuses it, and is not done as if there were none.
func TestConditionsOfOtherWrites(t *testing.T) {
	f := apitest.Start(t)
	f.Call("PUT", "/v1/stacks/s", nil, "If-None-Match", "*").Want(t, 201, `{"name":"s","size":0}`+"\n")
	before := f.Service.Ops()
	for _, c := range [][4]string{
		{"POST", "/v1/kv/n/incr", "If-Match", `"r1"`}, {"POST", "/v1/kv/n/incr", "If-None-Match", "*"},
		{"POST", "/v1/txn", "If-Match", "*"}, {"DELETE", "/v1/stacks/s", "If-Match", `"r1"`},
	} {
		f.Call(c[0], c[1], nil, c[2], c[3]).WantProblem(t, 400, "bad_request", "not_applied")
	}
	if after := f.Service.Ops(); after != before {
		t.Errorf("%d requests took effect", after-before)
	}
	f.Call("DELETE", "/v1/stacks/s", nil, "If-Match", "*").Want(t, 200, `{"deleted":true}`+"\n")
}

func TestConditionsOfAStack(t *testing.T) {
	f := apitest.Start(t)
	for range 2 {
		f.Call("PUT", "/v1/stacks/s", nil, "If-None-Match", "*", "Idempotency-Key", "once").
			Want(t, 201, `{"name":"s","size":0}`+"\n")
	}
	f.Call("PUT", "/v1/stacks/s", nil, "If-None-Match", "*").
		WantProblem(t, 412, "revision_mismatch", "applied")
	f.Call("DELETE", "/v1/stacks/none", nil, "If-Match", "*").
		WantProblem(t, 404, "no_such_stack", "applied")
	f.Call("PUT", "/v1/kv/k", []byte("a"))
	a := f.Call("PUT", "/v1/stacks/k", nil, "If-None-Match", "*")
	a.WantProblem(t, 409, "wrong_type", "applied")
	if strings.Contains(strings.ToLower(a.Body), "step") {
		t.Errorf("the error names a step: %s", a.Body)
	}
}

// A repeat of a write gets the first reply, with its ETag.
func TestARepeatedPut(t *testing.T) {
	f := apitest.Start(t)
	for range 2 {
		a := f.Call("PUT", "/v1/kv/k", []byte("a"), "Idempotency-Key", "once", "If-None-Match", "*")
		a.Want(t, 200, `{"revision":"r2"}`+"\n")
		if a.Header.Get("ETag") != `"r2"` {
			t.Errorf("the ETag is %s", a.Header.Get("ETag"))
		}
	}
	f.Call("GET", "/v1/requests/once", nil).
		Want(t, 200, `{"outcome":"applied","result":{"revision":"r2","index":2}}`+"\n")
}
