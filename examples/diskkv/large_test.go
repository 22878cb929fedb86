package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A new member catches up under load, and a restart needs no restore.
func TestLargeState(t *testing.T) {
	c := large{nodes: startAll(newCluster(t, "--snapshot-bytes=4MiB", "--trailing-bytes=1MiB"))}
	c.fill(24 << 20)
	c.restart()
	if strings.Contains(c.nodes[2].log(), "restored a snapshot") {
		t.Error("a restart has replaced the state")
	}
	c.underLoad(func() { c.join(t) })
	agree(c.nodes)
}

// go test -run '^$' -bench . -benchtime 1x -timeout 0 needs 14 GB of disk, and some minutes.
//
// With 2 GB of data, and three nodes of 512 MiB each (ulimit -d) that shared two cores and one disk
// with their clients, it measured:
//
//   - 0.94 s from the start of a killed node to its first linearizable read (0.43 s with 200 MB);
//   - 440 writes/s from four clients, the slowest in 45 ms, or in 77 ms during a backup;
//   - 115 s until a new member votes, at 310 writes/s, the slowest in 141 ms.
func BenchmarkLargeState(b *testing.B) {
	c := large{nodes: startAll(newCluster(b))}
	c.fill(200e6)
	b.ReportMetric(c.restart().Seconds(), "restart-200MB-s")
	c.fill(2e9)
	b.ReportMetric(c.restart().Seconds(), "restart-2GB-s")
	slowest, writes := c.underLoad(func() { time.Sleep(10 * time.Second) })
	b.ReportMetric(float64(writes)/10, "writes/s")
	b.ReportMetric(float64(slowest.Milliseconds()), "slowest-write-ms")
	slowest, _ = c.underLoad(func() { c.nodes[c.nodes[0].status().LeaderID-1].backup(io.Discard) })
	b.ReportMetric(float64(slowest.Milliseconds()), "slowest-write-in-snapshot-ms")
	began := time.Now()
	slowest, writes = c.underLoad(func() { c.join(b) })
	b.ReportMetric(time.Since(began).Seconds(), "join-s")
	b.ReportMetric(float64(writes)/time.Since(began).Seconds(), "writes/s-in-join")
	b.ReportMetric(float64(slowest.Milliseconds()), "slowest-write-in-join-ms")
	agree(c.nodes)
}

const valueBytes = 100_000

// large is a cluster with many values.
type large struct {
	nodes  []*node
	filled atomic.Int64
}

func valueOf(i int64) string { return strings.Repeat(fmt.Sprintf("%10d", i), valueBytes/10) }

// fill writes values until the data has a size.
func (c *large) fill(bytes int64) {
	var writers sync.WaitGroup
	for range 16 {
		writers.Go(func() {
			for c.filled.Load()*valueBytes < bytes {
				i := c.filled.Add(1)
				c.nodes[0].do("PUT", fmt.Sprint(i), "", valueOf(i))
			}
		})
	}
	writers.Wait()
}

// restart kills a node, and returns the time from its start to its first linearizable read.
func (c *large) restart() time.Duration {
	n := c.nodes[2]
	n.do("GET", "1", "", "")
	n.kill()
	began := time.Now()
	n.start()
	c.check(n, c.filled.Load())
	return time.Since(began)
}

func (c *large) check(n *node, i int64) {
	if n.do("GET", fmt.Sprint(i), "", "") != valueOf(i) {
		n.t.Errorf("%s has a wrong value %d", n.args, i)
	}
}

// join adds a node, and waits until it votes.
func (c *large) join(t testing.TB) {
	n := newNode(t)
	n.args = []string{"-id", "4", "-join", "-peer", n.peer, "-cluster", c.nodes[0].peer}
	n.start()
	n.await("vote", func() bool { s := n.status(); return s.Health == "ok" && s.Role == "follower" })
	for i := int64(1); i <= c.filled.Load(); i += 97 {
		c.check(n, i)
	}
	if !strings.Contains(n.log(), "restored a snapshot") {
		t.Error("the new member has got no snapshot")
	}
	c.nodes = append(c.nodes, n)
}

// underLoad runs an action while four clients write as fast as they can.
func (c *large) underLoad(action func()) (slowest time.Duration, writes int) {
	running, stop := context.WithCancel(context.Background())
	var mu sync.Mutex
	var writers sync.WaitGroup
	n := c.nodes[0]
	for w := range 4 {
		writers.Go(func() {
			for running.Err() == nil {
				began := time.Now()
				n.do("PUT", fmt.Sprint("load-", w), "", began.String())
				mu.Lock()
				slowest, writes = max(slowest, time.Since(began)), writes+1
				mu.Unlock()
			}
		})
	}
	action()
	stop()
	writers.Wait()
	return slowest, writes
}
