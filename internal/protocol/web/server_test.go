package web_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A panic of a handler ends its request and nothing else; what it says depends on how far the
// request had come.
func TestPanics(t *testing.T) {
	f := apitest.Start(t)
	f.Handle("POST /early", func(*web.Exchange) { panic("early") })
	f.Handle("POST /late", func(x *web.Exchange) {
		if x.BeginWrite() && x.Do([]byte{0}) {
			panic("late")
		}
	})
	f.Handle("GET /half", func(x *web.Exchange) {
		io.WriteString(x.Writer(), strings.Repeat("half", 10_000))
		panic("half")
	})
	f.Call("POST", "/early", nil).WantProblem(t, 500, "internal", "not_applied")
	f.Call("POST", "/late", nil).WantProblem(t, 409, "outcome_unknown", "unknown")
	f.Call("POST", "/late", nil, "Idempotency-Key", "k").
		WantProblem(t, 504, "outcome_unknown", "unknown")
	resp, err := f.Client.Get("http://" + f.Address + "/half")
	if err == nil {
		_, err = io.ReadAll(resp.Body)
		resp.Body.Close()
	}
	if err == nil {
		t.Error("half a reply looks like a whole one")
	}
	for _, word := range []string{"early", "late", "half", "server_test.go", "request_id=k"} {
		if !strings.Contains(f.Log.String(), word) {
			t.Errorf("the log does not say %q", word)
		}
	}
	f.Call("GET", "/livez", nil).Want(t, 200, "ok\n")
}

// A connection serves one request after another, after refusals that left a body unread, and after
// a handler that went on past the deadline that its body had.
func TestConnectionIsKept(t *testing.T) {
	f := apitest.Start(t)
	f.Handle("POST /long", func(x *web.Exchange) {
		if _, ok := x.ReadBody(gateway.Raw); !ok {
			return
		}
		past := time.NewTimer(time.Until(x.Call.Deadline()) + 60*time.Millisecond)
		defer past.Stop()
		select {
		case <-past.C:
			x.Send(200, web.TextType, []byte("ok\n"))
		case <-x.Request().Context().Done():
			x.Failf(gateway.CodeInternal, "The client seems to have left.")
		}
	})
	conn, err := net.Dial("tcp", f.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	r := bufio.NewReader(conn)
	const push = "/v1/stacks/a/push"
	for i, c := range []struct {
		path, headers string
		status        int
	}{
		{"/long", "Drystone-Timeout: 40ms\r\n", 200}, {push, "", 200},
		{push, "Idempotency-Key: a b\r\n", 400}, {push, "", 200},
		{push, "Drystone-Timeout: x\r\n", 400}, {"/nowhere", "", 404}, {push, "", 200},
	} {
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: localhost\r\n%sContent-Length: 2\r\n\r\nxy",
			c.path, c.headers)
		resp, err := http.ReadResponse(r, nil)
		if err != nil {
			t.Fatalf("request %d: %v", i, err)
		}
		if io.Copy(io.Discard, resp.Body); resp.StatusCode != c.status {
			t.Errorf("request %d: %d", i, resp.StatusCode)
		}
	}
}

// The body has the time that the request has, and no more.
func TestSlowBody(t *testing.T) {
	f := apitest.Start(t)
	began := time.Now()
	for _, head := range []string{
		"Content-Length: 10\r\n\r\nslow", "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n",
	} {
		f.Raw("POST /v1/stacks/a/push HTTP/1.1\r\nHost: localhost\r\nDrystone-Timeout: 50ms\r\n"+head).
			WantProblem(t, 408, "body_timeout", "not_applied")
	}
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("it took %v", took)
	}
	f.Raw("POST /v1/stacks/a/push HTTP/1.1\r\nHost: localhost\r\n"+
		"Transfer-Encoding: chunked\r\n\r\nzz\r\n").
		WantProblem(t, 400, "bad_request", "not_applied")
}

