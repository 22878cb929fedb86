package storeresp_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// stallingStore applies no command while its gate is locked, so outcomes stay unknown.
type stallingStore struct {
	*store.Store
	gate    sync.Mutex
	stalled atomic.Bool // a command waits at the gate
}

func (s *stallingStore) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	s.stalled.Store(true)
	s.gate.Lock()
	defer s.gate.Unlock()
	s.stalled.Store(false)
	return s.Store.Apply(ctx, command)
}

func startStalling(t *testing.T, change func(*server.Config)) (*cluster, *stallingStore) {
	t.Parallel()
	s := &stallingStore{Store: store.New()}
	return startCluster(t, 1, func(c *server.Config) {
		if c.Node.Machine = func() statemachine.Machine { return s }; change != nil {
			change(c)
		}
	}), s
}

func (s *stallingStore) stall(t *testing.T) (resume func()) {
	s.gate.Lock()
	resume = sync.OnceFunc(s.gate.Unlock)
	t.Cleanup(resume)
	return resume
}

func (c client) halfClose() { c.cluster.must(c.Conn.Conn.(*net.TCPConn).CloseWrite()) }

// awaitUndelivered waits until the first node has counted so many items.
func (c *cluster) awaitUndelivered(outcome string, count int) {
	c.t.Helper()
	c.awaitMetric(fmt.Sprintf("undelivered_items_total{outcome=%q} %d", outcome, count))
}

// awaitMetric waits until a line of the first node's metrics ends with line.
func (c *cluster) awaitMetric(line string) {
	c.t.Helper()
	poll.Eventually(c.t, line, func() bool {
		reply, err := http.Get("http://" + c.nodes[0].Address() + "/metrics")
		c.must(err)
		defer reply.Body.Close()
		text, _ := io.ReadAll(reply.Body)
		return strings.Contains(string(text), line+"\n")
	})
}

func TestPopsOfAClientThatLeftAreReturned(t *testing.T) {
	c, s := startStalling(t, nil)
	r, left := c.connect(0), c.connect(0)
	r.run("SELECT 2; RPUSH l a b c d e; SADD s x; ZADD z 1 m 2.5 n 3 o 4 p", "+OK; :5; :1; :4")
	left.run("SELECT 2", "+OK")
	resume := s.stall(t)
	left.send("LPOP l 2; LPOP l; LMPOP 2 none l RIGHT; SPOP s; ZPOPMAX z 2; " +
		"ZMPOP 2 none z MAX COUNT 2; PING")
	poll.Eventually(c.t, "the pops", s.stalled.Load)
	left.halfClose()
	left.expectClosed()
	resume()
	c.awaitUndelivered("returned", 9)
	r.run("LRANGE l 0 -1; SMEMBERS s; ZRANGE z 0 -1 WITHSCORES",
		`["a" "b" "c" "d" "e"]; ["x"]; ["m" "1" "n" "2.5" "o" "3" "p" "4"]`)
}

func TestPopWaitsLongerThanOtherWrites(t *testing.T) {
	slow.Long(t)
	c, s := startStalling(t, nil)
	worker, single, mixed := c.connect(0), c.connect(0), c.connect(0)
	worker.run("RPUSH l a b; RPUSH purged a", ":2; :1")
	resume := s.stall(t)
	worker.send("LPOP l")
	poll.Eventually(t, "the pop", s.stalled.Load)
	single.send("INCR n")
	mixed.run("LPOP l; LPOP purged; DEL purged; BLPOP l 0",
		"-UNKNOWN The…; -UNKNOWN The…; -UNKNOWN The…; -UNKNOWN An earlier…")
	single.expect("a single write", "-UNKNOWN request …")
	resume()
	worker.expect("the pop", `"a"`)
	c.awaitUndelivered("returned", 1)
	c.awaitUndelivered("dropped", 1)
	worker.run("LRANGE l 0 -1; EXISTS purged", `["b"]; :0`)
}

func TestHalfClosedClientGetsAReadyItem(t *testing.T) {
	c := startCluster(t, 1, nil)
	for pop, want := range map[string]string{"LPOP l": `"a"`, "BLPOP l 0": `["l" "a"]`} {
		poll.Eventually(t, "a pop that takes less than a second", func() bool {
			r := c.connect(0)
			r.do("RPUSH", "l", "a")
			r.send(pop)
			r.halfClose()
			reply, _ := r.Receive()
			return reply.String() == want
		})
	}
}

func TestUnwrittenItemsAreReturned(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, withoutTimeouts)
	r, slow := c.connect(0), c.connect(0)
	for i := range 15 {
		r.do("RPUSH", "l", strings.Repeat(fmt.Sprintf("%x", i), 1<<20))
	}
	tcp := slow.Conn.Conn.(*net.TCPConn)
	c.must(tcp.SetReadBuffer(64 << 10))
	slow.send("LPOP l 15")
	_, err := io.ReadFull(tcp, make([]byte, 1<<20+100)) // into the second item
	c.must(err)
	tcp.Close()
	poll.Eventually(t, "the return", func() bool { return r.do("LLEN", "l").Text != "0" })
	items := r.do("LRANGE", "l", "0", "-1").Texts()
	for i, item := range items {
		if number := 15 - len(items) + i; number < 2 || item[:1] != fmt.Sprintf("%x", number) {
			t.Errorf("item %d of %d begins with %s", i, len(items), item[:1])
		}
	}
}

