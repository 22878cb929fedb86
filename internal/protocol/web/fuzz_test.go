package web_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

// inMemory is a front that is asked without a connection: what a fuzzer needs thousands of times a
// second.
type inMemory struct {
	t       testing.TB
	service *webtest.Service
	api     *web.API
	log     bytes.Buffer
	ctx     context.Context
}

// smallValue is max_value_bytes of these fronts: a fuzzer finds its way over it.
const smallValue = 100

func newInMemory(t testing.TB) *inMemory {
	t.Helper()
	m := &inMemory{t: t, service: webtest.New()}
	settings := api.DefaultSettings()
	settings.MaxValueBytes = smallValue
	m.service.Set(settings)
	m.api = webtest.NewAPIWith(m.service, gateway.Config{Application: *apitest.Application},
		web.Config{
			Others: apitest.NewPeers(),
			Hosts:  []string{"node.example:80"}, Logger: slog.New(slog.NewTextHandler(&m.log, nil)),
		})
	// What waits, waits in vain.
	m.service.Hasty = true
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	m.ctx = ctx
	return m
}

// ask answers the request that stands in text, as HTTP has it; false if that is none.
func (m *inMemory) ask(text string) (*http.Request, apitest.Reply, bool) {
	m.t.Helper()
	r, err := http.ReadRequest(bufio.NewReader(strings.NewReader(text)))
	if err != nil {
		return nil, apitest.Reply{}, false
	}
	w := httptest.NewRecorder()
	m.api.ServeHTTP(w, r.WithContext(m.ctx))
	return r, apitest.Reply{Status: w.Code, Header: w.Result().Header, Body: w.Body.String()}, true
}

// call is ask for requests that are well-formed. Lines are those of the header.
func (m *inMemory) call(method, target, body string, lines ...string) apitest.Reply {
	m.t.Helper()
	_, a, ok := m.ask(requestText(method, target, strings.Join(lines, "\r\n"), body))
	if !ok {
		m.t.Fatalf("%s %q cannot be asked", method, target)
	}
	return a
}

// requestText is a request as it travels.
func requestText(method, target, lines, body string) string {
	if lines != "" {
		lines += "\r\n"
	}
	if !strings.Contains(strings.ToLower(lines), "transfer-encoding") {
		lines += fmt.Sprintf("Content-Length: %d\r\n", len(body))
	}
	if !strings.Contains(strings.ToLower(lines), "host:") {
		lines = "Host: localhost\r\n" + lines
	}
	return method + " " + target + " HTTP/1.1\r\n" + lines + "\r\n" + body
}

// plainCalls are the six that answer in lines of text.
var plainCalls = []string{"/sCreate", "/sId", "/sPush", "/sPop", "/sTop", "/sSize"}

