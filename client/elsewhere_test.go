package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

func healthy(*http.Request) *http.Response { return told(200, `{"size":1,"index":5}`) }

// threeNodes returns the hosts of a cluster of three nodes that know each other. health is that of
// the first.
func threeNodes(health string, first func(*http.Request) *http.Response) hosts {
	about := func(id int, health string) string {
		return fmt.Sprintf(`{"cluster_id":"c","node_id":%d,"health":%q,"reason":"as it is","members":[`+
			`{"id":1,"http":"a:1"},{"id":2,"http":"b:1"},{"id":3,"http":"c:1"}]}`, id, health)
	}
	return hosts{
		"a:1": met(about(1, health), first), "b:1": met(about(2, "ok"), healthy),
		"c:1": met(about(3, "ok"), healthy),
	}
}

// A client knows one endpoint, which names the others and then hangs. It must not use up the time
// in which the others would answer.
func TestOneEndpointLeavesTimeForOthers(t *testing.T) {
	atItsDeadline := func(r *http.Request) *http.Response {
		d, _ := time.ParseDuration(r.Header.Get("Drystone-Timeout"))
		ctxtime.Sleep(r.Context(), d)
		return told(503, `{"code":"no_leader","outcome":"not_applied","retry_safe":true}`)
	}
	for name, first := range map[string]func(*http.Request) *http.Response{
		"silent": silent, "refusing late": atItsDeadline,
	} {
		o := Options{Endpoints: []string{"a:1"}}
		inVirtualTime(t, threeNodes("ok", first), o, func(t *testing.T, c *Client) {
			began := time.Now()
			got, err := push(c, "")
			took := time.Since(began)
			if err != nil || got.Endpoint == "http://a:1" || took > 4*time.Second {
				t.Errorf("%s: %+v after %v, %v", name, got, took, err)
			}
		})
	}
}

// A node that reports that it can't serve requests is asked after all others.
func TestUselessNodesComeLast(t *testing.T) {
	for _, health := range []string{"no_leader", "quarantined"} {
		asked := 0
		h := threeNodes(health, func(*http.Request) *http.Response {
			asked++
			return told(200, `{"size":1,"index":5}`)
		})
		o := Options{Endpoints: []string{"a:1", "b:1"}} // one that is quarantined names no others
		inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
			if got, err := push(c, ""); err != nil || asked != 0 {
				t.Errorf("%s: %+v, %v", health, got, err)
			}
			if _, err := c.Status(t.Context(), StatusOptions{}); err != nil {
				t.Error(err)
			}
		})
		h["b:1"], h["c:1"] = silent, silent
		inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
			if got, err := push(c, ""); err != nil || got.Endpoint != "http://a:1" {
				t.Errorf("%s, alone: %+v, %v", health, got, err)
			}
		})
	}
}

// There may be several nodes behind one address, and one of them hangs. So the address is asked
// again.
func TestOneAddressIsAskedAgain(t *testing.T) {
	var asked atomic.Int64
	balancer := met(`{"cluster_id":"c","node_id":1,"health":"ok"}`, func(*http.Request) *http.Response {
		if asked.Add(1) == 1 {
			return nil
		}
		return told(200, `{"size":1,"index":5}`)
	})
	o := Options{Endpoints: []string{"a:1"}, Fixed: true}
	inVirtualTime(t, hosts{"a:1": balancer}, o, func(t *testing.T, c *Client) {
		if got, err := push(c, ""); err != nil || asked.Load() != 2 {
			t.Errorf("%+v after %d requests, %v", got, asked.Load(), err)
		}
	})
}

// If a caller gives up a call because a node was silent for long, the next call goes to another
// node.
func TestLeavingASilentNode(t *testing.T) {
	o := Options{Endpoints: []string{"a:1"}}
	inVirtualTime(t, threeNodes("ok", silent), o, func(t *testing.T, c *Client) {
		for i := range 3 {
			ctx, cancel := context.WithCancel(t.Context())
			timer := time.AfterFunc(2*time.Second, cancel)
			_, err := c.Push(ctx, "a", [][]byte{nil}, PushOptions{})
			timer.Stop()
			cancel()
			if (i == 0) != errors.Is(err, context.Canceled) || i > 0 && err != nil {
				t.Errorf("call %d: %v", i, err)
			}
		}
	})
}

// A server that answers 200 with JSON may still not be a drystone node. Then a write was not
// applied.
func TestPoliteStrangers(t *testing.T) {
	const about = `{"cluster_id":"c","node_id":1,"health":"ok"}`
	bare := func(status int, body string) func(*http.Request) *http.Response {
		return func(*http.Request) *http.Response {
			a := told(status, body)
			a.Header.Del("Drystone-Index")
			return a
		}
	}
	ok := `{"status":"ok"}`
	for name, c := range map[string]struct {
		host func(*http.Request) *http.Response
		is   error
	}{
		"from the start": {bare(200, ok), ErrNotApplied},
		"with our header": {
			func(*http.Request) *http.Response { return told(200, ok) }, ErrNotApplied,
		},
		"later":              {met(about, bare(200, ok)), ErrUnknown},
		"with no content":    {met(about, bare(204, "")), ErrUnknown},
		"with its own words": {met(about, bare(200, `{"size":1}`)), ErrUnknown},
	} {
		o := Options{Endpoints: []string{"a:1"}}
		inVirtualTime(t, hosts{"a:1": c.host}, o, func(t *testing.T, client *Client) {
			_, pushed := push(client, "")
			_, deleted := client.DeleteStack(t.Context(), "a", WriteOptions{})
			_, removed := client.RemoveMember(t.Context(), 2)
			for _, err := range []error{pushed, deleted, removed} {
				var e *Error
				if !errors.As(err, &e) || e.Code != CodeNotDrystone || !errors.Is(err, c.is) ||
					!strings.Contains(e.Next, "address") {
					t.Errorf("%s: %v", name, err)
				}
			}
		})
	}
}

// If an answer is incomplete, the client repeats the request, also to its only endpoint.
func TestHalfAnAnswer(t *testing.T) {
	asked := 0
	node := met(`{"cluster_id":"c","node_id":1,"health":"ok"}`, func(*http.Request) *http.Response {
		if asked++; asked == 1 {
			return told(200, `{"size":1,"in`)
		}
		return told(200, `{"size":1,"index":5}`)
	})
	inVirtualTime(t, hosts{"a:1": node}, Options{Endpoints: []string{"a:1"}},
		func(t *testing.T, c *Client) {
			if got, err := push(c, ""); err != nil || got.Size != 1 || asked != 2 {
				t.Errorf("%+v after %d requests, %v", got, asked, err)
			}
		})
}

// An error can also be the remembered answer to an earlier request with the same key.
func TestReplayedError(t *testing.T) {
	n := newNode(t, says(404, `{"code":"no_such_stack","title":"T","detail":"D.","outcome":"applied"}`,
		"Content-Type", "application/problem+json", "Idempotency-Replayed", "true"))
	var e *Error
	if _, err := push(newClient(t, soon, n.URL), "k"); !errors.As(err, &e) || !e.Replayed {
		t.Errorf("%+v", e)
	}
}
