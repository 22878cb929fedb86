package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"time"
)

// longestAsked is the longest time that a node accepts as a timeout.
const longestAsked = 60 * time.Second

// bytesType is the media type of a value as it is.
const bytesType = "application/octet-stream"

// maxProblemBytes bounds the body of an error.
const maxProblemBytes = 1 << 20

// exchange sends the request of an attempt, unless sendQuickly has, and takes its reply.
func (c *Client) exchange(ctx context.Context, a *attempt) (reply, *Error) {
	k := a.call
	if !a.sends && c.exposesToken(a.url) { // an attempt that sends goes to an identified node
		ctx, cancel := context.WithDeadline(ctx, a.deadline())
		defer cancel()
		if err := c.checkPlainPort(ctx, a.url, a.endpoint); err != nil {
			return reply{}, err
		}
	}
	switch {
	case c.isLocal(k):
		return c.exchangeLocal(ctx, k, a.url, time.Until(a.deadline()))
	case a.sent != nil:
		a.sent.rebind(ctx, a.deadline())
	case ctx.Err() != nil || a.timeout <= 0:
		return reply{}, unreached(a.url, false, cmp.Or(ctx.Err(), context.DeadlineExceeded))
	case a.dropsHeaders():
		return reply{}, headersDropped(a.url)
	case !c.sendPlain(ctx, a, a.deadline()):
		return c.exchangeHTTP(ctx, a)
	}
	r, err, broken := a.receivePlain()
	if broken && (k.method == http.MethodGet || k.key != "") { // as in transport.RoundTrip
		return c.exchangeHTTP(ctx, a)
	}
	if err != nil && hasEnded(ctx) {
		<-ctx.Done() // the socket may have noticed the end of the call first
	}
	return r, err
}

// sendQuickly is the start of an attempt on the caller's goroutine, which is all that nearly every
// call needs. It reports whether a has its result. Otherwise exchange must do the rest.
func (c *Client) sendQuickly(ctx context.Context, a *attempt) bool {
	if a.timeout <= 0 || a.dropsHeaders() ||
		!c.sendPlain(ctx, a, earliest(a.deadline(), a.probeAt())) {
		return false
	}
	if conn := a.sent.conn; a.wait > 0 {
		if _, fault := conn.in.Peek(1); fault == nil { // the response has ended the wait
			conn.socket.SetDeadline(earliest(a.deadline(), time.Now().Add(a.silence/2)))
		}
	}
	isPlain, fault := a.readPlain() // receivePlain gets a lasting error again
	if fault != nil || !isPlain && !isWholeResponse(a.sent.buffered()) {
		return false
	}
	a.reply, a.err, _ = a.receivePlain()
	return true
}

// exchangeHTTP is exchange through net/http.
func (c *Client) exchangeHTTP(ctx context.Context, a *attempt) (r reply, err *Error) {
	k, endpoint := a.call, a.url
	body := &upload{attempt: a}
	body.isTraced.Store(tracesConnections(c.httpFor(a.endpoint).Transport))
	// The hooks must not refer to c, or a connection could keep a dropped client alive.
	guardsToken := c.token != "" && ctx.Value(mayDialKey{}) == nil
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { body.isTraced.Store(true) },
		GotConn: func(got httptrace.GotConnInfo) {
			body.isTraced.Store(true)
			// A wrapped transport reconnects by itself, although the port may require TLS by now.
			if !got.Reused && guardsToken && got.Conn != nil && isPlainAndRemote(endpoint) {
				body.isUnchecked.Store(true)
				got.Conn.Close()
				return
			}
			a.gotConnection(got.Conn)
		},
	})
	defer func() {
		// net/http repeats a request with an Idempotency-Key by itself if a kept connection breaks. The
		// answer is then about the last copy only.
		if err != nil && k.key != "" && a.connections.Load() > 1 {
			err.resent = true
		}
	}()
	ctx, cancel := context.WithDeadline(ctx, a.deadline())
	defer cancel()
	req, fault := http.NewRequestWithContext(ctx, k.method, endpoint+k.target(), bytes.NewReader(nil))
	if fault != nil {
		return reply{}, unreached(endpoint, false, fault)
	}
	body.attach(req)
	c.setHeader(a, func(name, value string) { req.Header[name] = []string{value} })
	resp, fault := c.roundTrip(req, a)
	if fault != nil {
		// If there was no connection yet, TLS handshake included, the request was not sent. After that
		// it may have been sent, whatever the error says.
		body.close(fault)
		sent := a.connections.Load() > 0
		err := unreached(endpoint, sent, fault)
		err.hasNoConnection = !sent && (errors.Is(fault, errNoConnection) || body.isUnchecked.Load())
		return reply{}, err
	}
	defer body.close(nil)
	if stream, ok := resp.Body.(*responseStream); ok && resp.StatusCode == http.StatusOK &&
		resp.Header.Get("Drystone-Index") != "" && checkEncoding(endpoint, resp) == nil {
		stream.detach()
		r = reply{Meta: metaOf(resp.Header), stream: stream}
		r.Endpoint, r.status = endpoint, resp.StatusCode
		return r, nil
	}
	return readReply(endpoint, resp, &a.activity)
}

