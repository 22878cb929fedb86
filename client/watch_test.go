package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// watchedNode is a node of a cluster that has reached op 9, and has the keys a and b.
type watchedNode struct {
	cluster  string
	isBehind bool // it forwards linearizable reads, and never reaches their index itself
	stream   step // serves /v1/watch
}

func (n watchedNode) start(t *testing.T) *node {
	started := newNode(t, func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.URL.Path == "/v1/watch":
			return n.stream(w, r)
		case n.isBehind && r.URL.Query().Has("min_index"):
			timeout, _ := time.ParseDuration(r.Header.Get("Drystone-Timeout"))
			ctxtime.Sleep(r.Context(), timeout)
			return fails(503, "timeout", "not_applied")(w, r)
		case r.URL.Path == "/v1/kv":
			return page(200, `{"keys":[{"key":"a"},{"key":"b"}],"index":9}`,
				"Drystone-Index", "9", "Drystone-Op", "9")(w, r)
		}
		return says(200, `{"value":"v","revision":"r1"}`, "ETag", `"r1"`)(w, r)
	})
	started.about.Store(`{"cluster_id":"` + n.cluster + `","node_id":1,"health":"ok"}`)
	return started
}

// watchNodes runs a test in virtual time, with a client of the nodes that begins at the first.
func watchNodes(
	t *testing.T, nodes []watchedNode, test func(context.Context, *testing.T, *Client),
) {
	t.Helper()
	overPipes(t, func(t *testing.T) {
		var endpoints []string
		for _, n := range nodes {
			endpoints = append(endpoints, n.start(t).URL)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		test(ctx, t, newClient(t, DefaultTimeout, endpoints...))
	})
}

// sendLines sends a part of a stream, and reports whether the client is still connected.
func sendLines(w http.ResponseWriter, r *http.Request, lines string) bool {
	io.WriteString(w, lines)
	return http.NewResponseController(w).Flush() == nil && r.Context().Err() == nil
}

func putEvent(op int, key, value string) string {
	return fmt.Sprintf("id: %d\nevent: put\ndata: {\"key\":%q,\"value\":%q}\n\n", op, key, value)
}

// sendsPut sends one change at op 10, and then only comments.
func sendsPut(key string) step {
	return func(w http.ResponseWriter, r *http.Request) bool {
		for lines := putEvent(10, key, ""); sendLines(w, r, lines); lines = ":\n\n" {
			ctxtime.Sleep(r.Context(), 10*time.Second)
		}
		return true
	}
}

// sendsNothing accepts a watch, and ends it after 20 s, like a node that applies no entries.
func sendsNothing(w http.ResponseWriter, r *http.Request) bool {
	sendLines(w, r, "id: "+r.Header.Get("Last-Event-ID")+"\n\n")
	ctxtime.Sleep(r.Context(), 20*time.Second)
	return true
}

// sendsSlowProgress is a node that is far behind and advances. Only a heartbeat ends its stream.
func sendsSlowProgress(w http.ResponseWriter, r *http.Request) bool {
	op, _ := strconv.Atoi(r.Header.Get("Last-Event-ID"))
	for lines := fmt.Sprintf("id: %d\n\n", op+1); sendLines(w, r, lines); lines = ":\n\n" {
		ctxtime.Sleep(r.Context(), 20*time.Second)
		if r.URL.Query().Has("heartbeat") {
			break
		}
	}
	return true
}

func firstEvent(ctx context.Context, c *Client) (Event, error) {
	for e, err := range c.Watch(ctx, WatchOptions{After: "1"}) {
		return e, err
	}
	return Event{}, errors.New("the watch has ended without an error")
}

func TestWatchChoosesNode(t *testing.T) {
	compacted := watchedNode{"c", false, fails(410, codeCompacted, "not_applied")}
	healthy := watchedNode{"c", false, sendsPut("own")}
	foreign := watchedNode{"other", false, sendsPut("foreign")}
	stopped := watchedNode{"c", true, sendsNothing}
	var wasCut atomic.Bool
	cutOnce := watchedNode{"c", false, func(w http.ResponseWriter, r *http.Request) bool {
		if !wasCut.Swap(true) {
			return sendLines(w, r, ":\n\n")
		}
		return healthy.stream(w, r)
	}}
	for name, test := range map[string]struct {
		nodes []watchedNode
		code  string // of the error; "": the event of the healthy node
	}{
		"behind":              {nodes: []watchedNode{stopped, healthy}},
		"behind, advancing":   {nodes: []watchedNode{{"c", true, sendsSlowProgress}, healthy}},
		"ends every stream":   {nodes: []watchedNode{{"c", false, sendsNothing}, healthy}},
		"refuses every watch": {nodes: []watchedNode{{"c", false, fails(503, "timeout", "")}, healthy}},
		"all behind":          {[]watchedNode{stopped, stopped}, "timeout"},

		"compacted, foreign":          {[]watchedNode{compacted, foreign}, codeCompacted},
		"compacted, foreign, healthy": {nodes: []watchedNode{compacted, foreign, healthy}},
		"compacted, cut once":         {nodes: []watchedNode{compacted, cutOnce}},
		"compacted, behind":           {[]watchedNode{compacted, stopped}, codeCompacted},
		"compacted, behind, healthy":  {nodes: []watchedNode{compacted, stopped, healthy}},
	} {
		check := func(ctx context.Context, t *testing.T, c *Client) {
			began := time.Now()
			e, err := firstEvent(ctx, c)
			isWanted := e.Key == "own" && test.code == ""
			if test.code != "" {
				isWanted = errors.Is(err, &Error{Code: test.code})
			}
			if took := time.Since(began); !isWanted || took > 30*time.Second {
				t.Errorf("after %v, the watch yields %q and %v", took, e.Key, err)
			}
		}
		t.Run(name, func(t *testing.T) { watchNodes(t, test.nodes, check) })
	}
}

// A node falls far behind under an open stream, which it keeps as long as it advances.
func TestWatchLeavesNodeThatFallsBehind(t *testing.T) {
	overPipes(t, func(t *testing.T) {
		current := watchedNode{"c", false, sendsSlowProgress}.start(t)
		behind := watchedNode{"c", true, sendsSlowProgress}.start(t)
		healthy := watchedNode{"c", false, sendsPut("own")}.start(t)
		began := time.Now()
		falling := newNode(t, func(w http.ResponseWriter, r *http.Request) bool {
			if time.Since(began) < time.Second {
				current.ServeHTTP(w, r)
			} else {
				behind.ServeHTTP(w, r)
			}
			return true
		})
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		e, err := firstEvent(ctx, newClient(t, DefaultTimeout, falling.URL, healthy.URL))
		if e.Key != "own" {
			t.Errorf("the watch yields %q and %v", e.Key, err)
		}
	})
}

// The address at which a lock was seen may lead to another cluster when its key is watched.
func TestLockWatchAvoidsOtherCluster(t *testing.T) {
	nodes := []watchedNode{{"c", false, sendsNothing}, {"other", false, sendsPut("lock")}}
	watchNodes(t, nodes, func(ctx context.Context, t *testing.T, c *Client) {
		if _, err := c.ListKeys(ctx, ListOptions{}); err != nil {
			t.Fatal(err)
		}
		w := lockWatch{client: c, name: "lock", ttl: DefaultLockTTL}
		if w.listen(ctx, Meta{Endpoint: c.Endpoints()[1], Op: 1}, "holder") {
			t.Error("a change in another cluster has ended the lock")
		}
	})
}

// The node's history reaches back to the listing for only a second, and the listing takes minutes.
func TestWatchListOutlastsHistory(t *testing.T) {
	var began time.Time
	stream := func(w http.ResponseWriter, r *http.Request) bool {
		if time.Since(began) > time.Second {
			return fails(410, codeCompacted, "not_applied")(w, r)
		}
		for op := 10; sendLines(w, r, putEvent(op, "c", "")); op++ {
			ctxtime.Sleep(r.Context(), 30*time.Second)
		}
		return true
	}
	nodes := []watchedNode{{"c", false, stream}}
	watchNodes(t, nodes, func(ctx context.Context, t *testing.T, c *Client) {
		began = time.Now()
		var got []string
		for e, err := range c.Watch(ctx, WatchOptions{List: true}) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, e.Key+e.ID)
			if e.ID == "" {
				time.Sleep(time.Minute)
			}
			if e.ID == "15" {
				break
			}
		}
		want := []string{"a", "b", "9", "c10", "c11", "c12", "c13", "c14", "c15"}
		if !slices.Equal(got, want) {
			t.Errorf("the events are %q", got)
		}
	})
}

