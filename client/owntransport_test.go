package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// withoutHooks is a transport that calls no hook of package httptrace. It answers for the status
// itself.
type withoutHooks func(*http.Request) (*http.Response, error)

func (f withoutHooks) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/v1/status" {
		return told(200, `{"cluster_id":"c","node_id":1,"health":"ok"}`), nil
	}
	return f(r)
}

func withHTTP(t *testing.T, h *http.Client, test func(*testing.T, *Client)) {
	synctest.Test(t, func(t *testing.T) {
		c, err := New(Options{Endpoints: []string{"a:1"}, Fixed: true, HTTP: h})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		test(t, c)
	})
}

func TestOwnTransportWithoutHooksGetsTheTrueOutcome(t *testing.T) {
	for _, x := range []struct {
		bytes     int
		readsBody bool
		want      string
	}{{10, true, OutcomeUnknown}, {0, false, OutcomeUnknown}, {10, false, OutcomeNotApplied}} {
		breaks := withoutHooks(func(r *http.Request) (*http.Response, error) {
			if x.readsBody {
				io.ReadAll(r.Body)
			}
			return nil, io.ErrUnexpectedEOF
		})
		withHTTP(t, &http.Client{Transport: breaks}, func(t *testing.T, c *Client) {
			if _, err := c.do(t.Context(), keyedWrite(x.bytes)); err == nil || err.Outcome != x.want {
				t.Errorf("%+v: %v", x, err)
			}
		})
	}
}

func TestOwnTransportCannotReadTheBufferAfterTheCall(t *testing.T) {
	var body io.Reader
	keeps := withoutHooks(func(r *http.Request) (*http.Response, error) {
		body = r.Body
		return told(413, `{"code":"value_too_large","outcome":"not_applied"}`), nil
	})
	withHTTP(t, &http.Client{Transport: keeps}, func(t *testing.T, c *Client) {
		c.do(t.Context(), keyedWrite(100_000))
		if late, err := io.ReadAll(body); len(late) > 0 || err == nil {
			t.Errorf("%d bytes were read after the call: %v", len(late), err)
		}
		small := keyedWrite(1)
		c.do(t.Context(), small)
		small.body[0] = 'x'
		if late, _ := io.ReadAll(body); string(late) == "x" {
			t.Error("a small buffer was read after the call")
		}
	})
}

func TestOwnTransportPanicsInTheCaller(t *testing.T) {
	panics := withoutHooks(func(*http.Request) (*http.Response, error) { panic("unexpected request") })
	withHTTP(t, &http.Client{Transport: panics}, func(t *testing.T, c *Client) {
		defer func() {
			if got := recover(); got != "unexpected request" {
				t.Errorf("recovered %v", got)
			}
		}()
		c.do(t.Context(), keyedWrite(0))
	})
}

// refusesAtItsTimeout is a node without a leader.
func refusesAtItsTimeout(r *http.Request) *http.Response {
	timeout, _ := time.ParseDuration(r.Header.Get("Drystone-Timeout"))
	ctxtime.Sleep(r.Context(), timeout)
	if r.Context().Err() != nil {
		return nil
	}
	return told(503, `{"code":"no_leader","outcome":"not_applied","retry_safe":true}`)
}

func TestOwnTimeoutKeepsARefusal(t *testing.T) {
	h := &http.Client{Transport: threeNodes("ok", refusesAtItsTimeout), Timeout: 4 * time.Second}
	withHTTP(t, h, func(t *testing.T, c *Client) {
		if _, err := push(c, ""); !errors.Is(err, ErrNoLeader) || !errors.Is(err, ErrNotApplied) {
			t.Errorf("got %v", err)
		}
	})
}

func TestOwnTimeoutLeavesALongPollTimeToCommit(t *testing.T) {
	const wait = 10 * time.Second
	for _, spare := range []time.Duration{0, time.Millisecond, time.Second / 10, time.Second} {
		var timeout time.Duration
		node := withoutHooks(func(r *http.Request) (*http.Response, error) {
			timeout, _ = time.ParseDuration(r.Header.Get("Drystone-Timeout"))
			return told(200, `{}`), nil
		})
		withHTTP(t, &http.Client{Transport: node, Timeout: wait + spare}, func(t *testing.T, c *Client) {
			c.Reserve(t.Context(), "jobs", ReserveOptions{Wait: wait})
			isTooLate := spare == time.Second && timeout >= spare // for a refusal to arrive
			if timeout < 900*time.Millisecond || isTooLate {
				t.Errorf("with %v beyond the wait, the node has %v to commit", spare, timeout)
			}
		})
	}
}

func TestCallByNameAwaitsTheRefusalOfACutOffNode(t *testing.T) {
	h := threeNodes("no_leader", refusesAtItsTimeout)
	h["b:1"] = met(`{"cluster_id":"c","node_id":2,"health":"ok"}`, func(*http.Request) *http.Response {
		return told(400, `{"code":"bad_request","outcome":"not_applied"}`)
	})
	inVirtualTime(t, h, Options{Endpoints: []string{"a:1"}}, func(t *testing.T, c *Client) {
		c.verifyEndpoint(t.Context(), c.pool.all[0], time.Hour)
		if err := c.Write(t.Context(), "add", 1, nil); !errors.Is(err, ErrNotApplied) {
			t.Errorf("got %v", err)
		}
	})
}

// A context cancels its children one by one, so a connection may close before its call has ended.
func TestCancelledCallsShareAContext(t *testing.T) {
	const calls = 300
	w := &world{rate: 1e9, behaviors: []behavior{serves}, delay: time.Second, ownPool: true}
	inWorld(t, w, func(t *testing.T, c *Client) {
		keyless := call{method: http.MethodPost, path: "/v1/call", write: true}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(1500*time.Millisecond, cancel)
		var all sync.WaitGroup
		for range calls {
			all.Go(func() {
				c.do(ctx, keyless) // opens a connection
				if _, err := c.do(ctx, keyless); !errors.Is(err, context.Canceled) {
					t.Errorf("got %v", err)
				}
			})
		}
		all.Wait()
	})
}