func TestWaitClosesInPlaceOfAnError(t *testing.T) {
	slow.Long(t)
	c, s := startStalling(t, func(c *server.Config) { c.RESPWait = 3 * time.Second })
	r, once := c.connect(0), c.connect(0)
	r.run("SET k 1", "+OK")
	s.stall(t)
	r.send("PING; INCR n; PING; MULTI")
	once.run("ONCE key INCR n", "-UNKNOWN request key …")
	r.expect("the reply before the write", "+PONG")
	r.expectClosed()
}

// A client of a load balancer or of a DNS name would otherwise wait on each pooled connection.
func TestWaitClosesIdleConnectionsAtACutOffFollower(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, func(c *server.Config) { c.RESPWait, c.Node.Faults = 5*time.Second, true })
	follower := int(statusOf(c.nodes[0]).LeaderID % 3)
	idle := c.connect(follower)
	idle.run("PING", "+PONG")
	c.http(fmt.Sprintf(`POST /v1/faults {"cut":[%d]}`, follower+1), "", "20…")
	idle.expectClosed()
}

func TestWaitOutlastsAnOutage(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, func(c *server.Config) { c.RESPWait, c.Node.Faults = 2*timeout, true })
	worker, subscriber, r, left := c.connect(0), c.connect(0), c.connect(0), c.connect(0)
	subscriber.run("SUBSCRIBE news", "…")
	worker.send("BRPOP jobs 0")
	r.awaitBlocked(1)
	c.cutFirstNode()
	r.send("LPUSH jobs a; PUBLISH news b")
	left.send("SET withdrawn 1")
	left.halfClose()
	left.expectClosed()
	poll.Eventually(t, "a long outage", func() bool { return statusOf(c.nodes[0]).StaleMs > 5000 })
	c.http("DELETE /v1/faults", "", "20…")
	r.expect("writes in the outage", ":1; :1")
	worker.expect("the worker", `["jobs" "a"]`)
	subscriber.expect("the subscriber", `["message" "news" "b"]`)
	r.run("EXISTS withdrawn", ":0")
}

// A pipeline may arrive in pieces, and redis-rb does not resend one that has a part of its replies.
func TestStopDoesNotTakeASlowCommitForSilence(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for range 10 { // a busy machine can use up the second for which the node waits
		s := &stallingStore{Store: store.New()}
		c := startCluster(t, 1, func(c *server.Config) {
			c.RESPWait, c.Node.Machine = timeout, func() statemachine.Machine { return s }
		})
		idle, r := c.connect(0), c.connect(0)
		idle.run("SET n 0", "+OK")
		resume := s.stall(t)
		r.send("INCR n")
		poll.Eventually(t, "the write", s.stalled.Load)
		r.send("INCR n")
		go c.nodes[0].Close(context.Background())
		idle.expectClosed()
		resume()
		r.Receive()
		if reply, _ := r.Receive(); reply.String() == ":2" {
			return
		}
	}
	t.Error("the node closes the connection in the middle of a pipeline")
}

func TestStopGivesNoErrorAndLosesNoItem(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	var status api.Status
	poll.Eventually(t, "a leader", func() bool {
		status = statusOf(c.nodes[0])
		return status.LeaderID != 0
	})
	leader := int(status.LeaderID - 1)
	var pushed, popped atomic.Int64
	var clients sync.WaitGroup
	for _, command := range []string{"LPUSH q a", "LPUSH q a", "BRPOP q 0", "RPOP q", "BRPOP no 0"} {
		r := c.connect(leader)
		clients.Go(func() {
			for {
				switch reply, err := r.Do(strings.Fields(command)...); {
				case err != nil:
					return
				case reply.Kind == '-':
					t.Errorf("%s: %s", command, reply)
				case reply.Kind == ':':
					pushed.Add(1)
				case strings.Contains(reply.String(), `"a"`):
					popped.Add(1)
				}
			}
		})
	}
	poll.Eventually(t, "some jobs", func() bool { return popped.Load() > 20 })
	c.must(c.nodes[leader].Close(context.Background()))
	clients.Wait()
	c.connect((leader+1)%3).run("LLEN q", fmt.Sprint(":", pushed.Load()-popped.Load()))
}

// A pop may take more items than a push over HTTP may add.
func TestLargePopIsReturned(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const count = 30_000
	c := startCluster(t, 1, withoutTimeouts)
	r, slow := c.connect(0), c.connect(0)
	item := func(i int) string { return fmt.Sprintf("%0500d", i) }
	for i := 0; i < count; {
		push := []string{"RPUSH", "l"}
		for end := i + 2000; i < end; i++ {
			push = append(push, item(i))
		}
		r.do(push...)
	}
	tcp := slow.Conn.Conn.(*net.TCPConn)
	c.must(tcp.SetReadBuffer(64 << 10))
	slow.send(fmt.Sprint("LPOP l ", count))
	_, err := io.ReadFull(tcp, make([]byte, 1))
	c.must(err)
	tcp.Close()
	poll.Eventually(t, "the return", func() bool { return r.do("LINDEX", "l", "10000").Text != "" })
	items := r.do("LRANGE", "l", "0", "-1").Texts()
	for i, got := range items {
		if got != item(count-len(items)+i) {
			t.Fatalf("item %d of %d is %s", i, len(items), strings.TrimLeft(got, "0"))
		}
	}
}
