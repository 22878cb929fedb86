package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Nearly every call is a small request on an open connection, to which a node responds with 200 and
// a Content-Length. Building the Request and Response of net/http for it takes more CPU time than
// the system calls. So this file formats and parses those bytes, and leaves all else to net/http.

// maxPlainBytes is the longest body that is allocated before it has arrived.
const maxPlainBytes = 1 << 20

// preparePlain returns an idle connection and the bytes of a request, or nil if the call needs
// net/http.
func (c *Client) preparePlain(k *call, endpoint string, share time.Duration) (*conn, []byte) {
	h := c.httpFor(k.via)
	t, own := h.Transport.(*transport)
	if !own || h.Jar != nil || h.Timeout != 0 || k.caller == nil || k.streams || k.isLarge() {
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
	if len(k.body) > 0 || k.method != http.MethodGet && k.method != http.MethodDelete {
		line("Content-Length: ", strconv.Itoa(len(k.body)))
	}
	c.setHeader(k, share, func(name, value string) { line(name, ": ", value) })
	if line(); !valid || len(b) > largeBodyBytes {
		t.putIdle(conn)
		return nil, nil
	}
	return conn, append(b, k.body...)
}

func isPrintable(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// sendPlain sends a request from preparePlain, and returns the body of its response. The response
// is read even if sending fails, because it may give the reason.
func (c *conn) sendPlain(caller context.Context, request []byte, deadline time.Time) *responseBody {
	b := c.hold(caller, deadline)
	_, fault := c.stream.Write(request)
	b.reusable = fault == nil
	return b
}

// peekPlain waits for the first bytes of a response, and parses them without consuming any.
func (b *responseBody) peekPlain() (_ plainHead, ok bool, fault error) {
	in := b.conn.in
	_, fault = in.Peek(1)
	buffered, _ := in.Peek(in.Buffered())
	h, ok := parsePlainHead(buffered)
	return h, ok, fault
}

// takeBuffered waits for the first bytes of a response. If they are a whole plain response, it
// returns that and releases the connection. Otherwise it consumes nothing.
func (b *responseBody) takeBuffered() (_ plainHead, ok bool) {
	in := b.conn.in
	h, ok, _ := b.peekPlain() // receivePlain gets a lasting error again
	if !ok || in.Buffered() < h.length+h.bodyLength {
		return h, false
	}
	in.Discard(h.length)
	h.body = make([]byte, h.bodyLength)
	in.Read(h.body)
	b.release(true)
	return h, true
}

// receivePlain returns the reply to a request of sendPlain. broken reports that the connection
// broke before the first byte of a response. a may be nil.
func (b *responseBody) receivePlain(endpoint string, a *activity) (_ reply, _ *Error, broken bool) {
	c := b.conn
	h, ok, fault := b.peekPlain()
	if ok {
		a.beginResponse()
		c.in.Discard(h.length)
		h.body = make([]byte, h.bodyLength)
		if _, fault = io.ReadFull(a.track(c.in), h.body); fault == nil {
			b.release(true)
			r, err := h.complete(endpoint, http.StatusOK)
			return r, err, false
		}
	} else if fault == nil {
		response, fault := b.receive(nil)
		if fault != nil {
			return reply{}, unreached(endpoint, true, fault), false
		}
		r, err := readReply(endpoint, response, a)
		return r, err, false
	}
	b.release(false)
	broken = c.received == 0 && b.ctx.Err() == nil && !errors.Is(fault, os.ErrDeadlineExceeded)
	return reply{}, unreached(endpoint, true, cmp.Or(b.ctx.Err(), fault)), broken
}

// plainHead is the status line and header of a response.
type plainHead struct {
	reply
	length, bodyLength int
}

// parsePlainHead parses the start of a response. It reports false unless that has the whole head of
// a success, with no other fields than a node sends.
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