// A full buffer stops the stream without ending it, and the stream ends with the caller's loop.
func TestWatchListBoundsItsBuffer(t *testing.T) {
	const valueBytes = 1 << 20
	const limit = 16 + 2 // the buffer, an event that waits for space, and one in transit
	var sent, opened, open atomic.Int64
	stream := func(w http.ResponseWriter, r *http.Request) bool {
		opened.Add(1)
		open.Add(1)
		defer open.Add(-1)
		value := strings.Repeat("v", valueBytes)
		for op := 10; op < 100 && sendLines(w, r, putEvent(op, "c", value)); op++ {
			sent.Add(1)
		}
		return true
	}
	nodes := []watchedNode{{"c", false, stream}}
	watchNodes(t, nodes, func(ctx context.Context, t *testing.T, c *Client) {
		for e, err := range c.Watch(ctx, WatchOptions{List: true}) {
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * watchSilence)
			if n := sent.Load(); e.ID == "" && (n == 0 || n > limit) {
				t.Errorf("the client has taken %d MiB during the listing", n)
			}
			if e.ID == "12" {
				break
			}
		}
		synctest.Wait()
		if opened.Load() != 1 || open.Load() != 0 {
			t.Errorf("%d streams were opened, and %d are still open", opened.Load(), open.Load())
		}
	})
}

