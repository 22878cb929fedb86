package client_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"time"

	"github.com/drystone-store/drystone/client"
)

// fault is what a link does to requests during an outage.
type fault string

const (
	refuses         fault = "refuses"          // the node has no leader
	refusesReserves fault = "refuses reserves" // as a node does that has no memory for a reply
	refusesWatches  fault = "refuses watches"
	dropsRequests   fault = "drops requests"
	stalls          fault = "stalls" // requests arrive after the outage, even if their caller has left
	resets          fault = "resets" // after the store has executed the request
	dropsReplies    fault = "drops replies"
	delaysReplies   fault = "delays replies"
	delaysBodies    fault = "delays bodies"
	cutsBodies      fault = "cuts bodies"
)

var commonFaults = []fault{
	refuses, dropsRequests, stalls, resets, dropsReplies, delaysReplies, delaysBodies, cutsBodies,
}

// isSilent reports whether a fault holds up open connections. Then the store also learns late that
// a caller has left.
func (f fault) isSilent() bool {
	return f == dropsRequests || f == stalls || f == dropsReplies || f == delaysReplies ||
		f == delaysBodies
}

// outage is a period in which a link has a fault. The zero value is none.
type outage struct {
	Fault       fault
	From, Until time.Duration
	Percent     int  // of the requests
	IsOneNode   bool // only the first of the two endpoints has the fault
}

const spareAddress = "127.0.0.1:2" // a link's second endpoint, which leads to the same store

// link is the transport of one client.
type link struct {
	*trial
	name    string
	latency time.Duration // in each direction
	outage  outage
	// onSend and onApply may be nil, and are called under mu. onApply gets each successful request
	// at the moment of its execution.
	onSend  func(r *http.Request, body []byte)
	onApply func(r *http.Request, body, reply []byte, isReplay bool)

	sent, open int // requests
}

func (l *link) newClient() *client.Client {
	if l.outage.IsOneNode {
		return l.clientOver(l, rigAddress, spareAddress)
	}
	return l.clientOver(l, rigAddress)
}

// isCalm reports whether the outage is outside a period.
func (l *link) isCalm(from, until time.Duration) bool {
	return l.outage.Fault == "" || until < l.outage.From || from > l.outage.Until
}

// outageLeft returns for how much longer the endpoint of a request has its fault.
func (l *link) outageLeft(r *http.Request) time.Duration {
	if l.elapsed() < l.outage.From || r.URL.Host != rigAddress {
		return 0
	}
	return max(0, l.outage.Until-l.elapsed())
}

// isDropping reports whether the link may now drop the reply to a request.
func (l *link) isDropping(r *http.Request) bool {
	return l.outageLeft(r) > 0 && (l.outage.Fault == dropsReplies || l.outage.Fault == dropsRequests)
}

// faultOf returns the fault that a request meets now, or "".
func (l *link) faultOf(r *http.Request) (f fault) {
	l.locked(func() {
		if l.outageLeft(r) > 0 && l.random.IntN(100) < l.outage.Percent {
			f = l.outage.Fault
		}
	})
	return f
}

// RoundTrip implements http.RoundTripper. A request is open until its response is closed.
func (l *link) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
		r.Body.Close()
	}
	if r.Context().Err() != nil {
		return nil, context.Cause(r.Context())
	}
	l.locked(func() {
		l.sent++
		l.open++
		if l.onSend != nil {
			l.onSend(r, body)
		}
	})
	ctx, cancel := context.WithCancel(r.Context())
	r = r.WithContext(ctx)
	l.links.Add(1)
	context.AfterFunc(ctx, func() {
		defer l.links.Done()
		l.locked(func() { l.open-- })
	})
	responses := make(chan *http.Response, 1)
	l.links.Go(func() { l.carry(r, body, responses) })
	select {
	case response := <-responses:
		if response == nil {
			cancel()
			return nil, io.ErrUnexpectedEOF
		}
		response.Body = &linkBody{link: l, request: r, from: response.Body, cancel: cancel}
		return response, nil
	case <-ctx.Done():
		cancel()
		return nil, context.Cause(ctx)
	}
}

