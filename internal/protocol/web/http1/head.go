package http1

import (
	"bytes"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"
)

const (
	// maxFields is the maximum number of header fields in a plain request.
	maxFields = 32
	// maxBodyBytes is the maximum size of the body of a plain request. With a larger body, handling
	// its bytes dominates the cost, so the connection loop would gain nothing.
	maxBodyBytes = 64 << 10
)

const alphanumeric = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

// The bytes that may occur in the parts of a plain request.
var (
	nameBytes  = newByteSet(alphanumeric + "-_")
	hostBytes  = newByteSet(alphanumeric + "-_.:[]")
	pathBytes  = newByteSet(alphanumeric + "-_.~$&+,/:;=@") // net/url never escapes these
	valueBytes = newByteSet(alphanumeric + " !\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~")
)

type byteSet [256]bool

func newByteSet(members string) *byteSet {
	var set byteSet
	for i := range len(members) {
		set[members[i]] = true
	}
	return &set
}

func (set *byteSet) hasAll(s string) bool {
	for i := range len(s) {
		if !set[s[i]] {
			return false
		}
	}
	return true
}

// head holds the parsed URL and header of a connection's current request. Each request reuses it.
type head struct {
	url    url.URL
	header http.Header
	values [maxFields]string // backs the values of header
}

// parse fills in r as net/http would from the head at the start of b, and returns the length of
// that head. It returns 0 if the head is incomplete or not plain. It does not set r.Body.
//
// For a typical request, its only allocation is one copy of the head, and the strings in r are
// substrings of that copy. A path with escapes, or a header name that is not in canonical form, can
// take more.
func (h *head) parse(b []byte, r *http.Request) (length int) {
	end := bytes.Index(b, []byte("\r\n\r\n"))
	if end < 0 {
		return 0
	}
	line, fields := cutLine(string(b[:end+len("\r\n")]))
	if !h.parseRequestLine(line, r) || !h.parseFields(fields, r) || !isSimple(r) {
		return 0
	}
	return end + len("\r\n\r\n")
}

// cutLine splits s after its first line. If that line does not end in CRLF, it returns an empty
// line, which the callers reject.
func cutLine(s string) (line, rest string) {
	i := strings.IndexByte(s, '\n')
	if i < 1 || s[i-1] != '\r' {
		return "", ""
	}
	return s[:i-1], s[i+1:]
}

func (h *head) parseRequestLine(line string, r *http.Request) bool {
	r.Method, line, _ = strings.Cut(line, " ")
	r.RequestURI, r.Proto, _ = strings.Cut(line, " ")
	if r.Proto != "HTTP/1.1" || !strings.HasPrefix(r.RequestURI, "/") {
		return false
	}
	r.ProtoMajor, r.ProtoMinor = 1, 1
	path, query, hasQuery := strings.Cut(r.RequestURI, "?")
	if pathBytes.hasAll(path) && valueBytes.hasAll(query) {
		h.url = url.URL{Path: path, RawQuery: query, ForceQuery: hasQuery && query == ""}
		r.URL = &h.url
		return true
	}
	var err error
	r.URL, err = url.ParseRequestURI(r.RequestURI)
	return err == nil
}

func (h *head) parseFields(fields string, r *http.Request) bool {
	if h.header == nil {
		h.header = http.Header{}
	}
	clear(h.header)
	r.Header, r.Host, r.ContentLength = h.header, "", 0
	for n := 0; fields != ""; {
		var line string
		line, fields = cutLine(fields)
		name, value, found := strings.Cut(line, ":")
		if !found || name == "" || !nameBytes.hasAll(name) || !valueBytes.hasAll(value) ||
			n == maxFields {
			return false
		}
		name, value = textproto.CanonicalMIMEHeaderKey(name), textproto.TrimString(value)
		switch name {
		case "Host":
			if r.Host != "" || value == "" || !hostBytes.hasAll(value) {
				return false
			}
			r.Host = value
			continue
		case "Content-Length":
			length, err := strconv.ParseUint(value, 10, 63)
			if err != nil {
				return false
			}
			r.ContentLength = int64(length)
		case "Transfer-Encoding", "Trailer", "Pragma": // net/http rewrites these, so leave them to it
			return false
		}
		h.values[n] = value
		h.header[name] = h.values[n : n+1 : n+1]
		if n++; len(h.header) != n { // the name is given twice
			return false
		}
	}
	return r.Host != ""
}

// isSimple reports whether the connection loop can read the body of a parsed request, and send its
// response.
func isSimple(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete:
	default:
		return false
	}
	connection := r.Header["Connection"]
	return r.Proto == "HTTP/1.1" && 0 <= r.ContentLength && r.ContentLength <= maxBodyBytes &&
		r.Header["Expect"] == nil &&
		(connection == nil || len(connection) == 1 && strings.EqualFold(connection[0], "keep-alive"))
}
