package client

import (
	"bytes"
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

// shortestShare is the least time for one endpoint before the next one is asked, unless half of the
// time that is left is less.
const shortestShare = time.Second

// fairShare is how much of the time that is left one of n endpoints may take. One that hangs must
// leave time for those that answer. A single endpoint counts as two, because there may be several
// nodes behind it.
func fairShare(left time.Duration, n int) time.Duration {
	n = max(n, 2)
	return max(left/time.Duration(n), min(shortestShare, left/2), min(shortestAttempt, left))
}

// longestAsked is the longest time that a node accepts as a timeout.
const longestAsked = 60 * time.Second

// bytesType is the media type of a value as it is.
const bytesType = "application/octet-stream"

// maxProblemBytes bounds the body of an error.
const maxProblemBytes = 1 << 20

// attempt sends a call once, to an endpoint that belongs to the cluster.
func (c *Client) attempt(ctx context.Context, k call, e *endpoint) (reply, *Error) {
	meet := func(left time.Duration) *Error {
		err := c.meet(ctx, e, fairShare(min(left, c.timeout), c.pool.size()))
		if err != nil && err.useless && k.alone {
			return nil
		}
		return err
	}
	if !c.pool.isMember(e) {
		if err := meet(timeLeft(ctx)); err != nil {
			return reply{}, err
		}
	}
	// The number of endpoints is known only now.
	share := timeLeft(ctx)
	if !k.known.IsZero() {
		share = min(share, time.Until(k.known))
	}
	if p := &k.patience; p.wait > 0 {
		p.attempt(share, c.timeout)
		k.body = p.content(p.now)
		share -= p.now
	}
	if !k.waits && k.repeatable() {
		share = fairShare(share, c.pool.size())
	}
	end := time.Now().Add(share + k.patience.now)
	r, err := c.exchange(ctx, k, e.url, time.Until(end))
	if err == nil || !err.unmet {
		return r, err
	}
	if err := meet(time.Until(end)); err != nil {
		return reply{}, err
	}
	return c.exchange(mayDial(ctx), k, e.url, time.Until(end))
}

// exchange sends a request and takes its reply, within a time.
func (c *Client) exchange(ctx context.Context, k call, endpoint string, share time.Duration) (
	r reply, err *Error,
) {
	if c.isLocal(&k) {
		return c.exchangeLocal(ctx, &k, endpoint, share)
	}
	// If there was no connection yet, TLS handshake included, the request was not sent. After that it
	// may have been sent, whatever the error says.
	var connections atomic.Int32
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connections.Add(1) },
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
	target := endpoint + k.path
	if len(k.query) > 0 {
		target += "?" + k.query.Encode()
	}
	req, fault := http.NewRequestWithContext(ctx, k.method, target, bytes.NewReader(k.body))
	if fault != nil {
		return reply{}, unreached(endpoint, false, fault)
	}
	c.head(req, &k, share)
	resp, fault := c.roundTrip(req, &k)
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
	body, fault := io.ReadAll(resp.Body)
	raw := resp.Header.Get("Content-Type") == bytesType
	if fault == nil && !raw && !json.Valid(body) {
		fault = io.ErrUnexpectedEOF // cut short on its way
	}
	if fault != nil {
		return reply{}, unreached(endpoint, true, fault)
	}
	r = reply{body: body, Meta: metaOf(resp.Header), tag: resp.Header.Get("ETag")}
	r.Endpoint, r.status = endpoint, resp.StatusCode
	return r, nil
}

func (c *Client) head(req *http.Request, k *call, share time.Duration) {
	h := req.Header
	for name, value := range k.headers {
		h[name] = []string{value}
	}
	if k.contentType != "" {
		h["Content-Type"] = []string{k.contentType}
	}
	if k.key != "" {
		h["Idempotency-Key"] = []string{QuoteKey(k.key)}
	}
	if k.session != nil {
		number := func(n uint64) []string { return []string{strconv.FormatUint(n, 10)} }
		h["Drystone-Session"] = []string{k.session.id}
		h["Drystone-Seq"] = number(k.seq)
		h["Drystone-Ack"] = number(k.session.ack())
	}
	if c.token != "" {
		h["Authorization"] = []string{"Bearer " + c.token}
	}
	timeout := nodeTimeout(share - k.patience.now)
	h["Drystone-Timeout"] = []string{strconv.FormatInt(timeout.Milliseconds(), 10) + "ms"}
}

// nodeTimeout returns the node's timeout for an attempt. It is a little less than the client waits,
// so that the reply arrives in time.
func nodeTimeout(share time.Duration) time.Duration {
	return max(time.Millisecond, min(share-min(share/10, 100*time.Millisecond), longestAsked))
}

func metaOf(h http.Header) Meta {
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(h.Get(name), 10, 64)
		return n
	}
	return Meta{
		Index: number("Drystone-Index"), Term: number("Drystone-Term"),
		StaleMs: number("Drystone-Stale-Ms"), RequestID: h.Get("Drystone-Request-Id"),
		Replayed: isReplay(h), Op: number("Drystone-Op"), hasOp: h.Get("Drystone-Op") != "",
	}
}

func isReplay(h http.Header) bool { return h.Get("Idempotency-Replayed") == "true" }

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
