package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// forgetful is a cluster that remembers the answers to keys for a while. The first answers to pops
// are lost.
type forgetful struct {
	keeps time.Duration

	mu    sync.Mutex // of the node, which may have a request and its hedge at once
	lost  int
	took  int                  // popped items; there is always another one
	known map[string]time.Time // when a key was executed
}

func (f *forgetful) node() func(*http.Request) *http.Response {
	const about = `{"cluster_id":"c","node_id":1,"health":"ok","settings":{"request_retention_ms":%d}}`
	return met(fmt.Sprintf(about, f.keeps.Milliseconds()), func(r *http.Request) *http.Response {
		f.mu.Lock()
		defer f.mu.Unlock()
		key := r.Header.Get("Idempotency-Key")
		if at, ok := f.known[key]; !ok || time.Since(at) >= f.keeps {
			f.took++
			f.known[key] = time.Now()
		}
		if f.lost--; f.lost >= 0 {
			return nil
		}
		return told(200, fmt.Sprintf(`{"values":["%d"],"empty":false,"size":9}`, f.took))
	})
}

// Once the cluster may have forgotten a key, it would execute a repeated request again. So the
// client repeats it no more, and reports that the outcome is unknown.
func TestNoRepeatUnderAForgottenKey(t *testing.T) {
	for name, c := range map[string]struct {
		keeps time.Duration
		o     PopOptions
		took  string // "": unknown
	}{
		"kept for long":     {10 * time.Minute, PopOptions{}, "1"},
		"kept for a moment": {3 * time.Second, PopOptions{}, ""},
		"a long wait":       {3 * time.Second, PopOptions{Wait: 8 * time.Second}, ""},
		"under a given key": {
			10 * time.Minute, PopOptions{Wait: time.Hour, WriteOptions: WriteOptions{Key: "k"}}, "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := &forgetful{keeps: c.keeps, lost: 1, known: map[string]time.Time{}}
			h, o := hosts{"a:1": f.node()}, Options{Endpoints: []string{"a:1"}}
			inVirtualTime(t, h, o, func(t *testing.T, client *Client) {
				got, err := client.Pop(t.Context(), "a", c.o)
				if f.took != 1 {
					t.Errorf("%d items were taken, and %q came, %v", f.took, got.Values, err)
				}
				if c.took != "" {
					if err != nil || string(got.Values[0]) != c.took {
						t.Errorf("%q, %v", got.Values, err)
					}
					return
				}
				var e *Error
				if !errors.As(err, &e) || !errors.Is(err, ErrUnknown) || e.RetrySafe ||
					strings.Contains(e.Next, "same key") || e.RequestID == "" {
					t.Errorf("%+v", e)
				}
				if client.Retention() != c.keeps {
					t.Errorf("it keeps them for %v", client.Retention())
				}
			})
		})
	}
}

// The last repeat with a key must end before the cluster may forget the key.
func TestLastRepeatEndsInTime(t *testing.T) {
	const keeps = 8 * time.Second
	f := &forgetful{keeps: keeps, lost: 9, known: map[string]time.Time{}}
	h, o := hosts{"a:1": f.node()}, Options{Endpoints: []string{"a:1"}, Timeout: time.Minute}
	inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
		c.Retention()
		began := time.Now()
		if _, err := c.Pop(t.Context(), "a", PopOptions{}); !errors.Is(err, ErrUnknown) {
			t.Error(err)
		}
		if took := time.Since(began); f.took != 1 || f.lost < 8 && took > keeps {
			t.Errorf("%d items were taken; it ended after %v", f.took, took)
		}
	})
}

// The client splits a long wait into parts. Each has a key of its own, since "empty" is a final
// answer. So a node that hangs costs only one part of the wait.
func TestWaitInParts(t *testing.T) {
	const wait = 10 * time.Minute
	var keys []string
	began, there := time.Time{}, 5*time.Minute
	waits := met(`{"cluster_id":"c","node_id":2,"health":"ok"}`, func(r *http.Request) *http.Response {
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		asked := waitAsked(r)
		if left := there - time.Since(began); left <= asked {
			time.Sleep(max(0, left))
			return told(200, `{"values":["1"],"empty":false,"size":0}`)
		}
		time.Sleep(asked)
		if len(keys)%2 == 0 {
			return told(404, `{"code":"no_such_stack","outcome":"applied"}`)
		}
		return told(200, `{"values":[],"empty":true,"size":0}`)
	})
	hangs := met(`{"cluster_id":"c","node_id":1,"health":"ok"}`, silent)
	h := hosts{"a:1": hangs, "b:1": waits}
	o := Options{Endpoints: []string{"a:1", "b:1"}, Fixed: true}
	inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
		began = time.Now()
		got, err := c.Pop(t.Context(), "a", PopOptions{Wait: wait})
		if took := time.Since(began); err != nil || len(got.Values) != 1 || took != there {
			t.Errorf("%q after %v, %v", got.Values, took, err)
		}
		for i, k := range keys[1:] {
			if k == keys[i] {
				t.Errorf("part %d has the key of the one before", i+1)
			}
		}

		keys, there = nil, 24*time.Hour
		began = time.Now()
		got, err = c.Pop(t.Context(), "a", PopOptions{Wait: wait})
		if took := time.Since(began); err == nil && !got.Empty ||
			err != nil && !errors.Is(err, ErrNoSuchStack) || took != wait {
			t.Errorf("%q after %v, %v", got.Values, took, err)
		}

		// With the caller's own key, the call has one answer, so the wait is not split.
		keys = nil
		o := PopOptions{Wait: wait, WriteOptions: WriteOptions{Key: "k"}}
		if got, err = c.Pop(t.Context(), "a", o); err != nil || !got.Empty || len(keys) != 1 {
			t.Errorf("%q with %d requests, %v", got.Values, len(keys), err)
		}

		// If the context ends before the wait, the answer still comes in time.
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		got, err = c.Pop(ctx, "a", PopOptions{Wait: wait})
		if err != nil && !errors.Is(err, ErrNoSuchStack) {
			t.Errorf("%q, %v", got.Values, err)
		}
	})
}
