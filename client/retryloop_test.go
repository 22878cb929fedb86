package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// These tests and those of retryplan_test.go have situations that TestCallModel does not draw.

const healthyStatus = `{"cluster_id":"c","node_id":1,"health":"ok",` +
	`"settings":{"request_retention_ms":60000}}`

// responder returns a host's response to a request, or nil for none.
type responder = func(*http.Request) *http.Response

// turns is a healthy node that gives each request to the next responder, and repeats the last one.
type turns struct {
	responders []responder
	requests   atomic.Int64
}

func inTurn(responders ...responder) *turns { return &turns{responders: responders} }

func (s *turns) respond(r *http.Request) *http.Response {
	if r.URL.Path == "/v1/status" {
		return told(200, healthyStatus)
	}
	turn := min(int(s.requests.Add(1)), len(s.responders))
	return s.responders[turn-1](r)
}

// withNodes runs a test in virtual time, with a client that has the default timeout.
func withNodes(t *testing.T, test func(*testing.T, *Client), nodes ...responder) {
	t.Helper()
	h, o := hosts{}, Options{Fixed: true}
	for i, node := range nodes {
		o.Endpoints = append(o.Endpoints, string(rune('a'+i))+":1")
		h[o.Endpoints[i]] = node
	}
	inVirtualTime(t, h, o, test)
}

func succeeds(*http.Request) *http.Response { return told(200, `{"size":1}`) }

func failsWith(status int, code, outcome string) responder {
	return func(*http.Request) *http.Response {
		return told(status, `{"code":"`+code+`","outcome":"`+outcome+`"}`)
	}
}

// after delays a response, unless its request ends first.
func after(delay time.Duration, respond responder) responder {
	return func(r *http.Request) *http.Response {
		ctxtime.Sleep(r.Context(), delay)
		if r.Context().Err() != nil {
			return nil
		}
		return respond(r)
	}
}

// drips returns a success whose body has an unknown length, and arrives at one byte a second.
func drips(seconds int) responder {
	return func(r *http.Request) *http.Response {
		response := succeeds(r)
		response.ContentLength = -1
		spaces := drippingReader{r.Context(), strings.NewReader(strings.Repeat(" ", seconds))}
		response.Body = io.NopCloser(io.MultiReader(spaces, response.Body))
		return response
	}
}

type drippingReader struct {
	ctx  context.Context
	rest *strings.Reader
}

func (d drippingReader) Read(p []byte) (int, error) {
	if d.rest.Len() == 0 {
		return 0, io.EOF
	}
	ctxtime.Sleep(d.ctx, time.Second)
	if d.ctx.Err() != nil {
		return 0, d.ctx.Err()
	}
	return d.rest.Read(p[:1])
}

func wantTime(t *testing.T, began time.Time, atMost time.Duration) {
	t.Helper()
	if took := time.Since(began); took > atMost {
		t.Errorf("the call took %v, want at most %v", took, atMost)
	}
}

// Each of ten nodes may be silent for 1 s, so three have a copy of the write when the first one
// refuses it for good. That refusal does not decide the outcome of the other copies.
func TestRefusalAwaitsOpenCopies(t *testing.T) {
	forbidden := failsWith(403, "forbidden", OutcomeNotApplied)
	for name, row := range map[string]struct {
		late        responder
		wantOutcome string // "" for a success
	}{
		"they succeed":     {succeeds, ""},
		"they are refused": {forbidden, OutcomeNotApplied},
		"they have failed": {failsWith(409, codeWrongType, OutcomeApplied), OutcomeApplied},
		"they stay silent": {silent, OutcomeUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := []responder{inTurn(after(2500*time.Millisecond, forbidden)).respond}
			for range 9 {
				nodes = append(nodes, inTurn(after(3*time.Second, row.late)).respond)
			}
			withNodes(t, func(t *testing.T, c *Client) {
				_, err := push(c, "key")
				var outcome string
				if e, ok := errors.AsType[*Error](err); ok {
					outcome = e.Outcome
				}
				if outcome != row.wantOutcome {
					t.Errorf("got %v, want the outcome %q", err, row.wantOutcome)
				}
			}, nodes...)
		})
	}
}

