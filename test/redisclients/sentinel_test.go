package redisclients

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var timed = flag.Bool("timed", false, "TestSentinel checks its times, which needs a quiet machine")

var jedis = flag.String("jedis", "", "the class path of Jedis, which TestSentinel then runs too")

// TestSentinel gives clients all nodes as sentinels, and takes away the node that each one uses.
func TestSentinel(t *testing.T) {
	t.Parallel()
	slow.Needs(t, debianPython)
	scripts := installScripts(t)
	var all sync.WaitGroup // they mostly wait, so they run at once on any number of cores
	defer all.Wait()
	for _, c := range []struct {
		name     string
		secure   bool
		flags    []string
		cutLimit time.Duration
	}{
		{"defaults", false, nil, 25 * time.Second},
		{"no wait", false, []string{"--resp-wait", "0"}, 10 * time.Second},
		{"no wait, secure", true, []string{"--resp-wait", "0"}, 10 * time.Second},
	} {
		all.Go(func() {
			t.Run(c.name, func(t *testing.T) {
				f := startFailover(t, c.secure, scripts, c.flags...)
				f.interrupt("kill", 2*time.Second, (*proc.Node).Kill, func(n *proc.Node) { n.Start() })
				f.interrupt("cut", c.cutLimit,
					func(n *proc.Node) { f.fault(n, "POST", fmt.Sprintf(`{"cut":[%d]}`, n.ID)) },
					func(n *proc.Node) { f.fault(n, "DELETE", "") })
			})
		})
	}
}

// failover is a cluster with clients that write all the time.
type failover struct {
	t       *testing.T
	cluster *proc.Cluster
	access  target
	writers []*writer
}

// writer receives a line from its client after each write, with the ID of the client's node.
type writer struct {
	name string

	mu    sync.Mutex
	node  uint64
	since time.Time // of the first write at that node
}

func (w *writer) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var node uint64
	if fmt.Sscan(string(line), &node); node != 0 && node != w.node {
		w.node, w.since = node, time.Now()
	}
	return len(line), nil
}

// awaitOther waits until the client has written at another node than this one.
func (w *writer) awaitOther(t *testing.T, than uint64) (node uint64, since time.Time) {
	for end, again := time.Now().Add(proc.Timeout), time.Tick(10*time.Millisecond); ; <-again {
		w.mu.Lock()
		node, since = w.node, w.since
		if w.mu.Unlock(); node != than {
			return node, since
		} else if time.Now().After(end) {
			t.Fatalf("%s does not write at another node than %d", w.name, than)
		}
	}
}

func startFailover(t *testing.T, secure bool, scripts string, flags ...string) *failover {
	c, nodes := startCluster(t, secure, append(flags, "--enable-faults")...)
	f := &failover{t: t, cluster: c, access: nodes[0]}
	sentinels := []string{c.WaitLeader().RESP} // first, so that clients lose a sentinel too
	for _, n := range c.Followers() {
		sentinels = append(sentinels, n.RESP)
	}
	clients := map[string][]string{
		"redis-py": {debianPython, "testdata/sentinel.py"},
		"ioredis":  {"node", filepath.Join(scripts, "sentinel.mjs")},
	}
	if *jedis != "" {
		clients["Jedis"] = []string{"java", "-cp", *jedis, "testdata/JedisWriter.java"}
	}
	for name, line := range clients {
		w := &writer{name: name}
		command := exec.CommandContext(t.Context(), line[0], append(line[1:], sentinels...)...)
		command.Env = append(os.Environ(), "REDIS_TOKEN="+f.access.token, "REDIS_CA="+f.access.ca)
		command.Stdout, command.Stderr = w, t.Output()
		must(0, command.Start())
		t.Cleanup(func() { command.Wait() })
		f.writers = append(f.writers, w)
	}
	w := &writer{name: "go-redis"}
	go writeWithGoRedis(t.Context(), f.access, sentinels, w)
	f.writers = append(f.writers, w)
	return f
}

func writeWithGoRedis(ctx context.Context, access target, sentinels []string, w *writer) {
	c := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "drystone", SentinelAddrs: sentinels, Password: access.token, TLSConfig: access.tls,
	})
	defer c.Close()
	var warm sync.WaitGroup // a busy moment leaves idle connections in the pool
	for range 8 {
		warm.Go(func() { c.Do(ctx, "BLPOP", "none", "0.1") })
	}
	warm.Wait()
	for again := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-again {
		if c.Incr(ctx, "go-redis").Err() == nil {
			fmt.Fprintln(w, c.InfoMap(ctx, "raft").Item("Raft", "raft_node_id"))
		}
	}
}

// interrupt applies a fault to one node after the other, until each client has lost its node.
func (f *failover) interrupt(fault string, limit time.Duration, begin, end func(*proc.Node)) {
	for left := f.writers; len(left) > 0; {
		var hit, others []*writer
		var id uint64
		for _, w := range left {
			if node, _ := w.awaitOther(f.t, 0); id == 0 || node == id {
				id, hit = node, append(hit, w)
			} else {
				others = append(others, w)
			}
		}
		n, led, began := f.cluster.Node(id), f.cluster.WaitLeader().ID == id, time.Now()
		begin(n)
		for _, w := range hit {
			_, since := w.awaitOther(f.t, id)
			took := since.Sub(began).Round(time.Millisecond)
			f.t.Logf("%-8s wrote again %v after the %s of its node (leader: %v)", w.name, took, fault, led)
			if *timed && took > limit {
				f.t.Errorf("%s took more than %v", w.name, limit)
			}
		}
		for _, w := range f.writers {
			w.awaitOther(f.t, id)
		}
		end(n)
		f.cluster.WaitReady()
		left = others
	}
}

func (f *failover) fault(n *proc.Node, method, body string) {
	request := must(http.NewRequest(method, n.URL()+"/v1/faults", strings.NewReader(body)))
	if request.Close = true; f.access.token != "" {
		request.Header.Set("Authorization", "Bearer "+f.access.token)
	}
	response := must((&http.Transport{TLSClientConfig: f.access.tls.Clone()}).RoundTrip(request))
	if response.Body.Close(); response.StatusCode >= 300 {
		f.t.Fatalf("%s %s: %s", method, body, response.Status)
	}
}