// A stream that has failed during the listing is opened again after it.
func TestWatchListResumesFailedStream(t *testing.T) {
	var isListed atomic.Bool
	stream := func(w http.ResponseWriter, r *http.Request) bool {
		switch last := r.Header.Get("Last-Event-ID"); {
		case last == "9":
			return sendLines(w, r, putEvent(10, "c", ""))
		case last == "10" && isListed.Load():
			return sendLines(w, r, putEvent(11, "c", ""))
		}
		return fails(403, "forbidden", "not_applied")(w, r)
	}
	nodes := []watchedNode{{"c", false, stream}}
	watchNodes(t, nodes, func(ctx context.Context, t *testing.T, c *Client) {
		got := ""
		for e, err := range c.Watch(ctx, WatchOptions{List: true}) {
			time.Sleep(time.Second)
			isListed.Store(e.ID != "")
			got += e.Key + e.ID + " "
			if err != nil && !errors.Is(err, ErrForbidden) {
				t.Error(err)
			}
		}
		if got != "a b 9 c10 c11  " {
			t.Errorf("the events are %q", got)
		}
	})
}

// A context that ends stops the events, although more are buffered.
func TestWatchListEndsWithContext(t *testing.T) {
	nodes := []watchedNode{{"c", false, sendsPut("c")}}
	watchNodes(t, nodes, func(ctx context.Context, t *testing.T, c *Client) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var last error
		for e, err := range c.Watch(ctx, WatchOptions{List: true}) {
			time.Sleep(time.Second)
			if e.Type == EventListed {
				cancel()
			}
			if e.Key == "c" {
				t.Error("an event has followed the end of the context")
			}
			last = err
		}
		if !errors.Is(last, context.Canceled) {
			t.Errorf("the watch ends with %v", last)
		}
	})
}

// A stream may also fail after the listing, while the caller is busy with an event. The outage may
// be over when the caller returns.
func TestWatchListOutlastsOutageOfBusyCaller(t *testing.T) {
	var isDown atomic.Bool
	stream := func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.Header.Get("Last-Event-ID") == "9":
			time.Sleep(time.Second) // the listing has ended by then
			isDown.Store(true)
			return sendLines(w, r, putEvent(10, "slow", ""))
		case isDown.Load():
			return fails(403, "forbidden", "not_applied")(w, r)
		}
		return sendLines(w, r, putEvent(11, "next", ""))
	}
	nodes := []watchedNode{{"c", false, stream}}
	watchNodes(t, nodes, func(ctx context.Context, t *testing.T, c *Client) {
		for e, err := range c.Watch(ctx, WatchOptions{List: true}) {
			switch {
			case err != nil:
				t.Fatal(err)
			case e.Key == "slow":
				time.Sleep(time.Minute)
				isDown.Store(false)
			case e.Key == "next":
				return
			}
		}
	})
}

// wrappedTransport hides the settings of a transport, as a tracing library's wrapper does.
type wrappedTransport struct{ http.RoundTripper }

// Under a limit on connections, an early stream must not block the reads of the listing.
func TestWatchListUnderConnectionLimit(t *testing.T) {
	for name, c := range map[string]struct {
		limit     int
		isWrapped bool
	}{
		"one connection": {limit: 1},
		"two watches":    {limit: 2},
		"hidden limit":   {limit: 1, isWrapped: true},
	} {
		t.Run(name, func(t *testing.T) {
			overPipes(t, func(t *testing.T) {
				n := watchedNode{"c", false, sendsPut("c")}.start(t)
				h := httpOf(t)
				h.Transport.(*http.Transport).MaxConnsPerHost = c.limit
				if c.isWrapped {
					t.Cleanup(h.Transport.(*http.Transport).CloseIdleConnections)
					h.Transport = wrappedTransport{h.Transport}
				}
				client, err := New(Options{Endpoints: []string{n.URL}, HTTP: h})
				if err != nil {
					t.Fatal(err)
				}
				defer client.Close()
				var watches sync.WaitGroup
				for range c.limit {
					watches.Go(func() { listSlowlyUntil(t, client, "c") })
				}
				watches.Wait()
			})
		})
	}
}

// listSlowlyUntil watches with List until a key has changed, and takes a second for each event.
func listSlowlyUntil(t *testing.T, c *Client, key string) {
	for e, err := range c.Watch(t.Context(), WatchOptions{List: true}) {
		if err != nil {
			t.Error(err)
		}
		if e.Key == key {
			return
		}
		time.Sleep(time.Second)
	}
}