// A response that has begun gets the link for itself.
func TestResponseEndsTheOtherCopies(t *testing.T) {
	var hedgeEnded time.Time
	second := inTurn(func(r *http.Request) *http.Response {
		<-r.Context().Done()
		hedgeEnded = time.Now()
		return nil
	})
	withNodes(t, func(t *testing.T, c *Client) {
		began := time.Now()
		_, err := push(c, "key")
		if ended := hedgeEnded.Sub(began); err != nil || ended != 5500*time.Millisecond {
			t.Errorf("the hedge has ended after %v, want 5.5 s; error: %v", ended, err)
		}
	}, inTurn(after(5500*time.Millisecond, drips(2))).respond, second.respond)
}

// A client whose key is about to expire stops, although its call has time left.
func TestCallEndsWithItsKey(t *testing.T) {
	node := inTurn(failsWith(504, codeOutcomeUnknown, OutcomeUnknown))
	withNodes(t, func(t *testing.T, c *Client) {
		began := time.Now()
		_, _ = push(c, "key") // It opens the retry window.
		time.Sleep(time.Until(began.Add(c.Retention() - time.Second)))
		if _, err := push(c, "key"); !errors.Is(err, ErrUnknown) {
			t.Error(err)
		}
		wantTime(t, began, c.Retention()+maxBackoff)
	}, node.respond)

	withNodes(t, func(t *testing.T, c *Client) {
		began := time.Now()
		_, _ = push(c, "key")
		time.Sleep(time.Until(began.Add(c.Retention() - shortestAttempt/2)))
		sent := node.requests.Load()
		_, err := push(c, "key")
		e, _ := errors.AsType[*Error](err)
		if !errors.Is(err, ErrUnknown) || e.RetrySafe || errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %+v, want an unknown outcome that is unsafe to retry, and no timeout", e)
		}
		if node.requests.Load() != sent {
			t.Error("the client has sent a write whose key is about to expire")
		}
	}, node.respond)
}

// The ID of a refused attempt would resolve as "not applied", whatever the silent attempt has done.
func TestKeylessWriteOmitsTheIDOfARefusal(t *testing.T) {
	refuses := inTurn(func(*http.Request) *http.Response {
		return told(503, `{"code":"no_leader","outcome":"not_applied","request_id":"1.2.3"}`)
	})
	withNodes(t, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithCancel(t.Context())
		defer time.AfterFunc(time.Second, cancel).Stop()
		_, err := c.Push(ctx, "s", [][]byte{nil}, PushOptions{WriteOptions: WriteOptions{NoKey: true}})
		if e, _ := errors.AsType[*Error](err); !errors.Is(err, ErrUnknown) || e.RequestID != "" {
			t.Errorf("got %v, want an unknown outcome without a request ID", err)
		}
	}, refuses.respond, inTurn(silent).respond)
}

func TestCallThatEndsAfterConnectingIsNotApplied(t *testing.T) {
	var cancel context.CancelFunc
	withNodes(t, func(t *testing.T, c *Client) {
		var ctx context.Context
		ctx, cancel = context.WithCancel(t.Context())
		_, err := c.Push(ctx, "s", [][]byte{nil}, PushOptions{})
		if !errors.Is(err, ErrNotApplied) || !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	}, func(*http.Request) *http.Response {
		cancel()
		return told(200, healthyStatus)
	})
}

func TestStaleReadNeedsNoLeader(t *testing.T) {
	leaderless := met(`{"cluster_id":"c","node_id":1,"health":"no_leader"}`, succeeds)
	withNodes(t, func(t *testing.T, c *Client) {
		began := time.Now()
		if _, err := c.Size(t.Context(), "s", ReadOptions{Stale: true}); err != nil {
			t.Error(err)
		}
		wantTime(t, began, 0)
	}, leaderless, leaderless)
}

// A request needs the connection on which its node was identified, or else may open one.
func TestProxyThatClosesEachConnection(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := `{"size":1}`
		if r.URL.Path == "/v1/status" {
			body = healthyStatus
		}
		says(200, body, "Connection", "close")(w, r)
	}))
	defer proxy.Close()
	if _, err := push(newClient(t, DefaultTimeout, proxy.URL), ""); err != nil {
		t.Error(err)
	}
}

