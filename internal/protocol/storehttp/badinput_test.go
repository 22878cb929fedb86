package storehttp_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// Every route, every kind of bad input: the right code, nothing done, nothing left out.
func TestBadInput(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	f := apitest.Start(t)
	f.Curl("/v1/stacks/a/push", "1")
	before := f.Service.Ops()
	const (
		pushA = "POST /v1/stacks/a/push"
		popA  = "POST /v1/stacks/a/pop"
	)
	writes := []string{"PUT /v1/stacks/a", "DELETE /v1/stacks/a", pushA, popA}
	reads := []string{
		"GET /v1/stacks", "GET /v1/stacks/a", "GET /v1/stacks/a/top", "GET /v1/stacks/a/size",
		"GET /v1/stacks/a/items",
	}
	type test struct {
		route, body string // body "-": none
		headers     []string
		status      int
		code        string
	}
	var tests []test
	add := func(status int, code string, routes []string, suffix, body string, headers ...string) {
		for _, r := range routes {
			tests = append(tests, test{r + suffix, body, headers, status, code})
		}
	}
	named := append([]string{}, writes...)
	for _, r := range append(named, reads[1:]...) {
		for _, bad := range []string{"", strings.Repeat("%FF", 513), strings.Repeat("x", 513)} {
			add(400, "bad_name", []string{strings.Replace(r, "/a", "/"+bad, 1)}, "", "-")
		}
	}
	all := append(append([]string{}, writes...), reads...)
	for _, bad := range []string{
		"", "abc", "-1s", "0", "0s", "61s", "1h", "61", "1e1", "NaN", "+5", "1 x", "s", "1 s 2",
	} {
		add(400, "bad_timeout", all, "", "-", "Drystone-Timeout", bad)
	}
	for _, bad := range []string{"", `""`, `"`, `"a`, `a b`, `"a b"`, "é", `"a"b`, `"a";p=1`, `"\a"`,
		strings.Repeat("k", 129), `"` + strings.Repeat("k", 129) + `"`, "a\tb"} {
		add(400, "bad_idempotency_key", writes, "", "-", "Idempotency-Key", bad)
	}
	add(400, "bad_idempotency_key", writes, "", "-", "Idempotency-Key", "a", "Idempotency-Key", "a")
	for _, h := range []string{"Drystone-Session", "Drystone-Seq", "Drystone-Ack"} {
		add(400, "bad_request", writes, "", "-", h, "7")
		for _, bad := range []string{"", "-1", "x", "1.5", "0x1", "18446744073709551616"} {
			add(400, "bad_request", writes, "", "-", h, bad)
		}
	}
	session := []string{"Drystone-Session", "7", "Drystone-Seq", "2"}
	add(400, "bad_request", writes, "", "-", append(session, "Drystone-Ack", "2")...)
	add(400, "bad_request", writes, "", "-", append(session, "Drystone-Seq", "2")...)
	add(400, "bad_request", writes, "", "-", append(session, "Idempotency-Key", "k")...)
	add(400, "bad_request", writes, "", "-", "Drystone-Session", "0", "Drystone-Seq", "1")
	add(400, "bad_request", writes, "", "-", "Drystone-Session", "1", "Drystone-Seq", "0")
	managing := []string{"POST /v1/sessions", "POST /v1/sessions/7/keepalive", "DELETE /v1/sessions/7",
		"POST /v1/requests/k/fence", "DELETE /v1/requests/k"}
	add(400, "bad_request", managing, "", "-", session...)
	add(400, "bad_parameter", managing, "?x=1", "-")
	add(415, "unsupported_media_type", managing, "", "x")
	add(400, "bad_request", []string{"DELETE /v1/requests/7%2F1"}, "", "-")
	add(400, "bad_request", []string{"POST /v1/requests/k/fence"}, "", "-", "Idempotency-Key", "k")
	for _, bad := range []string{"0", "-1", "x", "", "7.5"} {
		add(400, "bad_name", []string{"POST /v1/sessions/" + bad + "/keepalive",
			"DELETE /v1/sessions/" + bad}, "", "-")
	}
	for _, bad := range []string{"", "%20", "%22a", "%22%22", "%ff",
		strings.Repeat("k", 129)} {
		add(400, "bad_name", []string{"GET /v1/requests/" + bad, "DELETE /v1/requests/" + bad,
			"POST /v1/requests/" + bad + "/fence"}, "", "-")
	}
	for _, bad := range []string{
		"?create=maybe", "?create=", "?creat=false", "?create=true&create=true", "?%zz",
		"?consistency=stale",
	} {
		add(400, "bad_parameter", []string{pushA}, bad, "x")
	}
	add(400, "bad_parameter", writes, "?limit=1", "-")
	for _, bad := range []string{
		"?consistency=fast", "?consistency=", "?max_stale=-1s&consistency=stale", "?max_stale=0",
		"?max_stale=soon", "?min_index=-1", "?min_index=x", "?consistancy=stale",
		"?min_index=1&min_index=2", "?a;b",
	} {
		add(400, "bad_parameter", reads, bad, "-")
	}
	for _, bad := range []string{
		"?limit=0", "?limit=-1", "?limit=x", "?limit=1.5", "?limit=99999999",
	} {
		add(400, "bad_parameter", []string{"GET /v1/stacks", "GET /v1/stacks/a/items"}, bad, "-")
	}
	add(400, "bad_parameter", []string{"GET /v1/stacks/a/items"}, "?offset=-1", "-")
	add(400, "bad_parameter", []string{"GET /v1/stacks"}, "?after="+strings.Repeat("x", 513), "-")
	add(400, "bad_parameter", []string{"GET /v1/status"}, "?applied=-1", "-")
	add(400, "bad_parameter", []string{"GET /v1/status"}, "?aplied=1", "-")

	typed := []string{"Content-Type", "application/json"}
	for _, bad := range []string{"{", "[]", "null", `"x"`, `{"values":["1"]`, `{"values":["1"]}}`,
		`{"values":["1"]} {}`, `{"values":["1"],}`, `{"values":["1",]}`, `{"values":[1]}`,
		`{"values":"1"}`, `{"values":["1"],"values":["2"]}`, `{values:["1"]}`, `{"values":["\x"]}`,
		`{"values":["\ud800"]}`, `{"values":["\u12"]}`, "{\"values\":[\"\xff\"]}",
		"{\"values\":[\"a\nb\"]}", `{"values":null}`, `{"values":["1"],"end":1}`, `{"values" ["1"]}`,
		"\ufeff", `{"values":["1`, `{"values":["1\`} {
		add(400, "bad_json", []string{pushA}, "", bad, typed...)
	}
	for _, bad := range []string{`{"value":["1"]}`, `{"Values":["1"]}`, `{"values":["1"],"End":"top"}`,
		`{"values":["1"],"count":1}`} {
		add(400, "unknown_field", []string{pushA}, "", bad, typed...)
	}
	for _, bad := range []string{`{}`, `{"values":[]}`, `{"values":["1"],"end":"middle"}`,
		"\ufeff{}", `{"values":["1"],"end":""}`,
		`{"values":["1"],"encoding":"hex"}`, `{"values":["***"],"encoding":"base64"}`,
		`{"values":["QQ"],"encoding":"base64"}`, `{"values":["QQ==\n"],"encoding":"base64"}`} {
		add(400, "bad_request", []string{pushA}, "", bad, typed...)
	}
	for _, bad := range []string{`{"count":0}`, `{"count":-1}`, `{"count":1.5}`, `{"count":1e2}`,
		`{"count":01}`, `{"count":18446744073709551616}`, `{"end":"left"}`, `{"end":""}`, `{"wait_ms":86400001}`,
		`{"wait_ms":-1}`} {
		add(400, "bad_request", []string{popA}, "", bad, typed...)
	}
	add(400, "bad_request", []string{popA}, "", `{"count":2}`,
		append(typed, "Accept", "application/octet-stream")...)
	for _, bad := range []string{`{"count":"1"}`, `{"count":null}`, `{"count":}`, `x`} {
		add(400, "bad_json", []string{popA}, "", bad, typed...)
	}
	add(400, "unknown_field", []string{popA, "PUT /v1/stacks/a", "DELETE /v1/stacks/a"}, "",
		`{"values":["1"]}`, typed...)
	add(415, "unsupported_media_type", []string{popA, "PUT /v1/stacks/a", "DELETE /v1/stacks/a"}, "",
		`{"count":2}`, "Content-Type", "application/x-www-form-urlencoded")
	for _, bad := range []string{"multipart/form-data; boundary=x", "application/json; charset=latin1",
		"/", "text/plain; =", "application/json;;charset"} {
		add(415, "unsupported_media_type", []string{pushA, popA}, "", "{}", "Content-Type", bad)
	}
	add(415, "unsupported_media_type", []string{pushA}, "", "x", "Content-Encoding", "gzip")
	add(404, "not_found", []string{"GET /page", "GET /v1", "GET /v1/", "GET /v2/stacks",
		"PUT /v1/keys/a", "POST /v1/stacks/a/b/push", "POST /v1/stacks/a/release",
		"GET /v1/stacks/a/top/", "POST //v1/stacks/a/push", "GET /v1/fault", "POST /spush",
		"POST /sPush/", "GET /errors/none"}, "", "-")

	for _, c := range tests {
		method, path, _ := strings.Cut(c.route, " ")
		var body []byte
		if c.body != "-" {
			body = []byte(c.body)
		}
		a := f.Call(method, path, body, c.headers...)
		what := fmt.Sprintf("%s %q %.60q", c.route, c.headers, c.body)
		t.Run(what, func(t *testing.T) { a.WantProblem(t, c.status, c.code, "not_applied") })
	}
	if after := f.Service.Ops(); after != before {
		t.Errorf("%d requests took effect", after-before)
	}
}

// A value over the limit is refused before the log, however its size becomes known; the limit
// follows the setting; and where the front is behind, the machine decides.
func TestValueTooLarge(t *testing.T) {
	slow.Long(t)
	f := apitest.Start(t)
	settings := api.DefaultSettings()
	settings.MaxValueBytes = 100
	f.Service.Set(settings)
	over, fits := strings.Repeat("x", 101), strings.Repeat("x", 100)
	before := f.Service.Ops()
	chunked := func(body string) apitest.Reply {
		return f.Raw(fmt.Sprintf("POST /v1/stacks/a/push HTTP/1.1\r\nHost: localhost\r\n"+
			"Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body))
	}
	for _, a := range []apitest.Reply{
		f.Curl("/v1/stacks/a/push", over),
		chunked(over),
		f.JSON("POST", "/v1/stacks/a/push", `{"values":["1","`+over+`"]}`),
		f.JSON("POST", "/v1/stacks/a/push", `{"values":["`+strings.Repeat("eHh4", 40)+
			`"],"encoding":"base64"}`),
		f.JSON("POST", "/v1/stacks/a/push", strings.Repeat(" ", 66_137)),
		f.JSON("POST", "/v1/stacks/a/pop", strings.Repeat(" ", 66_137)),
		// The length alone decides: no byte of the body is sent.
		f.Raw("POST /v1/stacks/a/push HTTP/1.1\r\nHost: localhost\r\nContent-Length: 999999999\r\n" +
			"Expect: 100-continue\r\n\r\n"),
	} {
		a.WantProblem(t, 413, "value_too_large", "not_applied")
	}
	line := f.Curl("/sPush", "a,"+over)
	if line.Status != 413 || !strings.HasPrefix(line.Body, "value_too_large: ") {
		t.Errorf("got %d %q", line.Status, line.Body)
	}
	if after := f.Service.Ops(); after != before {
		t.Errorf("%d requests reached the log", after-before)
	}
	f.Curl("/v1/stacks/a/push", fits).Want(t, 200, "{\"size\":1,\"index\":3}\n")
	chunked(fits).Want(t, 200, "{\"size\":2,\"index\":4}\n")

	settings.MaxValueBytes = 101 // raised: at once
	f.Service.Set(settings)
	f.Curl("/v1/stacks/a/push", over).Want(t, 200, "{\"size\":3,\"index\":6}\n")
	chunked(over).Want(t, 200, "{\"size\":4,\"index\":7}\n")
	settings.MaxValueBytes = 50 // lowered: the machine says so first, then the front knows
	f.Service.Set(settings)
	a := f.Curl("/v1/stacks/a/push", fits)
	a.WantProblem(t, 413, "value_too_large", "not_applied")
	if a.Header.Get("Drystone-Index") != "9" {
		t.Errorf("the log did not decide: %v", a.Header)
	}
	f.Curl("/v1/stacks/a/push", fits).WantProblem(t, 413, "value_too_large", "not_applied")
	if f.Service.Index != 9 {
		t.Errorf("the log decided again, at %d", f.Service.Index)
	}
}

// Whatever its fields, the refusal of a JSON document explains how to store it as a value.
func TestJSONAsValueGetsAdvice(t *testing.T) {
	f := apitest.Start(t)
	for path, method := range map[string]string{"/v1/stacks/a/push": "POST", "/v1/kv/k": "PUT"} {
		for _, body := range []string{`{"to":"anna"}`, `{}`, `["anna"]`, `7`, `{"end":"friday"}`,
			`{"at":"noon"}`, `{"delay_ms":5}`, `{"encoding":"utf-8"}`, `{"values":["a"],"to":"anna"}`} {
			refusal := f.JSON(method, path, body)
			if refusal.Status != 400 || !strings.Contains(refusal.Body, "Content-Type") {
				t.Errorf("%s %s: %d %s", path, body, refusal.Status, refusal.Body)
			}
			advised := f.Call(method, path, []byte(body), "Content-Type", "application/octet-stream")
			if advised.Status/100 != 2 {
				t.Errorf("%s %s as bytes: %d %s", path, body, advised.Status, advised.Body)
			}
		}
	}
}
