package client

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"
)

func refusing(status int, code string) func(*http.Request) *http.Response {
	return func(*http.Request) *http.Response {
		return told(status, `{"code":"`+code+`","outcome":"not_applied","retry_safe":true}`)
	}
}

// While a release is rolled out, a node may lack an operation that others have.
func TestSomeNodesLackIt(t *testing.T) {
	lacks, needs := refusing(404, "not_found"), refusing(503, "needs_upgrade")
	for name, c := range map[string]struct {
		first, others func(*http.Request) *http.Response
		want          error
	}{
		"the first one": {lacks, healthy, nil},
		"some, and the others must not do it yet": {lacks, needs, ErrNeedsUpgrade},
		"the others": {needs, lacks, ErrNeedsUpgrade},
		"all":        {lacks, lacks, &Error{Code: "not_found"}},
	} {
		h := threeNodes("ok", c.first)
		for _, host := range []string{"b:1", "c:1"} {
			about, others := h[host], c.others
			h[host] = func(r *http.Request) *http.Response {
				if r.URL.Path == "/v1/status" {
					return about(r)
				}
				return others(r)
			}
		}
		inVirtualTime(t, h, Options{Endpoints: []string{"a:1"}}, func(t *testing.T, client *Client) {
			for _, call := range []func(context.Context, string, any, any) error{client.Write, client.Read} {
				began := time.Now()
				err := call(t.Context(), "book", nil, nil)
				if took := time.Since(began); !errors.Is(err, c.want) || took > 2*upgradeTimeout {
					t.Errorf("%s: %v after %v", name, err, took)
				}
			}
		})
	}
}

// A call that waits does so as long as its caller, or for the client's timeout if that has no
// deadline.
func TestCallsWaitAsTheirCallers(t *testing.T) {
	asked := 0
	nothing := func(r *http.Request) *http.Response {
		asked++
		d, _ := time.ParseDuration(r.Header.Get("Drystone-Timeout"))
		time.Sleep(d)
		a := refusing(503, "not_ready")(r)
		a.Header.Set("Retry-After", "1")
		return a
	}
	h := hosts{"a:1": met(`{"cluster_id":"c","node_id":1,"health":"ok"}`, nothing)}
	o := Options{Endpoints: []string{"a:1"}, Timeout: 4 * time.Second}
	inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
		for limit, want := range map[time.Duration]time.Duration{
			time.Minute: time.Minute, time.Second: time.Second, 0: o.Timeout,
		} {
			ctx, cancel := t.Context(), context.CancelFunc(func() {})
			if limit > 0 {
				ctx, cancel = context.WithTimeout(ctx, limit)
			}
			began := time.Now()
			asked = 0
			err := c.Write(ctx, "take", nil, nil)
			took := time.Since(began)
			cancel()
			if !errors.Is(err, ErrNotReady) || !errors.Is(err, ErrNotApplied) || took > want ||
				took < want*9/10-shortestAttempt || errors.Is(err, context.DeadlineExceeded) != (limit > 0) {
				t.Errorf("with %v: %v after %v", limit, err, took)
			}
			if asked > 5 {
				t.Errorf("with %v, the node was asked %d times", limit, asked)
			}
		}
	})
}