// A call for one endpoint retries there with a backoff, and then reports the node's reason.
func TestOneEndpointIsAskedAgain(t *testing.T) {
	for name, row := range map[string]struct {
		refusals int64
		wantErr  error
	}{
		"it recovers": {3, nil},
		"it does not": {1000, ErrNoLeader},
	} {
		t.Run(name, func(t *testing.T) {
			var requests int64
			withNodes(t, func(t *testing.T, c *Client) {
				k := call{method: http.MethodGet, path: "/v1/events", endpoint: "http://a:1"}
				if _, err := c.send(t.Context(), k, nil); !errors.Is(err, row.wantErr) {
					t.Errorf("got %v, want %v", err, row.wantErr)
				}
				if requests > 50 {
					t.Errorf("the call has sent %d requests in 10 s", requests)
				}
			}, func(r *http.Request) *http.Response {
				requests++
				if requests > row.refusals {
					return succeeds(r)
				}
				return failsWith(503, codeNoLeader, OutcomeNotApplied)(r)
			})
		})
	}
}

// A lookup that hangs delays neither a call that has an address, nor its return.
func TestHungLookupDelaysNoCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{rate: 1e9, behaviors: []behavior{serves}, lookup: time.Second}
		c := w.start(t, DefaultTimeout)
		read := func() {
			if _, err := c.do(t.Context(), call{method: http.MethodGet, path: "/v1/call"}); err != nil {
				t.Error(err)
			}
		}
		read() // After its slow lookup, the endpoint keeps the address.
		c.pool.failed(c.pool.all[0], unreached("", false, io.EOF))
		time.Sleep(resolveInterval)
		w.lookup = time.Hour
		began := time.Now()
		read()
		wantTime(t, began, 2*slowLookup)
	})
}

// A waiting call has lost its replies, and is cancelled shortly before its key expires.
func TestCancelledCallOutlivesItsKey(t *testing.T) {
	const status = `{"cluster_id":"c","node_id":1,"health":"ok",` +
		`"settings":{"request_retention_ms":8000}}`
	finds := func(outcome string) responder {
		return after(time.Second, func(*http.Request) *http.Response {
			return told(200, `{"outcome":"`+outcome+`"}`)
		})
	}
	const s, late = time.Second, 7500 * time.Millisecond
	for name, row := range map[string]struct {
		byName      bool
		cancelAfter time.Duration
		fence       responder
		wantErr     error
		wantWindow  time.Duration
	}{
		"fenced in time":      {false, 6 * s, finds(OutcomeFenced), ErrNotApplied, 0},
		"fenced too late":     {false, late, finds(OutcomeFenced), ErrUnknown, 0},
		"still stored":        {false, late, finds(OutcomeApplied), nil, 0},
		"a call by name":      {true, late, finds(OutcomeFenced), ErrNotApplied, 0},
		"not fenced":          {false, 5 * s, silent, ErrUnknown, s},
		"not fenced, expired": {false, 7 * s, silent, ErrUnknown, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var wasFenced atomic.Bool
			withNodes(t, func(t *testing.T, c *Client) {
				ctx, cancel := context.WithCancel(t.Context())
				defer time.AfterFunc(row.cancelAfter, cancel).Stop()
				var err error
				if row.byName {
					err = c.Write(ctx, "take", nil, nil)
				} else {
					_, err = c.Pop(ctx, "s", PopOptions{Wait: time.Second})
				}
				if !errors.Is(err, row.wantErr) {
					t.Errorf("got %v, want %v", err, row.wantErr)
				}
				isSafe := row.wantErr == ErrNotApplied || row.wantWindow > 0
				e, hasFailed := errors.AsType[*Error](err)
				if hasFailed && (e.RepeatWithin != row.wantWindow || e.RetrySafe != isSafe) {
					t.Errorf("RepeatWithin is %v, and RetrySafe %v", e.RepeatWithin, e.RetrySafe)
				}
			}, met(status, func(r *http.Request) *http.Response {
				switch {
				case strings.HasSuffix(r.URL.Path, fenceAction):
					wasFenced.Store(true)
					return row.fence(r)
				case wasFenced.Load():
					return succeeds(r)
				}
				return nil
			}))
		})
	}
}
