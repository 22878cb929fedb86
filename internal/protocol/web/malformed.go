package web

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/drystone-store/drystone/internal/gateway"
)

// A request that net/http cannot parse never reaches a handler: net/http responds by itself, with a
// line of text or no body. The API promises a JSON problem document (RFC 9457) for every error, so
// the connection rewrites those responses.

func (c *conn) Write(b []byte) (int, error) { return writeResponse(c.Conn, c.Conn, b) }

// writeResponse sends b. If no handler is running on c, b is an error response of net/http, and is
// rewritten.
func writeResponse(w io.Writer, c *gateway.Conn, b []byte) (int, error) {
	if !c.IsIdle() {
		return w.Write(b)
	}
	if _, err := w.Write(rewriteError(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// rewriteError converts a plain-text error response of net/http to one with a JSON problem document
// (RFC 9457) as its body.
func rewriteError(response []byte) []byte {
	statusLine, rest, _ := bytes.Cut(response, []byte("\r\n"))
	_, text, _ := bytes.Cut(rest, []byte("\r\n\r\n"))
	e := gateway.NewError(gateway.CodeMalformed, "")
	e.Status = 0
	if fields := bytes.Fields(statusLine); len(fields) > 1 {
		e.Status, _ = strconv.Atoi(string(fields[1]))
	}
	switch e.Status {
	case http.StatusRequestHeaderFieldsTooLarge:
		e.Detail = fmt.Sprintf("The request line and the headers exceed %d bytes.", maxHeaderBytes)
	case http.StatusExpectationFailed:
		e.Detail = "The Expect header is not supported; only 100-continue is."
	case http.StatusNotImplemented:
		e.Detail = "The Transfer-Encoding is not supported; only chunked is."
	case http.StatusHTTPVersionNotSupported:
		e.Detail = "The HTTP version is not supported; only HTTP/1.1 and HTTP/1.0 are."
	case http.StatusBadRequest:
		if _, cause, ok := bytes.Cut(text, []byte(": ")); ok {
			e.Detail = fmt.Sprintf("The server cannot parse the request: %s.", cause)
		}
	default:
		return response
	}
	id := gateway.NewLocalID()
	body := append(formatProblem(e, "", id), '\n')
	return fmt.Appendf(nil, "HTTP/1.1 %d %s\r\nConnection: close\r\nContent-Length: %d\r\n"+
		"Content-Type: %s\r\nCache-Control: %s\r\nDrystone-Request-Id: %s\r\n"+
		"X-Content-Type-Options: %s\r\n\r\n%s", e.Status, http.StatusText(e.Status), len(body),
		problemType[0], noStore[0], id, noSniff[0], body)
}
