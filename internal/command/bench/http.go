package bench

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// Access says how to reach a cluster.
type Access struct {
	Endpoints []string // host:port
	Token     string
	TLS       *tls.Config   // nil for plain HTTP
	Timeout   time.Duration // of one request
}

// Number is a placeholder in a request's path, which [Request.SetNumber] fills with a number of as
// many digits.
const Number = "########"

// Request is the bytes of an HTTP request, which a connection sends again and again. Its variable
// parts are rewritten in place.
type Request struct {
	bytes  []byte
	number []byte // the part of bytes that replaces Number; nil if the path has none
	serial []byte // the part of bytes that ends the idempotency key; nil without a key
	sent   int
}

// NewRequest returns a request. Unless keyPrefix is empty, the request has another idempotency key
// each time it is sent.
func (a Access) NewRequest(method, path, keyPrefix string, body []byte) *Request {
	const serial = "000000000000"
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: %s\r\n", method, path, a.Endpoints[0])
	if method != "GET" {
		fmt.Fprintf(&b, "Content-Length: %d\r\n", len(body))
	}
	fmt.Fprintf(&b, "Drystone-Timeout: %v\r\n", a.Timeout)
	if a.Token != "" {
		fmt.Fprintf(&b, "Authorization: Bearer %s\r\n", a.Token)
	}
	serialAt := 0
	if keyPrefix != "" {
		b.WriteString("Content-Type: application/octet-stream; action=Idempotency-Key\r\n")
		b.WriteString("Drystone-Requires: Idempotency-Key\r\n")
		fmt.Fprintf(&b, "Idempotency-Key: %s-", keyPrefix)
		serialAt = b.Len()
		b.WriteString(serial + "\r\n")
	}
	b.WriteString("\r\n")
	b.Write(body)
	r := &Request{bytes: b.Bytes()}
	if serialAt > 0 {
		r.serial = r.bytes[serialAt:][:len(serial)]
	}
	if at := strings.Index(path, Number); at >= 0 {
		r.number = r.bytes[len(method)+1+at:][:len(Number)]
	}
	return r
}

// SetNumber writes n into the path, if that has the placeholder [Number].
func (r *Request) SetNumber(n int) { putDigits(r.number, n) }

// putDigits fills digits with n in decimal, with leading zeros.
func putDigits(digits []byte, n int) {
	for i := len(digits) - 1; i >= 0; i-- {
		digits[i] = '0' + byte(n%10)
		n /= 10
	}
}

// Conn is a connection to a node, which carries one request at a time.
type Conn struct {
	net.Conn
	replies *bufio.Reader
}

// Dial connects to one of the endpoints, counted round-robin. The deadline holds for the whole life
// of the connection, which is cheaper than one for each request.
func (a Access) Dial(ctx context.Context, endpoint int, deadline time.Time) (*Conn, error) {
	d := &net.Dialer{Timeout: grace}
	dial := d.DialContext
	if a.TLS != nil {
		dial = (&tls.Dialer{NetDialer: d, Config: a.TLS}).DialContext
	}
	address := a.Endpoints[endpoint%len(a.Endpoints)]
	if a.TLS == nil && a.Token != "" {
		if err := checkPlainPort(ctx, address); err != nil {
			return nil, err
		}
	}
	c, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &Conn{c, bufio.NewReader(c)}, c.SetDeadline(deadline)
}

// checkPlainPort returns an error unless a token may be sent to an address without TLS.
func checkPlainPort(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	livez := &url.URL{Scheme: "http", Host: address, Path: "/livez"}
	if !httpclient.IsPlainAndRemote(livez) {
		return nil
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, livez.String(), nil)
	if err != nil {
		return err
	}
	response, err := httpclient.Direct.Transport.RoundTrip(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if !httpclient.AcceptsPlain(response) {
		return fmt.Errorf("%s responds to plain HTTP with %s, and may require TLS", address,
			response.Status)
	}
	return nil
}

// Do sends a request and reads its reply. code is the reply's error code, or empty if the request
// succeeded. If err is not nil, the connection is unusable, and code says which step failed.
func (c *Conn) Do(r *Request) (code string, err error) {
	r.sent++
	putDigits(r.serial, r.sent)
	if _, err := c.Write(r.bytes); err != nil {
		return "connection_lost", err
	}
	if code, err = c.readReply(); err != nil {
		return "no_reply", err
	}
	return code, nil
}

var errReply = errors.New("the response is not from a drystone node")

func (c *Conn) readReply() (code string, err error) {
	line, err := c.replies.ReadSlice('\n') // HTTP/1.1 200 OK
	if err != nil {
		return "", err
	}
	if len(line) < len("HTTP/1.1 200") {
		return "", errReply
	}
	status, err := strconv.Atoi(string(line[9:12]))
	if err != nil {
		return "", errReply
	}
	length := -1
	for {
		if line, err = c.replies.ReadSlice('\n'); err != nil {
			return "", err
		}
		name, value, found := bytes.Cut(line, []byte(":"))
		if !found {
			break // the empty line
		}
		if len(name) == len("Content-Length") && bytes.EqualFold(name, []byte("Content-Length")) {
			if length, err = strconv.Atoi(string(bytes.TrimSpace(value))); err != nil {
				return "", errReply
			}
		}
	}
	if length < 0 {
		return "", errReply
	}
	if status < 300 {
		_, err = c.replies.Discard(length)
		return "", err
	}
	body, err := io.ReadAll(io.LimitReader(c.replies, int64(length)))
	if err != nil {
		return "", err
	}
	var problem struct{ Code string }
	if json.Unmarshal(body, &problem) != nil || problem.Code == "" {
		return "status_" + strconv.Itoa(status), nil
	}
	return problem.Code, nil
}