// A body that is still on its way when the node shuts down is not waited for: its request is
// refused, and not cut off without a word.
func TestDrainWithBodiesUnderWay(t *testing.T) {
	f := apitest.Start(t)
	reads := make(chan struct{})
	f.Handle("POST /body", func(x *web.Exchange) {
		reads <- struct{}{}
		if _, ok := x.ReadBody(gateway.Raw); ok {
			x.Send(200, web.TextType, []byte("ok\n"))
		}
	})
	began := time.Now()
	got := make(chan apitest.Reply)
	send := func(head string) {
		go func() { got <- f.Raw("POST /body HTTP/1.1\r\nHost: localhost\r\n" + head) }()
		<-reads
	}
	const late, lateChunks = "Content-Length: 10\r\n\r\nslow",
		"Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n"
	send(late)
	send(lateChunks)
	f.API.Gateway().Drain()
	send(late) // who comes now is told the same
	for range 3 {
		(<-got).WantProblem(t, 503, "draining", "not_applied")
	}
	if took := time.Since(began); took > 5*time.Second {
		t.Errorf("it took %v", took)
	}
}

// Whoever sends a body that nobody asked for is answered all the same, whether the rest of it
// comes or not.
func TestUnreadBody(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	f := apitest.Start(t)
	const slow = "Host: localhost\r\nDrystone-Timeout: 50ms\r\nContent-Length: 10\r\n"
	for request, status := range map[string]int{
		"POST /nowhere HTTP/1.1\r\n" + slow:                                           404,
		"POST /livez HTTP/1.1\r\n" + slow:                                             405,
		"GET /livez HTTP/1.1\r\n" + slow:                                              200,
		"GET /v1/stacks HTTP/1.1\r\n" + slow:                                          200,
		"POST /v1/stacks/a/push HTTP/1.1\r\nIdempotency-Key: a b\r\n" + slow:          400,
		"POST /v1/stacks/a/push HTTP/1.1\r\nOrigin: http://evil.test\r\n" + slow:      403,
		"POST /v1/stacks/a/push HTTP/1.1\r\nContent-Encoding: gzip\r\n" + slow:        415,
		"POST /v1/requests/k/fence HTTP/1.1\r\nIdempotency-Key: k\r\n" + slow:         408,
		"POST /v1/stacks/a/push HTTP/1.1\r\nContent-Type: a/b\r\n" + slow:             408,
		"POST /sPush HTTP/1.1\r\nContent-Type: application/json\r\n" + slow:           408,
		"POST /v1/stacks/a/push?x=1 HTTP/1.1\r\nX: the parameter is wrong\r\n" + slow: 400,
	} {
		if a := f.Raw(request + "\r\nabc"); a.Status != status {
			t.Errorf("%q: %d %s", request, a.Status, a.Body)
		}
		if a := f.Raw(request + "Expect: 100-continue\r\n\r\n"); a.Status != status && status != 408 {
			t.Errorf("%q, which waits: %d %s", request, a.Status, a.Body)
		}
	}
	// Most clients send all they have before they look for an answer.
	const size = 10 << 20
	f.Raw(fmt.Sprintf("POST /v1/stacks/a/push HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n"+
		"\r\n", size)+strings.Repeat("x", size)).
		WantProblem(t, 413, "value_too_large", "not_applied")
	f.Raw(fmt.Sprintf("POST /v1/stacks/a/push HTTP/1.1\r\nHost: localhost\r\n"+
		"Idempotency-Key: a b\r\nContent-Length: %d\r\n\r\n", size)+strings.Repeat("x", size)).
		WantProblem(t, 400, "bad_idempotency_key", "not_applied")
}

// A client that has said all may close its half of the connection, and still waits for the answer.
func TestHalfClosed(t *testing.T) {
	f := apitest.Start(t)
	f.Handle("POST /half", func(x *web.Exchange) {
		if !x.Begin() {
			return
		}
		<-x.Request().Context().Done()
		ctx, cancel := x.Call.Context(x.Request().Context())
		defer cancel()
		x.Send(200, web.TextType, fmt.Appendf(nil, "%v", ctx.Err()))
	})
	conn, err := net.Dial("tcp", f.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "POST /half HTTP/1.1\r\nHost: localhost\r\n\r\n")
	conn.(*net.TCPConn).CloseWrite()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	if body, _ := io.ReadAll(resp.Body); string(body) != "<nil>" {
		t.Errorf("the answer is given up: %s", body)
	}
}

