package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// reloadingProxy stands before a node. While status is not 0, it answers with that by itself.
type reloadingProxy struct {
	node   *node
	status atomic.Int64
}

func (p *reloadingProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if status := p.status.Load(); status != 0 {
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(int(status))
		return
	}
	p.node.ServeHTTP(w, r)
}

func (p *reloadingProxy) reload(status int, duration time.Duration) {
	p.status.Store(int64(status))
	time.AfterFunc(duration, func() { p.status.Store(0) })
}

func TestProxyAnswerIsTransientAfterNode(t *testing.T) {
	for _, status := range []int{200, 302, 400, 401, 403, 404, 410, 421, 500} {
		overPipes(t, func(t *testing.T) {
			p := &reloadingProxy{node: newNode(t, pushed)}
			c := newClient(t, DefaultTimeout, serve(t, p).URL)
			p.reload(status, time.Second)
			if _, err := push(c, ""); !errors.Is(err, &Error{Code: CodeNotDrystone}) {
				t.Errorf("%d at the first contact: %v", status, err)
			}
			time.Sleep(2 * time.Second)
			if _, err := push(c, ""); err != nil {
				t.Fatal(err)
			}
			p.reload(status, 3*time.Second)
			if _, err := push(c, ""); err != nil {
				t.Errorf("%d during a call: %v", status, err)
			}

			// Work and Lock retry beyond the timeout of a call, with the same idempotency key.
			p.reload(status, 2*DefaultTimeout+time.Second)
			keys := map[string]bool{}
			err := retry(t.Context(), nil, func(o WriteOptions) error {
				keys[o.Key] = true
				_, err := c.Push(t.Context(), "a", [][]byte{nil}, PushOptions{WriteOptions: o})
				return err
			})
			if err != nil || len(keys) != 2 {
				t.Errorf("%d during several calls: %v, with the keys %v", status, err, keys)
			}
		})
	}
}

func TestProxyRefusesWatch(t *testing.T) {
	for refusal, want := range map[time.Duration]int{DefaultTimeout / 2: 0, time.Hour: 403} {
		overPipes(t, func(t *testing.T) {
			began := time.Now()
			var refusals [2]atomic.Int64
			var endpoints []string
			for i := range refusals {
				endpoints = append(endpoints, newNode(t, func(w http.ResponseWriter, r *http.Request) bool {
					switch {
					case r.URL.Path != "/v1/watch":
						return says(200, `{"keys":[]}`)(w, r)
					case time.Since(began) < refusal:
						refusals[i].Add(1)
						return page(403, "this path is not allowed")(w, r)
					}
					return says(200, "id: 1\nevent: put\ndata: {\"key\":\"k\"}\n\n")(w, r)
				}).URL)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for _, err := range newClient(t, DefaultTimeout, endpoints...).Watch(ctx, WatchOptions{}) {
				e, _ := errors.AsType[*Error](err)
				if (e == nil) != (want == 0) || e != nil && e.Status != want {
					t.Errorf("after a refusal of %v, the watch yields %v", refusal, err)
				}
				break
			}
			if refusals[0].Load() == 0 || refusals[1].Load() == 0 {
				t.Error("the watch has not tried both endpoints")
			}
		})
	}
}
