package web_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/apitest"
)

const toLocal = " HTTP/1.1\r\nHost: localhost\r\n"

// malformedScenes never come to a handler.
var malformedScenes = []scene{
	{"malformed_request", fine, malformed("no request at all\r\n\r\n")},
	{"malformed_path", fine, malformed("GET /v1/stacks/100%" + toLocal + "\r\n")},
	{"malformed_header", fine, malformed("GET /livez" + toLocal + "Bad Header: x\r\n\r\n")},
	{"malformed_no_host", fine, malformed("GET /livez HTTP/1.1\r\n\r\n")},
	{"malformed_length", fine, malformed("POST /sPop" + toLocal + "Content-Length: x\r\n\r\n")},
	{"malformed_version", fine, malformed("GET /livez HTTP/3.0\r\nHost: localhost\r\n\r\n")},
	{"malformed_expect", fine, malformed("POST /sPop" + toLocal + "Expect: tea\r\n" +
		"Content-Length: 1\r\n\r\n1")},
	{"malformed_transfer", fine, malformed("POST /sPop" + toLocal +
		"Transfer-Encoding: gzip\r\n\r\n")},
	{"header_too_large", fine, malformed("GET /livez" + toLocal + "X: " +
		strings.Repeat("x", 80<<10) + "\r\n\r\n")},
}

func malformed(request string) func(*apitest.Server) apitest.Reply {
	return func(f *apitest.Server) apitest.Reply {
		a := f.Raw(request)
		f.Contract.Mu.Lock()
		defer f.Contract.Mu.Unlock()
		f.Contract.Transcript = append(f.Contract.Transcript, fmt.Appendf(nil, "%.100s\n--> %s",
			strings.ReplaceAll(request, "\r\n", "\n"), a.Golden()))
		return a
	}
}

func TestMalformed(t *testing.T) {
	for _, s := range malformedScenes {
		f := apitest.Start(t)
		a := s.ask(f)
		a.WantProblem(t, max(a.Status, 400), "malformed_request", "not_applied")
	}
}

// What comes after whole requests on one connection is told from them, and a value that reads like
// a refusal is a value.
func TestMalformedBetweenRequests(t *testing.T) {
	f := apitest.Start(t)
	value := strings.Repeat("HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n", 1000)
	conn, err := net.Dial("tcp", f.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	go fmt.Fprintf(conn, "POST /v1/stacks/a/push"+toLocal+"Content-Length: %d\r\n\r\n%s"+
		"POST /v1/stacks/a/pop"+toLocal+"Accept: application/octet-stream\r\n\r\n"+
		"nothing at all\r\n\r\n", len(value), value)
	r := bufio.NewReader(conn)
	for i, want := range []struct {
		status int
		body   string
	}{{200, "{\"size\":1,\"index\":2}\n"}, {200, value}, {400, ""}} {
		resp, err := http.ReadResponse(r, nil)
		if err != nil {
			t.Fatalf("reply %d: %v", i, err)
		}
		body, err := io.ReadAll(resp.Body)
		a := apitest.Reply{Status: resp.StatusCode, Header: resp.Header, Body: string(body)}
		switch {
		case err != nil || a.Status != want.status:
			t.Errorf("reply %d: %v %d %.200q", i, err, a.Status, a.Body)
		case want.status == 400:
			a.WantProblem(t, 400, "malformed_request", "not_applied")
		case a.Body != want.body:
			t.Errorf("reply %d: %.200q", i, a.Body)
		}
	}
}
