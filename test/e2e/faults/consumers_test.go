package faults

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	consumersCount = flag.Int("consumers", 9, "how many wait for items in TestConsumers")
	consumersItems = flag.Int("consumers.items", 60, "items that TestConsumers pushes")
	consumersKills = flag.Int("consumers.kills", 2, "SIGKILLs of the leader in TestConsumers")
)

// TestConsumers: consumers wait on every node for the items that producers push, while leaders are
// killed. All repeat their requests under keys until they are answered. Each item goes to exactly
// one consumer, whether he pops or reserves it.
//
// Every fourth request vanishes: its client closes the connection while it waits, and never repeats
// it. The test then asks the cluster whether that request has taken an item.
func TestConsumers(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3})
	for _, take := range []string{"pop", "reserve"} {
		t.Run(take, func(t *testing.T) { consume(t, c, take) })
	}
}

func consume(t *testing.T, c *proc.Cluster, take string) {
	urls := c.URLs()
	e2e.Post(urls[0]+"/v1/stacks/"+take+"/push", take, "v-first")
	limit := time.Now().Add(10 * time.Minute) // for items that never come
	var left, vanished atomic.Int64
	left.Store(int64(*consumersItems) + 1)
	var mu sync.Mutex
	taken := map[string]string{}
	var consumers, producers sync.WaitGroup
	for i := range *consumersCount {
		consumers.Go(func() {
			web := e2e.NewHTTPClient(t)
			for n := 0; left.Load() > 0 && time.Now().Before(limit); n++ {
				key := fmt.Sprintf("%s-%d-%d", take, i, n)
				wait := takeWaiting
				if (i+n)%4 == 0 {
					wait = vanish
					vanished.Add(1)
				}
				for _, value := range wait(t, web, urls, take, key) {
					left.Add(-1)
					mu.Lock()
					if taken[value] != "" {
						t.Errorf("%s came to %s and to %s", value, taken[value], key)
					}
					taken[value] = key
					mu.Unlock()
				}
			}
		})
	}
	gate := newGate(*consumersKills, *consumersItems)
	for i := range 2 {
		producers.Go(func() {
			web := e2e.NewHTTPClient(t)
			for n := i; n < *consumersItems; n += 2 {
				gate.pass()
				value := fmt.Sprintf("v-%d", n)
				e2e.RetryUntilOK(t, web, func() *http.Request {
					return e2e.KeyedPost(urls[rand.IntN(len(urls))]+"/v1/stacks/"+take+"/push", take+value, value)
				})
			}
		})
	}
	for gate.next() {
		leader := c.WaitLeader()
		leader.Kill()
		leader.Start()
		leader.WaitServing()
		gate.killed()
	}
	producers.Wait()
	consumers.Wait()
	if len(taken) != *consumersItems+1 {
		t.Errorf("%d of %d items came to somebody", len(taken), *consumersItems+1)
	}
	c.WaitReady()
	if rest := e2e.Items(t, urls[0], take); len(rest) != 0 {
		t.Errorf("nobody took %q", rest)
	}
	t.Logf("%d waiters, %d dead leaders, %d requests vanished: %d items, each to one",
		*consumersCount, *consumersKills, vanished.Load(), len(taken))
}

// takeWaiting takes what arrives within a short wait, and repeats the request until it is answered.
func takeWaiting(t *testing.T, web *http.Client, urls []string, take, key string) []string {
	return valuesOf(t, e2e.RetryUntilOK(t, web, func() *http.Request {
		return waitingPost(urls, take, key)
	}))
}

// vanish begins to wait, and leaves. It returns what the request has taken all the same.
func vanish(t *testing.T, web *http.Client, urls []string, take, key string) []string {
	ctx, leave := context.WithTimeout(t.Context(), rand.N(300*time.Millisecond))
	defer leave()
	e2e.SendWith(web, waitingPost(urls, take, key).WithContext(ctx))
	body := e2e.RetryUntilOK(t, web, func() *http.Request {
		r := e2e.KeyedPost(urls[rand.IntN(len(urls))]+"/v1/requests/"+key+"/fence", "", "")
		r.Header.Del("Idempotency-Key")
		return r
	})
	fate := struct{ Result json.RawMessage }{[]byte("{}")}
	if err := json.Unmarshal([]byte(body), &fate); err != nil {
		t.Errorf("%v: %s", err, body)
	}
	return valuesOf(t, string(fate.Result))
}

// waitingPost asks any node for an item. What it reserves does not return while the test runs.
func waitingPost(urls []string, take, key string) *http.Request {
	options := map[string]string{"pop": `{"wait_ms":700}`, "reserve": `{"wait_ms":700,"lease_ms":3600000}`}
	r := e2e.KeyedPost(urls[rand.IntN(len(urls))]+"/v1/stacks/"+take+"/"+take, key, options[take])
	r.Header.Set("Content-Type", "application/json")
	return r
}

// valuesOf returns the items in the reply to a pop or a reserve.
func valuesOf(t *testing.T, body string) []string {
	var reply struct {
		Values []string
		Value  string
	}
	if err := json.Unmarshal([]byte(body), &reply); err != nil {
		t.Errorf("%v: %s", err, body)
	}
	if reply.Value != "" {
		reply.Values = []string{reply.Value}
	}
	return reply.Values
}
