package http1

import (
	"bufio"
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const headerTimeout, idleTimeout = 5 * time.Second, 2 * time.Minute

func newServer(t testing.TB, h http.HandlerFunc) *Server {
	return &Server{
		Handler:           h,
		Accepts:           func(r *http.Request) bool { return r.URL.Path != "/declined" },
		ConnContext:       func(ctx context.Context, _ net.Conn) context.Context { return ctx },
		OnIdle:            func(net.Conn) {},
		ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout,
		ErrorLog: log.New(t.Output(), "", 0),
	}
}

// client is a connection to a server in virtual time.
type client struct {
	net.Conn
	in *bufio.Reader
}

// start serves h until the test ends, and returns a function that connects to it.
func start(t *testing.T, h http.HandlerFunc) (*Server, func() client) {
	s, l := newServer(t, h), newHandoverListener(nil)
	go s.Serve(l)
	t.Cleanup(func() { s.Close() })
	return s, func() client {
		near, far := net.Pipe()
		l.conns <- far
		return client{near, bufio.NewReader(near)}
	}
}

func (c client) send(text string) {
	io.WriteString(c, text)
	synctest.Wait()
}

// receive returns the next response, or nil if the connection ends first.
func (c client) receive() *http.Response {
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return nil
	}
	io.Copy(io.Discard, response.Body)
	return response
}

// reportPath sets a header that tells which of the two servers runs it.
func reportPath(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Path", "net/http")
	if _, ok := w.(*response); ok {
		w.Header().Set("Path", "loop")
	}
}

func TestHandoverAndBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, dial := start(t, reportPath)
		c := dial()
		for i, step := range [][2]string{
			{get, "loop"}, {withField("Transfer-Encoding: chunked"), "net/http"}, {post, "loop"},
			{get, "loop"}, {withTarget("/declined"), "net/http"}, {withTarget("/declined"), "net/http"},
			{get, "loop"}, {post, "loop"},
		} {
			c.send(step[0])
			if got := c.receive().Header.Get("Path"); got != step[1] {
				t.Errorf("request %d is served by %s, want %s", i, got, step[1])
			}
		}
	})
}

func TestTimeouts(t *testing.T) {
	const delay = 3 * time.Second
	for name, c := range map[string]struct {
		first, late string // late is sent after delay
		want        time.Duration
	}{
		"silent":                {"", "", headerTimeout},
		"half of a first head":  {"", "GET /a HTTP/1.1\r\n", headerTimeout},
		"idle":                  {get, "", idleTimeout},
		"idle after a handover": {withTarget("/declined"), "", idleTimeout},
		"half of a later head":  {get, "GET /a HTTP/1.1\r\n", delay + headerTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, dial := start(t, reportPath)
			conn, began := dial(), time.Now()
			if c.first != "" {
				conn.send(c.first)
				conn.receive()
			}
			if time.Sleep(delay); c.late != "" {
				conn.send(c.late)
			}
			if conn.receive() != nil || time.Since(began) != c.want {
				t.Errorf("%s: closed after %v, want %v", name, time.Since(began), c.want)
			}
		})
	}
}

// TestContextEndsWithConnection also checks that neither a timeout nor a pipelined request ends it,
// and that the handler may ask for Done before it has read the body.
func TestContextEndsWithConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 3)
		_, dial := start(t, func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithTimeout(r.Context(), time.Hour)
			defer cancel()
			io.Copy(io.Discard, r.Body)
			<-ctx.Done()
			ended <- ctx.Err()
		})
		c := dial()
		c.send(post[:len(post)-1])
		c.send("b")
		c.send(get)
		for range 2 {
			if c.receive() == nil || <-ended != context.DeadlineExceeded {
				t.Fatal("a request was cancelled while its client was connected")
			}
		}
		c.send(post)
		if c.Close(); <-ended != context.Canceled {
			t.Error("a request was not cancelled when its client disconnected")
		}
	})
}

func TestUnreadBodyIsNotARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, dial := start(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Method", r.Method)
		})
		head := "PUT /a HTTP/1.1\r\nHost: h\r\nContent-Length: 28\r\n\r\n"
		c := dial()
		c.send(head + get + post)
		if c.receive().Close || c.receive().Header.Get("Method") != "POST" {
			t.Error("a body that has arrived is not skipped")
		}
		c.send(head)
		if !c.receive().Close {
			t.Error("the connection is kept although a body is missing")
		}
		if c.send(get); c.receive() != nil {
			t.Error("a late body is served")
		}
	})
}

func TestShutdownWaitsForResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		s, dial := start(t, func(http.ResponseWriter, *http.Request) { <-release })
		idle, plain, unusual := dial(), dial(), dial()
		plain.send(get)
		unusual.send(withTarget("/declined"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Shutdown(ctx); err != context.DeadlineExceeded || idle.receive() != nil {
			t.Errorf("Shutdown with requests in flight: %v", err)
		}
		close(release)
		if !plain.receive().Close || !unusual.receive().Close {
			t.Error("a response does not announce that its connection closes")
		}
		if err := s.Shutdown(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestPanicClosesOnlyItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged strings.Builder
		s, dial := start(t, func(http.ResponseWriter, *http.Request) { panic("a bug") })
		s.ErrorLog.SetOutput(&logged)
		c := dial()
		if c.send(get); c.receive() != nil || !strings.Contains(logged.String(), "a bug") {
			t.Errorf("logged %q", &logged)
		}
	})
}
