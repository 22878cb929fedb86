package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// listedNode is a node with the keys 0000, 0001 and so on, which takes a millisecond of virtual
// time to read one. It counts the concurrent reads.
type listedNode struct {
	keys       int
	valueBytes int
	idleConns  int // the client's transport keeps so many; 0 means as many as the default pool
	// intercept may answer a request in the node's place. reads counts the reads that are under way.
	intercept func(w http.ResponseWriter, r *http.Request, reads int) bool

	mu                          sync.Mutex
	reads, maxReads, roundTrips int
}

func listedNames(from, to int) (names []string) {
	for i := from; i < to; i++ {
		names = append(names, fmt.Sprintf("%04d", i))
	}
	return names
}

// countRead adds change to the reads that are under way, and returns their number.
func (n *listedNode) countRead(change int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.reads == 0 {
		n.roundTrips++
	}
	n.reads += change
	n.maxReads = max(n.maxReads, n.reads)
	return n.reads
}

func (n *listedNode) serve(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path == "/v1/watch" {
		return sendsPut("changed")(w, r)
	}
	reads := 0
	isKey := strings.HasPrefix(r.URL.Path, "/v1/kv/")
	if isKey {
		n.countRead(1)
		time.Sleep(time.Millisecond / 2)
		reads = n.countRead(0)
		time.Sleep(time.Millisecond / 2)
		n.countRead(-1)
	}
	if n.intercept != nil && n.intercept(w, r, reads) {
		return true
	}
	if isKey {
		value := strings.Repeat("v", n.valueBytes)
		return page(200, value, "Content-Type", bytesType, "Drystone-Index", "9", "ETag", `"r1"`)(w, r)
	}
	names := listedNames(0, n.keys)
	names = names[slices.Index(names, r.URL.Query().Get("after"))+1:]
	var reply struct {
		Keys []Key
		Next string
	}
	if len(names) > listPage {
		names = names[:listPage]
		reply.Next = names[listPage-1]
	}
	for _, name := range names {
		reply.Keys = append(reply.Keys, Key{Key: name})
	}
	return page(200, string(marshal(reply)), "Drystone-Index", "9", "Drystone-Op", "9")(w, r)
}

// list returns the keys of a listing at the node, and the error that has ended it. It passes each
// key to visit, which reports whether to go on.
func (n *listedNode) list(
	t *testing.T, o WatchOptions, visit func(key string, cancel func()) bool,
) (keys []string, failure error) {
	overPipes(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		o.List = true
		c := newClient(t, DefaultTimeout, newNode(t, n.serve).URL)
		c.http.Transport.(*http.Transport).MaxIdleConnsPerHost = cmp.Or(n.idleConns, maxIdleConns)
		for e, err := range c.Watch(ctx, o) {
			if err != nil || e.Type == EventListed {
				failure = err
				return
			}
			keys = append(keys, e.Key)
			if len(e.Value) != n.valueBytes {
				t.Errorf("the key %s has %d bytes", e.Key, len(e.Value))
			}
			if !visit(e.Key, cancel) {
				return
			}
		}
	})
	return keys, failure
}

func visitAll(string, func()) bool { return true }

// Each read beyond the idle connections of a program's own transport would open a connection.
func TestWatchListStaysWithinIdleConnections(t *testing.T) {
	n := listedNode{keys: 100, idleConns: 3}
	if keys, err := n.list(t, WatchOptions{}, visitAll); len(keys) != 100 || n.maxReads != 3 {
		t.Errorf("%d keys took up to %d reads at a time: %v", len(keys), n.maxReads, err)
	}
	type wrapper struct{ http.RoundTripper }
	for name, c := range map[string]struct {
		transport http.RoundTripper
		want      int
	}{
		"the client's pool": {nil, maxIdleConns},
		"the default":       {http.DefaultTransport, 2},
		"a total limit":     {&http.Transport{MaxIdleConnsPerHost: 50, MaxIdleConns: 10}, 10},
		"a wrapper":         {wrapper{http.DefaultTransport}, 2},
	} {
		o := Options{Endpoints: []string{"127.0.0.1:1"}, HTTP: &http.Client{Transport: c.transport}}
		client, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		if got := client.idleConnsPerNode(); got != c.want {
			t.Errorf("%s keeps %d connections, not %d", name, got, c.want)
		}
		client.Close()
	}
}

