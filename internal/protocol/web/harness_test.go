package web_test

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// front is a served front, called over a real connection.
type front struct {
	t       testing.TB
	service *webtest.Service
	others  *neighbours
	api     *web.API
	held    *contract // checks every exchange against openapi.json
	address string
	conns   *gateway.Connections
	log     *bytes.Buffer
	client  *http.Client

	descriptors atomic.Int64 // the process's limit, as the connection budget sees it
}

// The outcomes, as they appear in replies.
const notApplied, applied, unknown = "not_applied", "applied", "unknown"

// app is the application that the tests run.
var app = &storeapi.Application

func newFront(t *testing.T, hosts ...string) *front {
	t.Helper()
	return newFrontWith(t, gateway.Config{}, hosts...)
}

func newFrontWith(t *testing.T, c gateway.Config, hosts ...string) *front {
	t.Helper()
	f := &front{t: t, service: webtest.New(), log: &bytes.Buffer{}, others: newNeighbours()}
	log := slog.New(slog.NewTextHandler(f.log, nil))
	c.Application, c.Version = *app, "test"
	f.api = webtest.NewAPIWith(f.service, c, web.Config{
		Hosts: hosts, Logger: log, Others: f.others, Process: process,
	})
	f.descriptors.Store(int64(sockets.Descriptors()))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.address = listener.Addr().String()
	f.held = newContract(f.api)
	f.conns = gateway.NewConnections(func() int {
		return int(f.descriptors.Load())
	}, log)
	server := web.NewServer(f.held, f.api.IsHot, log)
	done := make(chan struct{})
	go func() {
		server.Serve(web.Listen(listener, f.conns))
		close(done)
	}()
	transport := &http.Transport{}
	f.client = &http.Client{Transport: transport}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		server.Close()
		<-done
		if broken := f.held.end(); broken != "" {
			t.Errorf("not as openapi.json has it:\n%s", broken)
		}
	})
	return f
}

// handle adds a route, whose call is a write.
func (f *front) handle(route string, h web.Handler) {
	f.held.skip(route)
	f.api.Handle(route, &operation.Description{}, h)
}

// emptyStack returns the JSON that describes an empty stack.
func emptyStack(name string) string {
	if !utf8.ValidString(name) {
		return `{"name":"` + base64.StdEncoding.EncodeToString([]byte(name)) +
			`","size":0,"encoding":"base64"}`
	}
	return `{"name":` + string(webjson.AppendString(nil, name)) + `,"size":0}`
}

// answer is a reply, whole.
type answer struct {
	status int
	header http.Header
	body   string
}

// call sends a request. Headers come in pairs; Host is the request's own field. A body of nil
// sends none.
func (f *front) call(method, path string, body []byte, headers ...string) answer {
	f.t.Helper()
	var r io.Reader
	if body != nil {
		r = bytes.NewReader(body)
	}
	req, err := http.NewRequest(method, "http://"+f.address+path, r)
	if err != nil {
		f.t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			req.Host = headers[i+1]
		} else {
			req.Header.Add(headers[i], headers[i+1])
		}
	}
	resp, err := f.client.Do(req)
	if err != nil {
		f.t.Fatal(err)
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil {
		f.t.Fatal(err)
	}
	return answer{status: resp.StatusCode, header: resp.Header, body: string(got)}
}

// json sends a body typed as JSON.
func (f *front) json(method, path, body string, headers ...string) answer {
	f.t.Helper()
	return f.call(method, path, []byte(body), append(headers, "Content-Type", "application/json")...)
}

// curl sends a body as `curl -d` does.
func (f *front) curl(path, body string, headers ...string) answer {
	f.t.Helper()
	return f.call("POST", path, []byte(body),
		append(headers, "Content-Type", "application/x-www-form-urlencoded")...)
}

// raw sends bytes as they are, and returns the first reply to them.
func (f *front) raw(request string) answer { return f.send(request, false) }

// halfClosed sends bytes, and says that no more come.
func (f *front) halfClosed(request string) answer { return f.send(request, true) }

func (f *front) send(request string, last bool) answer {
	f.t.Helper()
	conn, err := net.Dial("tcp", f.address)
	if err != nil {
		f.t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(20 * time.Second)) // a server that hangs fails the test
	if _, err := io.WriteString(conn, request); err != nil {
		f.t.Fatal(err)
	}
	if last {
		conn.(*net.TCPConn).CloseWrite()
	}
	method, _, _ := strings.Cut(request, " ")
	resp, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
	if err != nil {
		f.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return answer{status: resp.StatusCode, header: resp.Header, body: string(body)}
}

// want checks status and body.
func (a answer) want(t testing.TB, status int, body string) {
	t.Helper()
	if a.status != status || a.body != body {
		t.Errorf("got %d %q, want %d %q", a.status, a.body, status, body)
	}
}

// problemBody is the body of an error, decoded.
type problemBody struct {
	Type, Title, Detail, Code, Outcome, Next string
	Status                                   int
	RequestID                                string `json:"request_id"`
	RetrySafe                                *bool  `json:"retry_safe"`
}

// wantProblem checks an error: its status, code and outcome, and that nothing is missing.
func (a answer) wantProblem(t testing.TB, status int, code, outcome string) problemBody {
	t.Helper()
	var p problemBody
	if err := json.Unmarshal([]byte(a.body), &p); err != nil {
		t.Errorf("got %d %q, which is no problem: %v", a.status, a.body, err)
		return p
	}
	tellsIndex := status != http.StatusUnauthorized && status != http.StatusForbidden &&
		code != string(gateway.CodeMalformed)
	if a.status != status || p.Status != status || p.Code != code || p.Outcome != outcome {
		t.Errorf("got %d %s (%d) %s: %s; want %d %s %s", a.status, p.Code, p.Status, p.Outcome,
			p.Detail, status, code, outcome)
	}
	if a.header.Get("Content-Type") != "application/problem+json" || p.Type != "/errors/"+code ||
		p.Title == "" || p.Detail == "" || p.Next == "" || p.RequestID == "" || p.RetrySafe == nil ||
		a.header.Get("Drystone-Request-Id") != p.RequestID ||
		a.header.Get("Cache-Control") != "no-store" ||
		(a.header.Get("Drystone-Index") != "") != tellsIndex {
		t.Errorf("the problem is not whole: %v %s", a.header, a.body)
	}
	return p
}
