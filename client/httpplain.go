package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Nearly every call is a small request on an open connection, to which a node responds with 200 and
// a Content-Length. Such requests and responses are called plain here. Building the Request and
// Response of net/http for them takes more CPU time than the system calls. So this file formats and
// parses their bytes, and leaves all else to net/http.

// maxPlainBytes is the longest body of a plain response. Its buffer is allocated before it arrives.
const maxPlainBytes = 1 << 20

// preparePlain returns an idle connection and the bytes of a request, or nil if the call needs
// net/http.
func (c *Client) preparePlain(a *attempt) (*conn, []byte) {
	k, endpoint := a.call, a.url
	h := c.httpFor(a.endpoint)
	t, own := h.Transport.(*transport)
	if !own || h.Jar != nil || h.Timeout != 0 || k.streams || k.isLarge() {
		return nil, nil
	}
	server := originOf(endpoint)
	prefix := endpoint[len(server.scheme)+len("://")+len(server.host):]
	conn := t.takeIdle(server)
	if conn == nil {
		return nil, nil
	}
	b, valid := conn.out.AvailableBuffer(), true
	line := func(parts ...string) {
		for _, part := range parts {
			b, valid = append(b, part...), valid && isPrintable(part)
		}
		b = append(b, "\r\n"...)
	}
	line(k.method, " ", prefix, k.target(), " HTTP/1.1")
	valid = valid && bytes.Count(b, []byte(" ")) == 2
	line("Host: ", server.host)
	line("User-Agent: Go-http-client/1.1")
	if len(a.body) > 0 || k.method != http.MethodGet && k.method != http.MethodDelete {
		line("Content-Length: ", strconv.Itoa(len(a.body)))
	}
	c.setHeader(a, func(name, value string) { line(name, ": ", value) })
	if line(); !valid || len(b) > largeBodyBytes {
		t.putIdle(conn)
		return nil, nil
	}
	return conn, append(b, a.body...)
}

func isPrintable(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// sendPlain sends the request of an attempt, or reports false if it needs net/http. The response is
// read even if sending fails, because it may give the reason.
func (c *Client) sendPlain(ctx context.Context, a *attempt, deadline time.Time) bool {
	conn, request := c.preparePlain(a)
	if conn == nil {
		return false
	}
	a.connections.Add(1)
	a.sent = conn.hold(ctx, deadline)
	_, fault := conn.stream.Write(request)
	a.sent.reusable = fault == nil
	return true
}

// buffered returns the bytes that have arrived, without consuming them.
func (b *responseBody) buffered() []byte {
	arrived, _ := b.conn.in.Peek(b.conn.in.Buffered())
	return arrived
}

// readPlain reads a plain response into a.reply, and consumes nothing of any other response. After
// a timeout, readPlain can be called again, and continues where it stopped.
func (a *attempt) readPlain() (isPlain bool, fault error) {
	in := a.sent.conn.in
	if !a.responding.Load() {
		_, fault = in.Peek(1)
		h, ok := parsePlainHead(a.sent.buffered())
		if !ok {
			return false, fault
		}
		in.Discard(h.length)
		a.reply = h.reply
		a.reply.body = make([]byte, h.bodyLength)
		a.beginResponse(int64(h.bodyLength))
	}
	for a.unread.Load() > 0 {
		if fault != nil {
			return true, fault
		}
		var n int
		n, fault = in.Read(a.reply.body[a.length-a.unread.Load():])
		a.moved(n)
	}
	return true, nil
}

// receivePlain returns the reply to a request of sendPlain. broken reports that the connection
// broke before the first byte of a response.
func (a *attempt) receivePlain() (r reply, err *Error, broken bool) {
	b := a.sent
	isPlain, fault := a.readPlain()
	if fault != nil {
		broken = b.conn.received == 0 && b.ctx.Err() == nil && !errors.Is(fault, os.ErrDeadlineExceeded)
		b.release(false)
		return reply{}, unreached(a.url, true, cmp.Or(b.ctx.Err(), fault)), broken
	}
	if isPlain {
		b.release(true)
		r, err = a.reply.complete(a.url, http.StatusOK)
		return r, err, false
	}
	response, fault := b.receive(nil)
	if fault != nil {
		return reply{}, unreached(a.url, true, fault), false
	}
	r, err = readReply(a.url, response, &a.activity)
	return r, err, false
}

// isWholeResponse reports whether a final response has arrived completely, so that net/http can
// read it without blocking.
func isWholeResponse(arrived []byte) bool {
	head, body, hasHead := bytes.Cut(arrived, []byte("\r\n\r\n"))
	_, field, _ := bytes.Cut(head, []byte("\r\nContent-Length: "))
	digits, _, _ := bytes.Cut(field, []byte("\r\n"))
	length, err := strconv.Atoi(string(digits))
	return hasHead && err == nil && length == len(body) && !bytes.HasPrefix(head, []byte("HTTP/1.1 1"))
}

// plainHead is the status line and header of a response.
type plainHead struct {
	reply
	length, bodyLength int
}

// parsePlainHead parses the start of a response. It reports false unless start contains the
// complete header of a 200 response, with only the fields that a node sends.
func parsePlainHead(start []byte) (h plainHead, ok bool) {
	const status = "HTTP/1.1 200 OK\r\n"
	h.length, h.bodyLength = bytes.Index(start, []byte("\r\n\r\n"))+4, -1
	if h.length < len(status)+2 || string(start[:len(status)]) != status {
		return h, false
	}
	names := make([]string, 0, 16)
	for line := range strings.Lines(string(start[len(status) : h.length-2])) {
		name, value, found := strings.Cut(strings.TrimSuffix(line, "\r\n"), ":")
		if name == "ETag" {
			name = "Etag" // as in an http.Header
		}
		value = strings.Trim(value, " ")
		if !found || value == "" || !isPrintable(value) || slices.Contains(names, name) {
			return h, false
		}
		names = append(names, name)
		switch name {
		case "Content-Length":
			n, err := strconv.ParseUint(value, 10, 31)
			if err != nil || n > maxPlainBytes {
				return h, false
			}
			h.bodyLength = int(n)
		case "Cache-Control", "Date", "Vary", "X-Content-Type-Options":
		default:
			if !h.setField(name, value) {
				return h, false
			}
		}
	}
	return h, slices.Contains(names, "Drystone-Index") && h.bodyLength >= 0
}
