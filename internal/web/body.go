package web

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/api"
)

// A body in JSON may need six bytes for one of the value's (a control character is \u0001), and
// some for what is around it. More is refused before it is read.
const (
	jsonGrowth = 6
	jsonAround = 64 << 10
)

// bodyKind is how a body is to be understood.
type bodyKind uint8

const (
	rawBody bodyKind = iota
	jsonBody
)

// kindOfBody tells JSON from raw bytes by the Content-Type; it has failed the exchange when it
// returns false. What curl -d sends by default is raw.
func (x *Exchange) kindOfBody() (bodyKind, bool) {
	declared, same := declaredType(x.r.Header["Content-Type"])
	if !same {
		x.Fail(codeMediaType, "The Content-Type is given more than once: "+quoted(declared)+".")
		return rawBody, false
	}
	switch declared { // those that need no parsing
	case "application/json":
		return jsonBody, true
	case "", "application/octet-stream", "application/x-www-form-urlencoded":
		return rawBody, true
	}
	media, params, err := mime.ParseMediaType(declared)
	if err != nil {
		x.Fail(codeMediaType, "The Content-Type "+quoted(declared)+" cannot be parsed.")
		return rawBody, false
	}
	switch {
	case media == "application/json", strings.HasSuffix(media, "+json"):
		switch c := params["charset"]; strings.Trim(word(c), "'") {
		case "", "utf-8", "utf8", "us-ascii":
			return jsonBody, true
		default:
			x.Fail(codeMediaType, "JSON is UTF-8; the Content-Type says "+quoted(c)+".")
			return jsonBody, false
		}
	case strings.HasPrefix(media, "multipart/"):
		p := newProblem(codeMediaType, "The body is a form in parts, as curl -F sends it. The value "+
			"would be the whole form.")
		p.next = "Send the value alone: " + x.curl("--data-binary @FILE")
		x.fail(p)
		return rawBody, false
	}
	return rawBody, true
}

// declaredType is the one type that all headers say, or what they say and false. Some programs add
// theirs to one that is there.
func declaredType(headers []string) (string, bool) {
	if len(headers) == 0 {
		return "", true
	}
	all := strings.Join(headers, ", ")
	first, rest, more := strings.Cut(all, ",")
	for more {
		var next string
		if next, rest, more = strings.Cut(rest, ","); word(next) != word(first) {
			return all, len(headers) == 1
		}
	}
	return first, true
}

// maxValueBytes is the limit of a value as last seen. It may be old: what it would refuse is
// looked at again with a fresh one (allows), and what it lets pass the machine decides.
func (x *Exchange) maxValueBytes() uint64 {
	if n := x.api.maxValue.Load(); n > 0 {
		return n
	}
	return x.freshMaxValueBytes()
}

func (x *Exchange) freshMaxValueBytes() uint64 {
	s, ok := x.status()
	if !ok || s.Settings.MaxValueBytes == 0 {
		return api.DefaultSettings().MaxValueBytes
	}
	x.api.maxValue.Store(s.Settings.MaxValueBytes)
	return s.Settings.MaxValueBytes
}

// noLimit is above any body there is room for. A max_value_bytes may say more, and the sums below
// must not overflow.
const noLimit = 1 << 48

func (k bodyKind) bound(maxValue uint64) uint64 {
	maxValue = min(maxValue, noLimit)
	if k == rawBody {
		return maxValue
	}
	return jsonGrowth*maxValue + jsonAround
}

// allows says whether n bytes are within the limit of a body, and what that is.
func (x *Exchange) allows(k bodyKind, n uint64) (uint64, bool) {
	bound := k.bound(x.maxValueBytes())
	if n > bound {
		bound = k.bound(x.freshMaxValueBytes())
	}
	return bound, n <= bound
}

// readBody reads the whole body, within the deadline and the limit. It has failed the exchange
// when it returns false.
func (x *Exchange) readBody(k bodyKind) ([]byte, bool) {
	e := strings.Join(x.r.Header["Content-Encoding"], ", ")
	if e != "" && !strings.EqualFold(e, "identity") {
		x.Fail(codeMediaType, "The Content-Encoding is "+quoted(e)+"; send the body as it is.")
		return nil, false
	}
	if x.r.Body == nil || x.r.Body == http.NoBody {
		return nil, true
	}
	if n := x.r.ContentLength; n > 0 {
		if bound, ok := x.allows(k, uint64(n)); !ok {
			x.failTooLarge(k, uint64(n), bound)
			return nil, false
		}
	}
	stop, ended := x.boundBody(), x.uploads()
	body, err := x.readUpTo(k)
	ended()
	stop()
	if code, refused := err.(refusedBody); refused {
		x.claim.Release()
		x.r.Header.Del("Expect") // the client has been asked for its body, so the rest can be drained
		x.failRefused(api.Code(code))
		return nil, false
	}
	if err != nil {
		x.failBody(err)
		return nil, false
	}
	if bound, ok := x.allows(k, uint64(len(body))); !ok {
		x.failTooLarge(k, uint64(len(body)), bound)
		return nil, false
	}
	x.bodyEnded, x.bodyClaim = true, claimOfBody(int64(cap(body)))
	x.claim.Set(x.bodyClaim)
	return body, true
}

