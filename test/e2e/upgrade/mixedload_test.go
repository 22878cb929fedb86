package upgrade

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// upgrade upgrades the nodes of a cluster of the last release for good, under this load. A watcher
// must miss no change, and the cluster version may rise only after the last node.
func (l *mixedLoad) upgrade(c *proc.Cluster) {
	t := l.t
	l.changes = new(e2e.ChangeLog)
	ctx, cancel := context.WithTimeout(t.Context(), 5*proc.Timeout)
	l.changes.Put(ctx, t, l.client, "watched/first", "")
	after := fmt.Sprint("r", l.changes.InOrder()[0].Revision)
	var heard []e2e.Change
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		for e, err := range l.client.Watch(ctx, client.WatchOptions{Prefix: "watched/", After: after}) {
			if err != nil {
				t.Errorf("watch: %v", err)
				return
			}
			if heard = append(heard, e2e.NewChange(e.Revision, e.Key, e.Value)); e.Key == "watched/last" {
				return
			}
		}
	})
	l.run(c, func() {
		for _, n := range c.Nodes {
			if v := e2e.NodeStatus(t, c.WaitLeader()).ClusterVersion; v != api.MinClusterVersion {
				t.Errorf("cluster version %d before node %d is upgraded", v, n.ID)
			}
			e2e.Upgrade(t, n)
		}
		awaitClusterVersion(c, api.ClusterVersion)
	})
	l.changes.Put(ctx, t, l.client, "watched/last", "")
	watching.Wait()
	if want := l.changes.InOrder()[1:]; !slices.Equal(heard, want) {
		t.Errorf("the watcher received %d changes, which differ from the %d made", len(heard), len(want))
	}
	l.checkRounds(c.Node(1))
	poll.Eventually(t, "all TTLs to end", func() bool {
		var list struct{ Keys []any }
		read(t, c.Node(1).URL()+"/v1/kv?prefix=ttl", &list)
		return len(list.Keys) == 0
	})
	e2e.WaitEqual(t, c.URLs())
}

// mixedLoad writes keys, TTLs, leases and transactions in rounds.
type mixedLoad struct {
	t       *testing.T
	client  *client.Client
	changes *e2e.ChangeLog
	rounds  atomic.Int64
	redis   *redisLoad
	samples []answered // of the first round of each run
}

// answered is a request under an idempotency key, and its reply.
type answered struct{ method, path, key, body, reply string }

// run writes during step and for some rounds after it. Then it retries requests of this run and all
// earlier ones at every node, and compares the states of the nodes.
func (l *mixedLoad) run(c *proc.Cluster, step func()) {
	var stop atomic.Bool
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop.Store(true)
	urls := c.URLs()
	writing.Go(func() {
		l.samples = append(l.samples, l.round(urls)...)
		for !stop.Load() && !l.t.Failed() {
			l.round(urls)
		}
	})
	l.redis.start(&writing, &stop)
	step()
	goal := l.rounds.Load() + 20
	poll.Eventually(l.t, "more rounds", func() bool { return l.rounds.Load() >= goal || l.t.Failed() })
	stop.Store(true)
	writing.Wait()
	for _, url := range urls {
		for _, a := range l.samples {
			reply, header := e2e.MustCall(l.t, a.method, url+"/v1/"+a.path, a.key, a.body)
			if reply != a.reply || header.Get("Idempotency-Replayed") != "true" {
				l.t.Errorf("%s: the retry of %+v gets %s", url, a, reply)
			}
		}
	}
	l.redis.retrySamples()
	e2e.WaitEqual(l.t, urls)
}

func (l *mixedLoad) round(urls []string) (calls []answered) {
	round, tries := l.rounds.Load(), 0
	call := func(method, path, body string) {
		key := fmt.Sprint(round, strings.ReplaceAll(path, "/", "-"))
		status, reply, _ := e2e.Retry(l.t, func() (int, string, http.Header) {
			tries++
			r := e2e.KeyedPost(urls[(int(round)+tries)%len(urls)]+"/v1/"+path, key, body)
			r.Method = method
			r.Header.Set("Content-Type", "application/json")
			return e2e.Send(r)
		})
		if status/100 != 2 {
			l.t.Errorf("%s %s: %d %s", method, path, status, reply)
		}
		calls = append(calls, answered{method, path, key, body, reply})
	}
	l.changes.Put(l.t.Context(), l.t, l.client, fmt.Sprint("watched/", round%7), fmt.Sprint(round))
	call(http.MethodPut, fmt.Sprintf("kv/ttl%d?ttl=100ms", round), `{"value":"v"}`)
	call(http.MethodPost, "txn",
		`{"then":[{"do":"incr","key":"rounds","by":1},{"do":"push","stack":"leased","value":"v"}]}`)
	call(http.MethodPost, "stacks/leased/reserve", `{"lease_ms":50,"max_deliveries":3}`)
	l.rounds.Add(1)
	return calls
}

// checkRounds checks that a node has the transaction of each round exactly once.
func (l *mixedLoad) checkRounds(n *proc.Node) {
	if _, count, _ := e2e.GetKey(l.t, n, "rounds"); count != fmt.Sprint(l.rounds.Load()) {
		l.t.Errorf("%d transactions counted to %s", l.rounds.Load(), count)
	}
}