// carry takes a request to the store, and its response back. It sends nil for a reset.
func (l *link) carry(r *http.Request, body []byte, responses chan<- *http.Response) {
	f := l.faultOf(r)
	if f == stalls {
		time.Sleep(l.outageLeft(r))
	}
	time.Sleep(l.latency)
	if f == dropsRequests {
		l.log(r, "is dropped")
		return
	}
	response := l.refusal(r, body, f)
	if response == nil {
		response = l.execute(r, body)
	}
	if response == nil {
		return
	}
	l.log(r, response.Status)
	// A long poll meets the fault that the link has when its reply leaves.
	switch l.faultOf(r) {
	case resets:
		l.log(r, "is reset")
		response = nil
	case dropsReplies, dropsRequests:
		l.log(r, "loses its reply")
		return
	case delaysReplies, stalls:
		time.Sleep(l.outageLeft(r))
	}
	time.Sleep(l.latency)
	responses <- response
}

func (l *link) log(r *http.Request, event string) {
	l.locked(func() { l.record("%s: %s %s: %s", l.name, r.Method, path.Base(r.URL.Path), event) })
}

func isWatch(r *http.Request) bool { return r.URL.Path == "/v1/watch" }

func isReserve(r *http.Request, body []byte) bool {
	return r.URL.Path == "/v1/reserve" || bytes.Contains(body, []byte(`"do":"reserve"`))
}

// refusal returns the response to a request that the store does not execute, or nil.
func (l *link) refusal(r *http.Request, body []byte, f fault) *http.Response {
	switch {
	case f == refuses, f == refusesReserves && isReserve(r, body), f == refusesWatches && isWatch(r):
		return problem(http.StatusServiceUnavailable, "no_leader")
	}
	return nil
}

func problem(status int, code string) *http.Response {
	response := httptest.NewRecorder()
	response.Header().Set("Content-Type", "application/problem+json")
	response.WriteHeader(status)
	response.WriteString(`{"code":"` + code + `","outcome":"not_applied"}`)
	return response.Result()
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// execute passes a request to the store. It returns nil if the caller has left a request that
// waits. Only the body of a watch is still to come.
func (l *link) execute(r *http.Request, body []byte) *http.Response {
	atStore, hangUp := context.WithCancel(context.Background())
	l.links.Go(func() {
		defer hangUp()
		<-r.Context().Done()
		if l.outage.Fault.isSilent() {
			time.Sleep(l.outageLeft(r))
		}
		time.Sleep(l.latency + time.Microsecond) // never in the instant in which a request arrives
	})
	forwarded := r.Clone(atStore)
	forwarded.URL.Host = rigAddress
	forwarded.Body = io.NopCloser(bytes.NewReader(body))
	if body == nil {
		forwarded.Body = nil
	}
	response, err := l.transport.RoundTrip(forwarded)
	if err != nil {
		return nil
	}
	if isWatch(r) {
		return response
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err != nil {
		return nil
	}
	response.Body = io.NopCloser(bytes.NewReader(reply))
	if response.StatusCode == http.StatusOK && l.onApply != nil {
		isReplay := response.Header.Get("Idempotency-Replayed") != ""
		l.locked(func() { l.onApply(r, body, reply, isReplay) })
	}
	return response
}

// linkBody is the body of a response. A watch that is open meets an outage here.
type linkBody struct {
	*link
	request *http.Request
	from    io.Reader
	cancel  context.CancelFunc
}

func (b *linkBody) Read(p []byte) (int, error) {
	ctx := b.request.Context()
	type chunk struct {
		data []byte
		err  error
	}
	chunks := make(chan chunk, 1)
	go func() {
		data := make([]byte, min(len(p), 32<<10))
		n, err := b.from.Read(data)
		if isWatch(b.request) {
			time.Sleep(b.latency)
		}
		chunks <- chunk{data[:n], err}
	}()
	var c chunk
	select {
	case c = <-chunks:
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	switch f := b.faultOf(b.request); {
	case f == cutsBodies, f == resets && isWatch(b.request):
		b.log(b.request, "is cut")
		return copy(p, c.data[:len(c.data)/2]), io.ErrUnexpectedEOF
	case f == delaysBodies, f.isSilent() && isWatch(b.request):
		if sleepOrEnd(ctx, b.outageLeft(b.request)) != nil {
			return 0, context.Cause(ctx)
		}
	}
	return copy(p, c.data), c.err
}

func (b *linkBody) Close() error {
	b.cancel()
	return nil
}