// bodyPatience is how long a body may go on once the node shuts down. The node will refuse its
// request, and must have said so before it ends the connections.
const bodyPatience = 200 * time.Millisecond

// boundBody makes the request's deadline the connection's, too, until the body has ended: there the
// server takes it back. A writer that has no connection has no deadline, and that is an error to
// ignore.
func (x *Exchange) boundBody() (stop func() bool) {
	c := http.NewResponseController(x.w)
	deadline, _ := x.ctx.Deadline()
	_ = c.SetReadDeadline(deadline)
	return context.AfterFunc(x.api.draining, func() {
		if soon := time.Now().Add(bodyPatience); soon.Before(deadline) {
			_ = c.SetReadDeadline(soon)
		}
	})
}

// firstBodyBytes is what is allocated for a body before any of it has arrived.
const firstBodyBytes = 4 << 10

// readUpTo reads to the end, or until the body is known to be too large. The buffer doubles as the
// bytes arrive, so a length that was only announced costs nothing.
func (x *Exchange) readUpTo(k bodyKind) (body []byte, err error) {
	announced := x.r.ContentLength
	for int64(len(body)) != announced {
		if len(body) == cap(body) {
			whole := announced
			if announced < 0 {
				bound, ok := x.allows(k, uint64(len(body)))
				if !ok {
					return body, nil
				}
				whole = int64(bound) + 1
			}
			size := min(whole, max(firstBodyBytes, 2*int64(len(body))))
			if code := x.claimBody(size, whole); code != "" {
				return nil, refusedBody(code)
			}
			body = append(make([]byte, 0, size), body...)
		}
		n, err := x.r.Body.Read(body[len(body):cap(body)])
		switch body = body[:len(body)+n]; {
		case err == io.EOF && int64(len(body)) >= announced:
			return body, nil
		case err != nil:
			return nil, err
		}
	}
	return body, nil
}

// refusedBody is the code with which a body is refused before its end.
type refusedBody api.Code

func (r refusedBody) Error() string { return string(r) }

// How much of a body that nobody asked for is read all the same, and how long a piece of it may
// take.
const (
	drainedMost  = 64 << 20
	drainedPiece = 256 << 10
	drainedFor   = time.Second
)

// drain reads what of the body nobody has read, before a reply. The server would do so by itself,
// and wait for as long as the client leaves it unfinished. And most clients send all they have
// before they look for an answer: where a connection is closed on bytes that nobody read, they are
// told of a reset instead. What is too much, or does not come in time, ends the connection.
func (x *Exchange) drain() {
	if x.bodyEnded || x.r.Body == nil || x.r.Body == http.NoBody {
		return
	}
	x.bodyEnded = true
	// Who waits to be asked for the body (Expect) is not asked.
	if x.r.Header.Get("Expect") == "" && x.r.ContentLength <= drainedMost && x.drained() {
		return
	}
	x.w.Header()["Connection"] = headerClose
}

// drained says whether it came to the end of the body.
func (x *Exchange) drained() bool {
	timeout, ok := x.askedTimeout()
	if !ok {
		timeout = defaultTimeout
	}
	end := x.arrived.Add(timeout)
	for range drainedMost / drainedPiece {
		if x.api.drains() {
			return false
		}
		by := time.Now().Add(drainedFor)
		if by.After(end) {
			by = end
		}
		_ = http.NewResponseController(x.w).SetReadDeadline(by)
		if _, err := io.CopyN(io.Discard, x.r.Body, drainedPiece); err != nil {
			return err == io.EOF
		}
	}
	return false
}

func (x *Exchange) failTooLarge(k bodyKind, n, bound uint64) {
	if k == rawBody {
		x.Fail(codeValueTooLarge, fmt.Sprintf("The value has %d bytes or more; the setting "+
			"max_value_bytes allows %d.", n, bound))
		return
	}
	x.Fail(codeValueTooLarge, fmt.Sprintf("The body has %d bytes or more; %d is the most that JSON "+
		"needs under the setting max_value_bytes.", n, bound))
}

func (x *Exchange) failBody(err error) {
	x.bodyEnded = true
	x.w.Header()["Connection"] = headerClose
	late := errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
	switch {
	case late && x.api.drains() && x.ctx.Err() == nil:
		x.failRefused(api.CodeDraining)
	case late:
		x.Fail(codeBodyTimeout, "")
	default:
		x.Fail(codeBadRequest, "The body ended before its announced end.")
	}
}

// Body reads a raw body, at most max_value_bytes of it. It has failed the exchange when it
// returns false.
func (x *Exchange) Body() ([]byte, bool) {
	if !x.Begin() {
		return nil, false
	}
	return x.readBody(rawBody)
}
