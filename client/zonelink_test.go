package client_test

import (
	"bytes"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/drystone-store/drystone/client"
)

// zoneLink delays each request by a millisecond, and records the requests that it selects.
type zoneLink struct {
	http.RoundTripper
	selects func(path string, body []byte) bool
	hangs   func(path string) bool // reports whether a selected request gets no reply; may be nil
	// transferTime, if set, makes the link narrow: each selected request has it to itself for so long.
	transferTime time.Duration
	freeAt       time.Time

	mu                         sync.Mutex
	open, requests, roundTrips int
}

// connect gives the rig a client that sends its requests over the link.
func (l *zoneLink) connect(r *pipeRig) {
	l.RoundTripper = r.newHTTP().Transport
	r.reconnect(client.Options{HTTP: &http.Client{Transport: l}})
}

func (l *zoneLink) RoundTrip(q *http.Request) (*http.Response, error) {
	var body []byte
	if q.Body != nil {
		body, _ = io.ReadAll(q.Body)
		q = q.Clone(q.Context())
		q.Body = io.NopCloser(bytes.NewReader(body))
	}
	if !l.selects(q.URL.Path, body) {
		return l.RoundTripper.RoundTrip(q)
	}
	l.count(1)
	time.Sleep(time.Millisecond + l.reserve())
	l.count(-1)
	if l.hangs != nil && l.hangs(q.URL.Path) {
		<-q.Context().Done()
		return nil, q.Context().Err()
	}
	return l.RoundTripper.RoundTrip(q)
}

func (l *zoneLink) count(change int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == 0 {
		l.roundTrips++
	}
	l.open += change
	l.requests += max(change, 0)
}

// reserve returns how long a request waits until the link has transferred it.
func (l *zoneLink) reserve() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	wait := max(time.Until(l.freeAt), 0) + l.transferTime
	l.freeAt = time.Now().Add(wait)
	return wait
}
