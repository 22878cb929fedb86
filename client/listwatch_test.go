package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// mirror is a copy of keys that is kept by the events of a watch.
type mirror struct {
	t      *testing.T
	values map[string]string
	last   map[string]int // revision of the last put of each key
}

func (m *mirror) apply(e client.Event) {
	switch e.Type {
	case client.EventPut:
		revision, _ := strconv.Atoi(strings.TrimPrefix(e.Revision, "r"))
		if revision <= m.last[e.Key] {
			m.t.Errorf("%s goes from revision %d to %d", e.Key, m.last[e.Key], revision)
		}
		m.values[e.Key], m.last[e.Key] = string(e.Value), revision
	case client.EventDelete:
		delete(m.values, e.Key)
	}
}

// Keys change all through a listing of two pages, ahead of it and behind it, and while the watch
// begins. The copy ends up equal, and no key goes back or has a change twice.
func TestListThenWatch(t *testing.T) {
	slow.Long(t)
	c := clientOfOneNode(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	const keys = 1100
	want := map[string]string{}
	name := func(i int) string { return fmt.Sprintf("k/%04d", i) }
	put := func(key, value string) client.Fields {
		want[key] = value
		return client.Fields{"do": "put", "key": key, "value": value}
	}
	do := func(steps ...client.Fields) {
		if _, err := c.Txn(ctx, client.Txn{Then: steps}, client.WriteOptions{}); err != nil {
			t.Error(err)
		}
	}
	for first := 0; first < keys; first += 100 {
		steps := []client.Fields{{"do": "put", "key": "other", "value": "x"}}
		for i := range 100 {
			steps = append(steps, put(name(first+i), "first"))
		}
		do(steps...)
	}

	// The writer takes a step for each tenth event, beside the listing, and goes on after it.
	steps, written := make(chan bool, keys), make(chan bool)
	go func() {
		defer close(written)
		random, n := rand.New(rand.NewPCG(1, 2)), 0
		change := func() {
			n++
			a, b := name(random.IntN(keys+50)), name(random.IntN(keys+50))
			if _, exists := want[b]; exists && a != b {
				delete(want, b)
				do(put(a, strconv.Itoa(n)), client.Fields{"do": "delete", "key": b})
			} else {
				do(put(a, strconv.Itoa(n)))
			}
		}
		for range steps {
			change()
		}
		for range 20 {
			change()
		}
		do(put("k/end", ""))
	}()
	got, listed, seen := mirror{t, map[string]string{}, map[string]int{}}, false, 0
	for e, err := range c.Watch(ctx, client.WatchOptions{Prefix: "k/", List: true}) {
		if err != nil {
			t.Fatal(err)
		}
		if e.Type == client.EventListed {
			listed = true
			close(steps)
		} else if seen++; !listed && seen%10 == 0 {
			steps <- true
		}
		if got.apply(e); (e.ID != "") != listed {
			t.Errorf("the ID of %+v does not fit its place", e)
		}
		if e.Key == "k/end" {
			break
		}
	}
	if <-written; !maps.Equal(got.values, want) {
		t.Errorf("the copy of %d keys differs from the %d that exist", len(got.values), len(want))
	}
}

// countedConn counts itself in open until it is closed.
type countedConn struct {
	*net.TCPConn
	open *atomic.Int64
}

func (c countedConn) Close() error {
	err := c.TCPConn.Close()
	if err == nil {
		c.open.Add(-1)
	}
	return err
}

func TestListingClosesItsConnections(t *testing.T) {
	address, stop := oneNode()
	t.Cleanup(stop)
	var open atomic.Int64
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		open.Add(1)
		return countedConn{conn.(*net.TCPConn), &open}, nil
	}
	own := &http.Client{Transport: &http.Transport{DialContext: dial, MaxIdleConnsPerHost: 100}}
	c, err := client.New(client.Options{Endpoints: []string{address}, Timeout: time.Minute, HTTP: own})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var steps []client.Fields
	for i := range 100 {
		steps = append(steps, client.Fields{"do": "put", "key": fmt.Sprint("k/", i), "value": "v"})
	}
	if _, err := c.Txn(t.Context(), client.Txn{Then: steps}, client.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	for e, err := range c.Watch(t.Context(), client.WatchOptions{Prefix: "k/", List: true}) {
		if err != nil {
			t.Fatal(err)
		}
		if e.Type != client.EventListed {
			continue
		}
		// The transport may still be finishing a dial that a faster read has made needless.
		for deadline := time.Now().Add(30 * time.Second); open.Load() > 3; time.Sleep(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("after its listing, the watch holds %d connections", open.Load())
			}
		}
		return
	}
}

// A new cluster has no keys and no op yet. A write right after the listing is not missed.
func TestListThenWatchNothing(t *testing.T) {
	c := clientOfOneNode(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var got []string
	for e, err := range c.Watch(ctx, client.WatchOptions{List: true}) {
		if err != nil {
			t.Fatal(err)
		}
		if got = append(got, e.Type+" "+e.Key); e.Type != client.EventListed {
			break
		}
		if _, err := c.Put(ctx, "k", nil, client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if strings.Join(got, ",") != "listed ,put k" {
		t.Errorf("%q", got)
	}
	for _, err := range c.Watch(ctx, client.WatchOptions{List: true, After: "1"}) {
		if !errors.Is(err, client.ErrNotApplied) {
			t.Errorf("List with After: %v", err)
		}
	}
}