// readReply reads and closes the body of a response.
func readReply(endpoint string, resp *http.Response, a *activity) (reply, *Error) {
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		body, fault := io.ReadAll(io.LimitReader(resp.Body, maxProblemBytes))
		if fault != nil {
			return reply{}, unreached(endpoint, true, fault)
		}
		return reply{}, errorOf(endpoint, resp.StatusCode, resp.Header, body)
	}
	// Other servers may answer 200 with JSON as well, of any length. Only a node sends this header.
	if resp.Header.Get("Drystone-Index") == "" {
		return reply{}, foreignResponse(endpoint, resp.StatusCode)
	}
	if err := checkEncoding(endpoint, resp); err != nil {
		return reply{}, err
	}
	a.beginResponse(resp.ContentLength)
	body, fault := io.ReadAll(trackedReader{resp.Body, a})
	if fault != nil {
		return reply{}, unreached(endpoint, true, fault)
	}
	r := replyOf(resp.Header)
	r.body = body
	return r.complete(endpoint, resp.StatusCode)
}

// complete checks a reply whose body has been read, and returns it with its origin.
func (r *reply) complete(endpoint string, status int) (reply, *Error) {
	if !r.raw && !json.Valid(r.body) { // cut short on its way
		err := unreached(endpoint, true, io.ErrUnexpectedEOF)
		if r.tag != "" { // the body may be a key's whole value
			err.Detail += " Or a proxy has changed the response's Content-Type."
		}
		return reply{}, err
	}
	r.Endpoint, r.status = endpoint, status
	return *r, nil
}

// setHeader calls set for each header field of a request.
func (c *Client) setHeader(a *attempt, set func(name, value string)) {
	k := a.call
	for name, value := range k.headers {
		set(name, value)
	}
	k.announce(set)
	if k.key != "" {
		set("Idempotency-Key", QuoteKey(k.key))
	}
	if k.session != nil {
		set("Drystone-Session", k.session.id)
		set("Drystone-Seq", strconv.FormatUint(k.seq, 10))
		set("Drystone-Ack", strconv.FormatUint(k.session.ack(), 10))
	}
	if c.token != "" {
		set("Authorization", "Bearer "+c.token)
	}
	left := time.Until(a.deadline())
	// A limit just above the wait of a long poll would leave the node no time to commit.
	if limit := c.responseLimit(k); limit > a.wait+min(a.wait, shortestShare/2)+a.roundTrip {
		left = min(left, limit) // a later refusal would arrive as a timeout
	}
	timeout := nodeTimeout(left - a.wait - a.roundTrip)
	set("Drystone-Timeout", strconv.FormatInt(timeout.Milliseconds(), 10)+"ms")
}

// nodeTimeout returns the node's timeout for an attempt. It is a little less than the client waits,
// so that the reply arrives in time.
func nodeTimeout(share time.Duration) time.Duration {
	return max(time.Millisecond, min(share-min(share/10, 100*time.Millisecond), longestAsked))
}

func metaOf(h http.Header) Meta { return replyOf(h).Meta }

func replyOf(h http.Header) (r reply) {
	for name, values := range h {
		if len(values) > 0 {
			r.setField(name, values[0])
		}
	}
	return r
}

// setField takes a header field of a response, and reports whether a reply has such a field.
func (r *reply) setField(name, value string) bool {
	number := func() uint64 {
		n, _ := strconv.ParseUint(value, 10, 64)
		return n
	}
	switch name {
	case "Content-Type":
		r.raw = strings.HasPrefix(value, bytesType) // a proxy may add a charset
	case "Drystone-Bare-Request":
		r.wasBare = value == "true"
	case "Drystone-Expires-In-Ms":
		r.expiresInMs = number()
	case "Drystone-Index":
		r.Index = number()
	case "Drystone-Limited-Stacks":
		r.LimitedStacks = number()
	case "Drystone-Op":
		r.Op, r.hasOp = number(), value != ""
	case "Drystone-Request-Id":
		r.RequestID = value
	case "Drystone-Stale-Ms":
		r.StaleMs = number()
	case "Drystone-Term":
		r.Term = number()
	case "Drystone-Unique-Names":
		r.UniqueNames = number()
	case "Etag":
		r.tag = value
	case "Idempotency-Replayed":
		r.Replayed = value == "true"
	default:
		return false
	}
	return true
}

// retryAfter reads the header of that name: seconds, or a date; 0 for none.
func retryAfter(h http.Header) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if date, err := http.ParseTime(text); err == nil {
		return max(0, time.Until(date))
	}
	return 0
}