func TestWatchListBatches(t *testing.T) {
	for name, c := range map[string]struct{ keys, valueBytes, maxReads, roundTrips int }{
		"few keys":      {keys: 7, valueBytes: 10, maxReads: 4, roundTrips: 3},
		"small values":  {keys: 2000, valueBytes: 10, maxReads: 32, roundTrips: 68},
		"medium values": {keys: 45, valueBytes: 100 << 10, maxReads: 10, roundTrips: 7},
		"large values":  {keys: 5, valueBytes: 2 << 20, maxReads: 1, roundTrips: 5},
	} {
		t.Run(name, func(t *testing.T) {
			n := listedNode{keys: c.keys, valueBytes: c.valueBytes}
			keys, err := n.list(t, WatchOptions{}, visitAll)
			if !slices.Equal(keys, listedNames(0, c.keys)) || err != nil {
				t.Errorf("the listing has %d keys, and ends with %v", len(keys), err)
			}
			if n.maxReads != c.maxReads || n.roundTrips != c.roundTrips {
				t.Errorf("%d round trips had up to %d reads, want %d and %d", n.roundTrips, n.maxReads,
					c.roundTrips, c.maxReads)
			}
		})
	}
}

// A read that is refused beside other reads is made again alone, and is not reported.
func TestWatchListRepeatsReadAlone(t *testing.T) {
	for _, isPersistent := range []bool{false, true} {
		n := listedNode{keys: 10}
		n.intercept = func(w http.ResponseWriter, r *http.Request, reads int) bool {
			if reads > 1 && r.URL.Path == "/v1/kv/0004" {
				return fails(403, "forbidden", "not_applied")(w, r)
			}
			return false
		}
		o := WatchOptions{Persistent: isPersistent, OnError: func(err error) { t.Error(err) }}
		keys, err := n.list(t, o, visitAll)
		if !slices.Equal(keys, listedNames(0, 10)) || err != nil {
			t.Errorf("the listing has the keys %q, and ends with %v", keys, err)
		}
	}
}

// A listing that fails has yielded all keys before the failure, and none after it.
func TestWatchListFails(t *testing.T) {
	forbidden := fails(403, "forbidden", "not_applied")
	withoutOp := page(200, `{"keys":[]}`, "Drystone-Index", "9")
	for name, c := range map[string]struct {
		target string // the request that fails
		reply  step
		keys   int
		want   error
	}{
		"first page":  {"/v1/kv?limit=1000", forbidden, 0, ErrForbidden},
		"no op":       {"/v1/kv?limit=1000", withoutOp, 0, ErrNeedsUpgrade},
		"second page": {"/v1/kv?after=0999", forbidden, 1000, ErrForbidden},
		"first key":   {"/v1/kv/0000", forbidden, 0, ErrForbidden},
		"later key":   {"/v1/kv/0040", forbidden, 40, ErrForbidden},
		"outage":      {"/v1/kv/0040", fails(503, "timeout", "not_applied"), 40, ErrNotApplied},
	} {
		t.Run(name, func(t *testing.T) {
			n := listedNode{keys: listPage + 1}
			n.intercept = func(w http.ResponseWriter, r *http.Request, _ int) bool {
				if strings.HasPrefix(r.URL.RequestURI(), c.target) {
					return c.reply(w, r)
				}
				return false
			}
			keys, err := n.list(t, WatchOptions{}, visitAll)
			if !slices.Equal(keys, listedNames(0, c.keys)) || !errors.Is(err, c.want) {
				t.Errorf("the listing has %d keys, and ends with %v", len(keys), err)
			}
		})
	}
}

// The keys of a batch that were read ahead are not yielded after the caller has left or cancelled.
func TestWatchListEndsWithinBatch(t *testing.T) {
	leave := func(key string, _ func()) bool { return key != "0040" }
	cancel := func(key string, cancel func()) bool {
		if key == "0040" {
			cancel()
		}
		return true
	}
	visits := map[error]func(string, func()) bool{nil: leave, context.Canceled: cancel}
	for want, visit := range visits {
		n := listedNode{keys: 100}
		keys, err := n.list(t, WatchOptions{}, visit)
		if !slices.Equal(keys, listedNames(0, 41)) || !errors.Is(err, want) {
			t.Errorf("the listing has %d keys, and ends with %v, want %v", len(keys), err, want)
		}
	}
}
