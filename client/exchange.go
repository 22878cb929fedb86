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
	"sync/atomic"
	"time"
)

// longestAsked is the longest time that a node accepts as a timeout.
const longestAsked = 60 * time.Second

// bytesType is the media type of a value as it is.
const bytesType = "application/octet-stream"

// maxProblemBytes bounds the body of an error.
const maxProblemBytes = 1 << 20

// exchange sends a request and takes its reply, within a time.
func (c *Client) exchange(ctx context.Context, k call, endpoint string, share time.Duration) (
	reply, *Error,
) {
	if c.isLocal(&k) {
		return c.exchangeLocal(ctx, &k, endpoint, share)
	}
	if ctx.Err() != nil || share <= 0 {
		return reply{}, unreached(endpoint, false, cmp.Or(ctx.Err(), context.DeadlineExceeded))
	}
	conn, request := c.preparePlain(&k, endpoint, share)
	if conn == nil {
		return c.exchangeHTTP(ctx, &k, endpoint, share, 0)
	}
	end := time.Now().Add(share)
	return c.finishPlain(ctx, &k, conn.sendPlain(k.caller, request, end), endpoint, end)
}

// sendQuickly is the start of an attempt on the caller's goroutine, which is all that nearly every
// call needs. It reports whether a has its result. Otherwise it returns the body of the response
// that has not arrived completely, or nil if the request needs net/http and was not sent.
func (c *Client) sendQuickly(k *call, a *attempt) (sent *responseBody, answered bool) {
	if a.timeout <= 0 {
		return nil, false
	}
	conn, request := c.preparePlain(k, a.endpoint.url, a.wait+a.timeout)
	if conn == nil {
		return nil, false
	}
	until := a.began.Add(a.wait + min(a.timeout, a.silence/2))
	sent = conn.sendPlain(k.caller, request, until)
	if h, ok := sent.takeBuffered(); ok {
		a.reply, a.err = h.complete(a.endpoint.url, http.StatusOK)
		return nil, true
	}
	return sent, false
}

// finishPlain is the rest of exchange, for a plain request that was sent.
func (c *Client) finishPlain(
	ctx context.Context, k *call, sent *responseBody, endpoint string, end time.Time,
) (reply, *Error) {
	sent.rebind(k.caller, end)
	r, err, broken := sent.receivePlain(endpoint, k.activity)
	if broken && (k.method == http.MethodGet || k.key != "") { // as in transport.RoundTrip
		return c.exchangeHTTP(ctx, k, endpoint, time.Until(end), 1)
	}
	if _, ok := ctx.Deadline(); err != nil && ok && timeLeft(ctx) <= 0 {
		<-ctx.Done() // the socket may have noticed the end of the call first
	}
	return r, err
}

// exchangeHTTP is exchange through net/http, for a request of which some copies were sent already.
func (c *Client) exchangeHTTP(
	ctx context.Context, k *call, endpoint string, share time.Duration, copies int32,
) (r reply, err *Error) {
	// If there was no connection yet, TLS handshake included, the request was not sent. After that it
	// may have been sent, whatever the error says.
	var connections atomic.Int32
	connections.Store(copies)
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) {
			connections.Add(1)
			k.activity.gotConnection()
		},
	})
	defer func() {
		// net/http repeats a request with an Idempotency-Key by itself if a kept connection breaks. The
		// answer is then about the last copy only.
		if err != nil && k.key != "" && connections.Load() > 1 {
			err.resent = true
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, share)
	defer cancel()
	target := endpoint + k.target()
	req, fault := http.NewRequestWithContext(ctx, k.method, target, bytes.NewReader(k.body))
	if fault != nil {
		return reply{}, unreached(endpoint, false, fault)
	}
	if k.isLarge() {
		req.Body = io.NopCloser(k.activity.track(req.Body))
	}
	c.head(req, k, share)
	resp, fault := c.roundTrip(req, k)
	if fault != nil {
		sent := connections.Load() > 0
		err := unreached(endpoint, sent, fault)
		err.unmet = !sent && errors.Is(fault, errNotMet)
		return reply{}, err
	}
	if stream, ok := resp.Body.(*responseStream); ok && resp.StatusCode == http.StatusOK &&
		resp.Header.Get("Drystone-Index") != "" {
		stream.detach()
		r = reply{Meta: metaOf(resp.Header), stream: stream}
		r.Endpoint, r.status = endpoint, resp.StatusCode
		return r, nil
	}
	return readReply(endpoint, resp, k.activity)
}

// readReply reads and closes the body of a response. a may be nil.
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
		return reply{}, stranger(endpoint, resp.StatusCode)
	}
	a.beginResponse()
	body, fault := io.ReadAll(a.track(resp.Body))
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
		return reply{}, unreached(endpoint, true, io.ErrUnexpectedEOF)
	}
	r.Endpoint, r.status = endpoint, status
	return *r, nil
}

func (c *Client) head(req *http.Request, k *call, share time.Duration) {
	c.setHeader(k, share, func(name, value string) { req.Header[name] = []string{value} })
}

// setHeader calls set for each header field of a request.
func (c *Client) setHeader(k *call, share time.Duration, set func(name, value string)) {
	for name, value := range k.headers {
		set(name, value)
	}
	if k.contentType != "" {
		set("Content-Type", k.contentType)
	}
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
	timeout := nodeTimeout(share - k.longPoll.now - k.roundTrip)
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
		r.raw = value == bytesType
	case "Drystone-Expires-In-Ms":
		r.expiresInMs = number()
	case "Drystone-Index":
		r.Index = number()
	case "Drystone-Op":
		r.Op, r.hasOp = number(), value != ""
	case "Drystone-Request-Id":
		r.RequestID = value
	case "Drystone-Stale-Ms":
		r.StaleMs = number()
	case "Drystone-Term":
		r.Term = number()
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