// wellSaid checks what holds for every answer, and returns the problem that it is, if it is one.
func wellSaid(t *testing.T, r *http.Request, a apitest.Reply) (p apitest.Problem) {
	t.Helper()
	for name, values := range a.Header {
		for _, v := range values {
			if strings.ContainsFunc(v, func(c rune) bool { return c < ' ' || c == 0x7f }) {
				t.Errorf("the header %s is %q", name, v)
			}
		}
	}
	length := a.Header.Get("Content-Length")
	switch {
	case a.Status == http.StatusNoContent:
		if a.Body != "" || length != "" {
			t.Errorf("204 with a body: %q, length %s", a.Body, length)
		}
	case r.Method == http.MethodHead:
		if a.Body != "" {
			t.Errorf("HEAD has the body %q", a.Body)
		}
	case a.Header.Get("Content-Type") == "text/event-stream":
		if length != "" || !strings.HasSuffix(a.Body, "\n\n") {
			t.Errorf("these are no events: %q, length %s", a.Body, length)
		}
	case a.Header.Get("Content-Type") == "application/x-ndjson":
		if !strings.HasSuffix(a.Body, `"end":true}`+"\n") {
			t.Errorf("the export is cut: %q", a.Body)
		}
	case length != fmt.Sprint(len(a.Body)):
		t.Errorf("Content-Length is %s, of %d bytes", length, len(a.Body))
	case a.Header.Get("Content-Type") == "application/json" && !json.Valid([]byte(a.Body)):
		t.Errorf("this is no JSON: %q", a.Body)
	}
	if a.Status < 400 {
		return p
	}
	id := a.Header.Get("Drystone-Request-Id")
	if id == "" {
		t.Errorf("an error without a request id: %v", a.Header)
	}
	switch path := r.URL.EscapedPath(); {
	case r.Method == http.MethodHead:
		return p
	case slices.Contains(plainCalls, path):
		code, text, _ := strings.Cut(a.Body, ": ")
		p.Code, p.Status = code, a.Status
		if len(text) < 2 || strings.Index(text, "\n") != len(text)-1 {
			t.Errorf("this is not one line: %q", a.Body)
		}
		row, _ := apitest.Application.Explain(code)
		p.Outcome = apitest.NotApplied
		if strings.HasSuffix(text, "(outcome unknown, request "+id+")\n") {
			p.Outcome = apitest.Unknown
		} else if len(row.Outcomes) > 0 && a.Header.Get("Drystone-Index") != "" {
			p.Outcome = string(row.Outcomes[0])
		}
	default:
		if err := json.Unmarshal([]byte(a.Body), &p); err != nil {
			t.Fatalf("%d %q is no problem: %v", a.Status, a.Body, err)
		}
		a.WantProblem(t, a.Status, p.Code, p.Outcome)
	}
	row, known := apitest.Application.Explain(p.Code)
	if !known || !slices.Contains(row.Statuses, a.Status) ||
		!slices.Contains(row.Outcomes, gateway.Outcome(p.Outcome)) {
		t.Errorf("%d %s %s is not in the table of errors", a.Status, p.Code, p.Outcome)
	}
	return p
}

// weather is what a request may meet.
var weather = []func(*webtest.Service){
	fine, func(s *webtest.Service) { s.Lose = true }, apitest.Refusing(api.CodeNoLeader),
	apitest.Refusing(api.CodeOverload),
	apitest.Refusing(api.CodeQuarantined), leaderless(webtest.Contact(0, -1, 9000)),
	func(s *webtest.Service) { s.View.Commit = 1 << 40 },
	adminRefuses(api.CodeUnsafeChange, "2 of 3 answer"),
	func(s *webtest.Service) { // values of any size
		settings := api.DefaultSettings()
		settings.MaxValueBytes = 1 << 63
		s.Set(settings)
	},
}

