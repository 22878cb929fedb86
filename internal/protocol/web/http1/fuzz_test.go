package http1

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	get  = "GET /a HTTP/1.1\r\nHost: h\r\n\r\n"
	post = "POST /a HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nab"
)

// withField returns a POST with a header line, followed by bytes that look like a chunked body.
func withField(line string) string {
	return "POST /a HTTP/1.1\r\nHost: h\r\n" + line + "\r\n\r\n2\r\nab\r\n0\r\n\r\n"
}

func withTarget(target string) string { return "GET " + target + " HTTP/1.1\r\nHost: h\r\n\r\n" }

// plainRequests must not reach net/http. The first four are from curl, package client, `drystone
// bench` and Python's requests.
var plainRequests = []string{
	"POST /v1/stacks/a/push HTTP/1.1\r\nHost: 127.0.0.1:12380\r\nUser-Agent: curl/8.14.1\r\n" +
		"Accept: */*\r\nContent-Length: 2\r\nContent-Type: application/x-www-form-urlencoded\r\n\r\n10",
	"PUT /v1/kv/a%2Fb?ttl=1m0s HTTP/1.1\r\nHost: [::1]:80\r\nUser-Agent: Go-http-client/1.1\r\n" +
		"Content-Length: 1\r\nAuthorization: Bearer a-b_c\r\nDrystone-Timeout: 4900ms\r\n" +
		"Idempotency-Key: \"slot:A:1\"\r\nIf-Match: \"r1\"\r\nAccept-Encoding: gzip\r\n\r\nv",
	"POST /v1/stacks/a/pop HTTP/1.1\r\nHost: node-1.test:80\r\nContent-Length: 0\r\n" +
		"Drystone-Timeout: 10s\r\n\r\n",
	"GET /v1/kv/a HTTP/1.1\r\nHost: h\r\nAccept-Encoding: gzip, deflate\r\n" +
		"Connection: keep-alive\r\n\r\n",
	get, post, withField("content-length:  012 "), withField("x_y-z:\r\nContent-Length: 12"),
	withTarget("/a?"), withTarget("/a??"), withTarget("//a/../b?c#d"), withTarget("/a|b#c"),
	withTarget("/204"), withTarget("/304"), withTarget("/close"), withTarget("/empty"),
	withTarget("/large"), withTarget("/a%0d%0aB:%20c"),
}

var unusualRequests = []string{
	withField("Transfer-Encoding: chunked"), withField("transfer-encoding: gzip"),
	withField("Transfer-Encoding: chunked\r\nContent-Length: 3"),
	withField("Transfer-Encoding : chunked"), withField("A: b\nTransfer-Encoding: chunked"),
	withField("Content-Length: 12\r\nContent-Length: 12"),
	withField("Content-Length: 12\r\ncontent-length: 3"), withField("Content-Length: +12"),
	withField("Content-Length: 1_2"), withField("Content-Length:"), withField("Content-Length: 1, 1"),
	withField("Content-Length: 99999999999999999999"), withField("Content-Length:\t12"),
	withField("Content-Length: 12\r\nExpect: 100-continue"), withField("Expect: more"),
	withField("Connection: close"), withField("Connection: keep-alive, close"),
	withField("Pragma: no-cache"), withField("Trailer: A"), withField("Host: i"),
	withField("A: b\r\n c"), withField("A: b\rC: d"), withField("A: \x00"), withField("A: é"),
	withField(": b"), withField("A"), withField("\n"),
	withTarget("*"), withTarget("http://i/a"), withTarget("/%zz"), withTarget("/a b"),
	withTarget("/a?\x7f"), "GET /a HTTP/1.0\r\nHost: h\r\n\r\n", "GET /a HTTP/1.1\r\n\r\n",
	"GET /a HTTP/1.1\r\nHost: a b\r\n\r\n", "GET /a HTTP/1.1\nHost: h\n\n", "\r\n" + get,
	"HEAD /a HTTP/1.1\r\nHost: h\r\n\r\n", "get /a HTTP/1.1\r\nHost: h\r\n\r\n",
	"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", get[:len(get)-1], "nonsense\r\n",
}

func TestParsePlainAndUnusual(t *testing.T) {
	for want, requests := range map[bool][]string{true: plainRequests, false: unusualRequests} {
		for _, text := range requests {
			if got := new(head).parse([]byte(text), new(http.Request)) > 0; got != want {
				t.Errorf("%q: plain is %v", text, got)
			}
		}
	}
}