func TestServerLimits(t *testing.T) {
	s := web.NewServer(http.NotFoundHandler(), nil, nil)
	if s.ReadHeaderTimeout != 5*time.Second || s.IdleTimeout == 0 || s.MaxHeaderBytes == 0 ||
		s.ErrorLog == nil {
		t.Errorf("%+v", s)
	}
	f := apitest.Start(t)
	a := f.Raw("GET /livez HTTP/1.1\r\nHost: localhost\r\nX: " + strings.Repeat("x", 80<<10) +
		"\r\n\r\n")
	if a.Status != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("a header of 80 KiB: %d", a.Status)
	}
}

// The deadline that the service sees is the caller's, less what the way back takes.
func TestDeadlineReachesTheService(t *testing.T) {
	f := apitest.Start(t)
	for given, most := range map[string]time.Duration{
		"10s": 9950 * time.Millisecond, "60": 59950 * time.Millisecond, "400ms": 360 * time.Millisecond,
	} {
		for _, ask := range []func(){
			func() { f.Curl("/v1/stacks/a/push", "1", "Drystone-Timeout", given) },
			func() { f.Call("GET", "/v1/stacks/a", nil, "Drystone-Timeout", given) },
		} {
			if ask(); f.Service.Left > most || f.Service.Left < most-time.Second {
				t.Errorf("%s: the service has %v", given, f.Service.Left)
			}
		}
	}
	f.Call("GET", "/v1/stacks/a", nil)
	if left := f.Service.Left; left > 9950*time.Millisecond || left < 8*time.Second {
		t.Errorf("by default the service has %v", left)
	}
}

// Who asks for a large reply and does not take it is let go: all of it is held until then. One that
// is taken is whole, and its connection serves the next.
func TestReplyThatNobodyReads(t *testing.T) {
	slow.Long(t)
	reply := make([]byte, 16<<20)
	sent := make(chan struct{}, 2)
	large := func(x *web.Exchange) {
		x.Send(http.StatusOK, web.TextType, reply)
		sent <- struct{}{}
	}
	f := apitest.Start(t)
	f.Handle("GET /large", large)
	for range 2 {
		if a := f.Call("GET", "/large", nil); len(a.Body) != len(reply) {
			t.Errorf("%d bytes of %d", len(a.Body), len(reply))
		}
		<-sent
	}
	f = apitest.Start(t)
	f.Handle("GET /large", large)
	f.API.SetWriteTimeout(time.Millisecond)
	conn, err := net.Dial("tcp", f.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET /large HTTP/1.1\r\nHost: localhost\r\n\r\n")
	select {
	case <-sent:
	case <-time.After(time.Minute):
		t.Error("its reply is held")
	}
}

// Someone's own routes are served like ours: guarded, with parameters, identity and errors.
func TestOwnRoutes(t *testing.T) {
	f := apitest.Start(t)
	f.Handle("POST /v1/mine/{name}", func(x *web.Exchange) {
		name, ok := x.Name(0)
		if !ok || !x.BeginWrite() {
			return
		}
		body, ok := x.ReadBody(gateway.Raw)
		if !ok {
			return
		}
		if len(body) == 0 {
			x.Fail(gateway.NewError(gateway.CodeEmptyBody, ""))
			return
		}
		x.Header().Set("X-Mine", "yes")
		x.Send(200, web.TextType, []byte(name+"="+string(body)))
	})
	a := f.Curl("/v1/mine/a%2Fb", "c")
	a.Want(t, 200, "a/b=c")
	if a.Header.Get("X-Mine") != "yes" {
		t.Errorf("headers %v", a.Header)
	}
	f.Call("POST", "/v1/mine/a", nil).WantProblem(t, 400, "empty_body", "not_applied")
	f.Call("GET", "/v1/mine/a", nil).WantProblem(t, 405, "method_not_allowed", "not_applied")
	f.Curl("/v1/mine/a", "c", "Origin", "http://evil.example").
		WantProblem(t, 403, "cross_origin", "not_applied")
	f.Curl("/v1/mine/a", "c", "Idempotency-Key", "").
		WantProblem(t, 400, "bad_idempotency_key", "not_applied")
}
