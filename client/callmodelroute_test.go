package client_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"syscall"
	"time"
)

// These faults belong to a route, which adds them to the faults of its link.
const (
	refusesConnections fault = "refuses connections"
	isOverloaded       fault = "is overloaded"    // and asks for a pause
	isCutOff           fault = "is cut off"       // it holds a request until its timeout, and refuses
	commitsLate        fault = "commits late"     // within the request's timeout
	losesLeadership    fault = "loses leadership" // its outcome is unknown, and may come later
	hasFailingProxy    fault = "has a failing proxy"
	duplicates         fault = "duplicates"        // a proxy sends a write with an identity twice
	resends            fault = "resends"           // as net/http does; only the second copy is refused
	crawls             fault = "crawls"            // bodies move at crawlRate
	isOtherServer      fault = "is another server" // which says 200 to everything
)

var routeFaults = []fault{
	refusesConnections, isOverloaded, isCutOff, commitsLate, losesLeadership, hasFailingProxy,
	duplicates, resends, crawls, isOtherServer,
}

const (
	crawlChunk = 2 << 10
	crawlRate  = 8 << 10 // bytes a second
)

// routes is the transport of a client with several endpoints, which all lead to the trial's store.
type routes map[string]*route

// RoundTrip implements http.RoundTripper.
func (all routes) RoundTrip(r *http.Request) (*http.Response, error) {
	to := all[r.URL.Host]
	sent := &sentCopy{call: callOf(r), sentAt: to.elapsed(), isStatus: r.URL.Path == "/v1/status"}
	to.locked(func() { sent.call.begin(sent) })
	defer to.locked(func() { sent.call.open-- })
	r = r.Clone(context.WithValue(r.Context(), sentCopyKey{}, sent))
	r.URL.Host = rigAddress // the link's endpoint that has the outage
	return to.roundTrip(r, sent)
}

// route leads from a client to one endpoint.
type route struct {
	*link
	isTraced bool // it reports its connections through package httptrace
}

