package http1

import (
	"bufio"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"
	"time"
)

// response is the http.ResponseWriter of plain requests. It sends a response that fits in its
// buffer with one system call.
type response struct {
	conn   *conn
	out    *bufio.Writer
	header http.Header

	started     bool // the head has been written to out
	left        int  // how many bytes of the announced body have not been written
	closes      bool // the head has announced that the connection closes
	hasDeadline bool // the handler has set a write deadline

	fields   []field // a buffer that sortedFields reuses
	date     []byte  // the cached value of the Date header, for the Unix time dateUnix
	dateUnix int64
}

type field struct {
	name   string
	values []string
}

// reset prepares w for the next request.
func (w *response) reset() {
	if w.out == nil {
		w.out, w.header = bufio.NewWriter(w.conn.socket), http.Header{}
	}
	clear(w.header)
	w.started = false
}

func (w *response) Header() http.Header { return w.header }

// WriteHeader writes the head of the response, with its fields in the same order as net/http.
func (w *response) WriteHeader(status int) {
	if w.started {
		return
	}
	w.started = true
	b := strconv.AppendInt(append(w.out.AvailableBuffer(), "HTTP/1.1 "...), int64(status), 10)
	b = append(append(append(b, ' '), http.StatusText(status)...), "\r\n"...)

	hasBody := status != http.StatusNoContent && status != http.StatusNotModified
	hasLength, asksToClose := false, false
	w.left = 0
	for _, f := range w.sortedFields() {
		for _, value := range f.values {
			switch {
			case f.name == "Content-Length" && !hasBody,
				f.name == "Content-Type" && status == http.StatusNotModified:
				continue
			case f.name == "Content-Length":
				w.left, _ = strconv.Atoi(value)
				hasLength = true
			case f.name == "Connection":
				asksToClose = value == "close"
			}
			b = appendField(b, f.name, value)
		}
	}
	b = append(append(append(b, "Date: "...), w.currentDate()...), "\r\n"...)
	if hasBody && !hasLength {
		b = appendField(b, "Content-Length", "0")
	}
	w.closes = asksToClose || !w.conn.body.hasArrived() || w.conn.server.closing.Load()
	if w.closes && !asksToClose {
		b = appendField(b, "Connection", "close")
	}
	w.out.Write(append(b, "\r\n"...))
}

func (w *response) sortedFields() []field {
	w.fields = w.fields[:0]
	for name, values := range w.header {
		w.fields = append(w.fields, field{name, values})
	}
	slices.SortFunc(w.fields, func(a, b field) int { return strings.Compare(a.name, b.name) })
	return w.fields
}

// appendField appends a header line. Line breaks in the value become spaces, so that the value
// cannot add lines to the head.
func appendField(b []byte, name, value string) []byte {
	b = append(append(b, name...), ": "...)
	start := len(b)
	b = append(b, textproto.TrimString(value)...)
	for i, c := range b[start:] {
		if c == '\r' || c == '\n' {
			b[start+i] = ' '
		}
	}
	return append(b, "\r\n"...)
}

func (w *response) currentDate() []byte {
	if now := time.Now(); now.Unix() != w.dateUnix {
		w.date, w.dateUnix = now.UTC().AppendFormat(w.date[:0], http.TimeFormat), now.Unix()
	}
	return w.date
}

// Write writes a part of the body. It refuses more bytes than Content-Length has announced.
func (w *response) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if len(p) > w.left {
		return 0, http.ErrContentLength
	}
	w.left -= len(p)
	return w.out.Write(p)
}

// finish sends the rest of the response, and reports whether another may follow it.
func (w *response) finish() (reusable bool) {
	err := w.FlushError()
	if w.hasDeadline {
		w.SetWriteDeadline(time.Time{})
	}
	return err == nil && w.left == 0 && !w.closes
}

// The remaining methods are for http.ResponseController.

func (w *response) FlushError() error {
	w.WriteHeader(http.StatusOK)
	return w.out.Flush()
}

func (w *response) SetReadDeadline(t time.Time) error { return w.conn.socket.SetReadDeadline(t) }

func (w *response) SetWriteDeadline(t time.Time) error {
	w.hasDeadline = !t.IsZero()
	return w.conn.socket.SetWriteDeadline(t)
}