// FuzzParse checks that net/http reads a plain head to the same byte, and into the same request.
func FuzzParse(f *testing.F) {
	for _, text := range append(plainRequests, unusualRequests...) {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var h head
		var got http.Request
		h.parse([]byte(plainRequests[1]), &got) // nothing of an earlier request may remain
		length := h.parse(b, &got)
		if length == 0 {
			return
		}
		rest := bytes.NewReader(b)
		in := bufio.NewReader(rest)
		want, err := http.ReadRequest(in)
		if err != nil {
			t.Fatalf("net/http refuses %q: %v", b, err)
		}
		if end := len(b) - rest.Len() - in.Buffered(); end != length {
			t.Errorf("the head of %q has %d bytes, want %d", b, length, end)
		}
		if want.Body = nil; !reflect.DeepEqual(&got, want) {
			t.Errorf("%q:\n got %+v\nwant %+v", b, &got, want)
		}
	})
}

// FuzzConnection sends the same bytes to a Server and to net/http, in reads of a given size. Both
// must pass the same requests to the handler, and send the same bytes.
func FuzzConnection(f *testing.F) {
	for _, text := range append(plainRequests, unusualRequests...) {
		f.Add([]byte(text), uint16(0))
		f.Add([]byte(post+text+post+get+text+get+post), uint16(0))
		f.Add([]byte(post+text+post+get+text+get+post), uint16(len(post)-1))
	}
	f.Add([]byte(post+"\r\n"+post+"\r\n\r\n\r\n"+get), uint16(0))
	f.Add([]byte(get+withTarget("/declined")+post[:len(post)-1]), uint16(0))
	f.Add([]byte(strings.Repeat(post, 300)), uint16(0))
	f.Fuzz(func(t *testing.T, b []byte, readBytes uint16) {
		if len(b) > 32<<10 {
			return // how far the header limit is exceeded depends on what was buffered
		}
		ours := newServer(t, echo)
		theirs := &http.Server{Handler: ours.Handler, DisableGeneralOptionsHandler: true}
		if got, want := replay(ours, b, readBytes), replay(theirs, b, readBytes); got != want {
			t.Errorf("%q:\n got %q\nwant %q", b, got, want)
		}
	})
}

// echo responds with all that it knows about the request.
func echo(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	text := fmt.Sprintf("%s %q %#v %s %q %q %d %v %v %q %v %v", r.Method, r.RequestURI, *r.URL,
		r.Proto, r.Host, r.Header, r.ContentLength, r.TransferEncoding, r.Close, body,
		r.Body == http.NoBody, err)
	h := w.Header()
	if err != nil || r.URL.Path == "/close" {
		h.Set("Connection", "close")
	}
	switch r.URL.Path {
	case "/empty":
		return
	case "/large":
		text += strings.Repeat("x", 10_000)
	}
	h["Content-Type"], h["Path"] = []string{"text/plain"}, []string{r.URL.Path, "second"}
	h.Set("Content-Length", strconv.Itoa(len(text)))
	if path := r.URL.Path; path == "/204" || path == "/304" {
		status, _ := strconv.Atoi(path[1:])
		w.WriteHeader(status)
	}
	io.WriteString(w, text)
}

var date = regexp.MustCompile(`\r\nDate: \w+, \d\d \w+ \d{4} [\d:]{8} GMT\r\n`)

// replay returns what a server sends to a client that sends b and then half-closes.
func replay(s interface {
	Serve(net.Listener) error
	Close() error
}, b []byte, readBytes uint16) string {
	c := &script{in: bytes.NewReader(b), readBytes: int(readBytes), closed: make(chan struct{})}
	l := newHandoverListener(nil)
	go s.Serve(l)
	defer s.Close()
	l.conns <- c
	<-c.closed
	return date.ReplaceAllString(c.out.String(), "\r\nDate\r\n")
}

// script is a connection with fixed input, whose reads never block.
type script struct {
	in        io.Reader
	readBytes int // the most that one Read returns; 0 for no limit
	out       bytes.Buffer
	once      sync.Once
	closed    chan struct{}
}

func (s *script) Read(p []byte) (int, error) {
	if s.readBytes > 0 {
		p = p[:min(len(p), s.readBytes)]
	}
	return s.in.Read(p)
}

func (s *script) Write(p []byte) (int, error) { return s.out.Write(p) }

func (s *script) Close() error {
	s.once.Do(func() { close(s.closed) })
	return nil
}

func (s *script) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (s *script) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (s *script) SetDeadline(time.Time) error      { return nil }
func (s *script) SetReadDeadline(time.Time) error  { return nil }
func (s *script) SetWriteDeadline(time.Time) error { return nil }