// FuzzHTTP puts any request to the whole front, on any day. Whatever it is: the answer is of the
// table of errors or a success, never a fault; what was not applied changed nothing; reads change
// nothing; a repeat under the same key changes nothing more and reads the same; and what was pushed
// as bytes is there as those bytes.
func FuzzHTTP(f *testing.F) {
	for _, s := range []struct{ method, target, lines, body string }{
		{"PUT", "/v1/stacks/%C3%A9%2F%2e%2e", "Idempotency-Key: \"a\\\"b\"", ""},
		{"POST", "/v1/stacks/a/push?create=false", "Content-Type: application/json",
			`{"values":["AA==","/w=="],"end":"bottom","encoding":"base64"}`},
		{"POST", "/v1/stacks/b/push", "Transfer-Encoding: chunked\r\nDrystone-Timeout: 2.5s",
			"3\r\na\xff\x00\r\n0\r\n\r\n"},
		{"POST", "/v1/stacks/a/pop", "Content-Type: application/json\r\nIdempotency-Key: k2",
			`{"count":18446744073709551615,"end":"bottom","wait_ms":0}`},
		{"GET", "/v1/watch?prefix=k&from=1", "Last-Event-ID: 2.1", ""},
		{"PUT", "/v1/kv/k?ttl=1h", "If-Match: \"r3\"", "x"},
		{"POST", "/v1/txn", "Content-Type: application/json\r\nIdempotency-Key: k3",
			`{"if":[{"key":"k","exists":false},{"stack":"a","size":2}],"then":[{"do":"push","stack":"a",` +
				`"value":"/w==","encoding":"base64"}],"else":[{"do":"get","key":"k"}]}`},
		{"POST", "/v1/stacks/a/pop", "Accept: text/plain;q=1, application/octet-stream", ""},
		{"DELETE", "/v1/stacks/a", "Idempotency-Key: k1\r\nDrystone-Timeout: 60", ""},
		{"GET", "/v1/stacks?prefix=%C3&after=a&limit=1000&consistency=stale&max_stale=1ns", "", ""},
		{"GET", "/v1/stacks/a/items?offset=9223372036854775808&limit=10000&min_index=3", "", ""},
		{"HEAD", "/v1/status?applied=99", "Host: [::1]:80\r\nOrigin: null", ""},
		{"POST", "/sPush", "Content-Type: application/x-www-form-urlencoded", "a,1,2\r\n"},
		{"POST", "/v1/members", "Sec-Fetch-Site: same-site", `{"id":4,"peer":"http://h:1/"}`},
		{"POST", "http://node.example/v1/leader/transfer", "Content-Encoding: gzip", `{"to":2}`},
	} {
		f.Add(uint8(0), s.method, s.target, s.lines, s.body)
		f.Add(uint8(len(s.body)), s.method, s.target, s.lines, s.body)
	}
	f.Add(uint8(len(weather)-1), "POST", "/v1/stacks/b/push",
		"Content-Type: application/octet-stream\r\nTransfer-Encoding: chunked",
		"3\r\na\xff\x00\r\n0\r\n\r\n")
	f.Fuzz(func(t *testing.T, day uint8, method, target, lines, body string) {
		m := newInMemory(t)
		m.call("POST", "/v1/stacks/a/push", "1", "Idempotency-Key: k1")
		m.call("POST", "/v1/stacks/a/push", "\xff")
		m.call("PUT", "/v1/stacks/b", "")
		weather[int(day)%len(weather)](m.service)
		m.api.Gateway().InvalidateValueLimit() // as after a start
		index, asked := m.service.Index, len(m.service.Admins)

		text := requestText(method, target, lines, body)
		r, a, ok := m.ask(text)
		if !ok {
			return
		}
		defer func() {
			if t.Failed() {
				t.Logf("asked %q\nanswered %d %v %q\nlogged %s", text, a.Status, a.Header, a.Body, &m.log)
			}
		}()
		p := wellSaid(t, r, a)
		if a.Status == http.StatusInternalServerError {
			t.Error("a fault of the server")
		}
		read := r.Method == http.MethodGet || r.Method == http.MethodHead
		refused := p.Outcome == apitest.NotApplied && a.Header.Get("Drystone-Index") == ""
		if m.service.Index != index && (read || refused) {
			t.Error("it changed something")
		}
		if refused && !read && p.Code != string(m.service.Admin.Code) &&
			len(m.service.Admins) != asked {
			t.Error("it was refused, and reached the members")
		}
		logged := m.service.Index != index || a.Header.Get("Idempotency-Replayed") != ""
		if logged && r.Header.Get("Idempotency-Key") != "" &&
			(a.Status < 400 || p.Outcome == apitest.Applied) {
			m.repeated(t, text, a)
		}
		if a.Status == http.StatusOK && a.Header.Get("Idempotency-Replayed") == "" {
			m.pushed(t, r, text)
		}
	})
}

// repeated asks once more, under the same key.
func (m *inMemory) repeated(t *testing.T, text string, first apitest.Reply) {
	t.Helper()
	ops := m.service.Ops()
	_, again, _ := m.ask(text)
	again.Want(t, first.Status, first.Body)
	if again.Header.Get("Idempotency-Replayed") != "true" || m.service.Ops() != ops {
		t.Errorf("a repeat takes effect: %v", again.Header)
	}
}

// pushed reads back what a request pushed as raw bytes.
func (m *inMemory) pushed(t *testing.T, r *http.Request, text string) {
	t.Helper()
	path, isPush := strings.CutSuffix(r.URL.EscapedPath(), "/push")
	if !isPush || strings.Contains(strings.ToLower(r.Header.Get("Content-Type")), "json") {
		return
	}
	again, err := http.ReadRequest(bufio.NewReader(strings.NewReader(text)))
	if err != nil {
		t.Fatal(err)
	}
	var sent bytes.Buffer
	sent.ReadFrom(again.Body)
	top := m.call("GET", path+"/top", "", "Accept: application/octet-stream")
	top.Want(t, http.StatusOK, sent.String())
}
