package apitest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// KeyHeader is the name of the header that carries an idempotency key.
const KeyHeader = "Idempotency-Key"

// Call sends a request, and returns the reply. headers alternates names and values; the name "Host"
// sets the request's Host field. If body is nil, the request has no body.
func (f *Server) Call(method, path string, body []byte, headers ...string) Reply {
	f.T.Helper()
	var r io.Reader
	if body != nil {
		r = bytes.NewReader(body)
	}
	req, err := http.NewRequest(method, "http://"+f.Address+path, r)
	if err != nil {
		f.T.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		if headers[i] == "Host" {
			req.Host = headers[i+1]
		} else {
			req.Header.Add(headers[i], headers[i+1])
		}
	}
	resp, err := f.Client.Do(req)
	if err != nil {
		f.T.Fatal(err)
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil {
		f.T.Fatal(err)
	}
	return Reply{Status: resp.StatusCode, Header: resp.Header, Body: string(got)}
}

// JSON is like Call, with the content type application/json.
func (f *Server) JSON(method, path, body string, headers ...string) Reply {
	f.T.Helper()
	return f.Call(method, path, []byte(body), append(headers, "Content-Type", "application/json")...)
}

// Curl sends a body as `curl -d` does.
func (f *Server) Curl(path, body string, headers ...string) Reply {
	f.T.Helper()
	return f.Call("POST", path, []byte(body),
		append(headers, "Content-Type", "application/x-www-form-urlencoded")...)
}

// Raw sends bytes as they are, and returns the first reply to them.
func (f *Server) Raw(request string) Reply { return f.send(request, false) }

// HalfClosed is like Raw, but closes the sending side of the connection after the request.
func (f *Server) HalfClosed(request string) Reply { return f.send(request, true) }

func (f *Server) send(request string, last bool) Reply {
	f.T.Helper()
	conn, err := net.Dial("tcp", f.Address)
	if err != nil {
		f.T.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(20 * time.Second)) // a server that hangs fails the test
	if _, err := io.WriteString(conn, request); err != nil {
		f.T.Fatal(err)
	}
	if last {
		conn.(*net.TCPConn).CloseWrite()
	}
	method, _, _ := strings.Cut(request, " ")
	resp, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method})
	if err != nil {
		f.T.Fatal(err)
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return Reply{Status: resp.StatusCode, Header: resp.Header, Body: string(body)}
}

// CreateStack creates an empty stack.
func (f *Server) CreateStack(name string) { f.Call(http.MethodPut, "/v1/stacks/"+name, nil) }

// Reserve reserves a value of a stack, and returns the lease's number as a string.
func (f *Server) Reserve(stack string) string {
	f.T.Helper()
	var reply struct{ Lease uint64 }
	a := f.Call("POST", "/v1/stacks/"+stack+"/reserve", nil)
	if err := json.Unmarshal([]byte(a.Body), &reply); err != nil {
		f.T.Fatalf("%d %s: %v", a.Status, a.Body, err)
	}
	return strconv.FormatUint(reply.Lease, 10)
}

// Refusing returns a function for webtest.Service.With that makes the node refuse requests with the
// given code.
func Refusing(code api.Code) func(*webtest.Service) {
	return func(s *webtest.Service) { s.Refuse = code }
}