func (t *route) roundTrip(r *http.Request, sent *sentCopy) (*http.Response, error) {
	f := t.faultOf(r)
	if trace := httptrace.ContextClientTrace(r.Context()); t.isTraced {
		trace.GetConn(r.URL.Host)
	}
	if f == refusesConnections {
		t.log(r, "gets no connection")
		sent.isRefused = true
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	body, err := t.upload(r, r.Body, f)
	if err != nil {
		return nil, err
	}
	hasKey := r.Header.Get("Idempotency-Key") != ""
	switch {
	case f == isOtherServer:
		return t.reply(r, 0, otherResponse(http.StatusOK))
	case f == isOverloaded:
		return t.refuse(r, sent, 0, overload())
	case f == hasFailingProxy:
		t.mayCommitWithin(r, body, 0)
		return t.reply(r, 0, otherResponse(http.StatusBadGateway))
	case sent.isStatus: // A node answers this request by itself.
	case f == isCutOff:
		return t.refuse(r, sent, timeoutOf(r), problem(http.StatusServiceUnavailable, "no_leader"))
	case f == commitsLate:
		return t.commitLate(r, body)
	case f == losesLeadership && r.Method != http.MethodGet:
		t.mayCommitWithin(r, body, timeoutOf(r))
		return t.reply(r, 0, unknownOutcome())
	case f == duplicates && (hasKey || r.Header.Get("Drystone-Seq") != ""):
		t.commitAfter(r, body, t.drawDelay(timeoutOf(r)))
	case f == resends && hasKey:
		t.commitAfter(r, body, 0)
		again, _ := r.GetBody()
		if _, err := t.upload(r, again, f); err != nil {
			return nil, err
		}
		return t.reply(r, 0, problem(http.StatusServiceUnavailable, "no_leader"))
	}
	response, err := t.link.RoundTrip(withBody(r.Context(), r, body))
	if err == nil && f == crawls {
		response.Body = crawlingBody{r.Context(), response.Body}
	}
	sent.isRefused = err == nil && t.outage.Fault == refuses &&
		response.StatusCode == http.StatusServiceUnavailable
	return response, err
}

// upload takes a connection, and reads the body of a request, which may be nil.
func (t *route) upload(r *http.Request, body io.ReadCloser, f fault) ([]byte, error) {
	if trace := httptrace.ContextClientTrace(r.Context()); t.isTraced {
		trace.GotConn(httptrace.GotConnInfo{})
	}
	if body == nil {
		return nil, nil
	}
	defer body.Close()
	if f == crawls {
		body = crawlingBody{r.Context(), body}
	}
	return io.ReadAll(body)
}

// reply returns a response that the node has held for a time.
func (t *route) reply(r *http.Request, held time.Duration, response *http.Response) (
	*http.Response, error,
) {
	if sleepOrEnd(r.Context(), held+2*t.latency) != nil {
		return nil, context.Cause(r.Context())
	}
	t.log(r, fmt.Sprint(response.Status, ", because it ", t.outage.Fault))
	return response, nil
}

// refuse is reply for a request that is certainly not applied.
func (t *route) refuse(
	r *http.Request, sent *sentCopy, held time.Duration, response *http.Response,
) (*http.Response, error) {
	response, err := t.reply(r, held, response)
	sent.isRefused = err == nil
	return response, err
}

// commitLate executes a request within its timeout, even if its caller has left.
func (t *route) commitLate(r *http.Request, body []byte) (*http.Response, error) {
	select {
	case response := <-t.commitAfter(r, body, t.drawDelay(timeoutOf(r))):
		if response == nil {
			return nil, io.ErrUnexpectedEOF
		}
		return response, nil
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	}
}

func (t *route) mayCommitWithin(r *http.Request, body []byte, limit time.Duration) {
	var commits bool
	t.locked(func() { commits = t.random.IntN(2) == 0 })
	if commits {
		t.commitAfter(r, body, t.drawDelay(limit))
	}
}

// drawDelay returns a time up to a limit, and often the limit itself.
func (t *route) drawDelay(limit time.Duration) (delay time.Duration) {
	t.locked(func() { delay = oneOf(t.random, 0, limit, upTo(t.random, limit+1)) })
	return delay
}

// commitAfter executes a copy of a request after a delay. The copy waits for no item.
func (t *route) commitAfter(
	r *http.Request, body []byte, delay time.Duration,
) <-chan *http.Response {
	responses := make(chan *http.Response, 1)
	t.links.Go(func() {
		time.Sleep(t.latency + delay)
		ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context()))
		cancel() // The store sees the end of the connection a moment after the request.
		response := t.execute(withBody(ctx, r, body), body)
		time.Sleep(t.latency)
		responses <- response
	})
	return responses
}

func withBody(ctx context.Context, r *http.Request, body []byte) *http.Request {
	r = r.Clone(ctx)
	if body != nil {
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	return r
}

// timeoutOf returns how long a node may hold a request, besides its wait.
func timeoutOf(r *http.Request) time.Duration {
	timeout, _ := time.ParseDuration(r.Header.Get("Drystone-Timeout"))
	return timeout
}

func unknownOutcome() *http.Response {
	response := problem(http.StatusGatewayTimeout, "outcome_unknown")
	response.Body = io.NopCloser(strings.NewReader(`{"code":"outcome_unknown","outcome":"unknown"}`))
	return response
}

// overload returns a refusal with a request ID, which names only the refused attempt.
func overload() *http.Response {
	const body = `{"code":"overload","outcome":"not_applied","request_id":"refused"}`
	response := problem(http.StatusTooManyRequests, "overload")
	response.Header.Set("Retry-After", "1")
	response.Body = io.NopCloser(strings.NewReader(body))
	return response
}

// otherResponse returns the response of a server that is no node.
func otherResponse(status int) *http.Response {
	response := httptest.NewRecorder()
	response.WriteHeader(status)
	response.WriteString(`{"size":1}`)
	return response.Result()
}

// crawlingBody reads at crawlRate.
type crawlingBody struct {
	ctx context.Context
	io.ReadCloser
}

func (b crawlingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p[:min(len(p), crawlChunk)])
	if sleepOrEnd(b.ctx, time.Duration(n)*time.Second/crawlRate) != nil {
		return 0, context.Cause(b.ctx)
	}
	return n, err
}
