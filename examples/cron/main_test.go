package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/drystonetest"
)

// TestMain makes the test binary the program cron when a test runs it.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_CRON") != "" {
		main()
	}
	m.Run()
}

func TestDeterministic(t *testing.T) { drystonetest.Check(t, app) }

const period = 20 * time.Millisecond

// receiver accepts runs, unless their token is below the highest that it has seen.
type receiver struct {
	t  *testing.T
	mu sync.Mutex

	highest  uint64
	last     map[string]Run // by job
	tokens   int            // how many it has seen
	runs     int
	refused  int
	restored bool // runs since the backup may come again

	stall chan struct{} // if not nil, the next request waits for it, as in a slow network
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var run Run
	token, _ := strconv.ParseUint(request.Header.Get("Fencing-Token"), 10, 64)
	if json.NewDecoder(request.Body).Decode(&run) != nil {
		return // its sender was killed
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if stall := r.stall; stall != nil {
		r.stall = nil
		r.mu.Unlock()
		<-stall
		r.mu.Lock()
	}
	if token < r.highest {
		r.refused++
		http.Error(w, "a later leader has taken over", http.StatusConflict)
		return
	}
	if token > r.highest {
		r.highest, r.tokens = token, r.tokens+1
	}
	switch last, known := r.last[run.Job]; {
	case known && run == last: // delivered again, with the same claim
	case !known, r.restored, run.Due.Sub(last.Due) == period:
		r.last[run.Job], r.runs = run, r.runs+1
	default:
		r.t.Errorf("after %+v comes %+v", last, run)
	}
}

// await waits until a condition on the receiver holds.
func (r *receiver) await(what string, holds func() bool) {
	r.t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		r.mu.Lock()
		done := holds()
		if r.mu.Unlock(); done {
			return
		}
		if time.Now().After(end) {
			r.t.Fatalf("no %s after a minute", what)
		}
	}
}

// awaitNextLeader waits for a higher token than that before an action, and for some runs with it.
func (r *receiver) awaitNextLeader(action func()) {
	r.t.Helper()
	var tokens, runs int
	r.await("receiver", func() bool { tokens = r.tokens; return true })
	action()
	r.await("higher token", func() bool { runs = r.runs; return r.tokens > tokens })
	r.await("runs", func() bool { return r.runs >= runs+5 })
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{t: t, last: map[string]Run{}}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	t.Setenv("RECEIVER_URL", server.URL)
	return r
}

func TestWorkFollowsLeadership(t *testing.T) {
	r, nodes := newReceiver(t), drystonetest.Start(t, app)
	r.awaitNextLeader(func() { must(add.Call(t.Context(), nodes[0], Job{"report", period})) })
	for range 3 {
		r.awaitNextLeader(func() { nodes.Transfer(t, (nodes.Leader(t)+1)%3) })
	}
}

// Ten leaders are killed or paused under load, and then the cluster is restored from an old backup.
func TestLeadersDie(t *testing.T) {
	r, c := newReceiver(t), startCluster(t, t.TempDir())
	r.awaitNextLeader(func() {
		for _, name := range []string{"mail", "report"} {
			must(add.Call(t.Context(), c.client, Job{name, period}))
		}
	})
	backup := filepath.Join(t.TempDir(), "backup")
	c.run("backup", backup, "--endpoints", strings.Join(c.http, ","))
	load, stopLoad := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for w := range 4 {
		writers.Go(func() {
			for i := 0; load.Err() == nil; i++ {
				add.Call(load, c.client, Job{fmt.Sprint(w, "-", i), 24 * time.Hour})
			}
		})
	}
	for round := range 10 {
		i := c.leader()
		if round%2 == 0 {
			r.awaitNextLeader(func() { c.kill(i) })
			c.start(i)
			continue
		}
		stall, refused := make(chan struct{}), 0
		r.await("receiver", func() bool { r.stall, refused = stall, r.refused; return true })
		r.await("stalled request", func() bool { return r.stall == nil })
		i = c.leader()
		r.awaitNextLeader(func() { c.nodes[i].Process.Signal(syscall.SIGSTOP) })
		close(stall)
		r.await("refusal of the old token", func() bool { return r.refused > refused })
		c.nodes[i].Process.Signal(syscall.SIGCONT)
	}
	stopLoad()
	writers.Wait()
	for i := range c.nodes {
		c.kill(i)
	}
	r.await("receiver", func() bool {
		t.Logf("%d runs in order, %d tokens up to %d, %d old ones refused", r.runs, r.tokens, r.highest,
			r.refused)
		r.restored = true
		return true
	})
	r.awaitNextLeader(func() {
		dir := t.TempDir()
		c.run("restore", backup, "--dir", filepath.Join(dir, "1"))
		startCluster(t, dir)
	})
	r.await("receiver", func() bool { t.Logf("token after the restore: %d", r.highest); return true })
}

// cluster is three processes.
type cluster struct {
	t           *testing.T
	dir         string
	peers, http []string
	nodes       [3]*exec.Cmd
	client      *client.Client
}

func startCluster(t *testing.T, dir string) *cluster {
	c := &cluster{t: t, dir: dir}
	var free []net.Listener
	for i := range c.nodes {
		peer, web := must(net.Listen("tcp", "127.0.0.1:0")), must(net.Listen("tcp", "127.0.0.1:0"))
		c.peers = append(c.peers, fmt.Sprint(i+1, "=", peer.Addr()))
		c.http, free = append(c.http, web.Addr().String()), append(free, peer, web)
	}
	for _, l := range free {
		l.Close()
	}
	for i := range c.nodes {
		c.start(i)
		t.Cleanup(func() { c.kill(i) })
	}
	c.client = must(client.New(client.Options{Endpoints: c.http, Timeout: time.Minute}))
	t.Cleanup(func() { c.client.Close() })
	return c
}

func command(args ...string) *exec.Cmd {
	c := exec.Command(os.Args[0], args...)
	c.Env = append(os.Environ(), "RUN_CRON=1")
	return c
}

func (c *cluster) run(args ...string) {
	if out, err := command(args...).CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, out)
	}
}

func (c *cluster) start(i int) {
	id := strconv.Itoa(i + 1)
	c.nodes[i] = command("serve", "--id", id, "--cluster", strings.Join(c.peers, ","),
		"--http", c.http[i], "--dir", filepath.Join(c.dir, id))
	must(0, c.nodes[i].Start())
}

func (c *cluster) kill(i int) {
	c.nodes[i].Process.Kill()
	c.nodes[i].Wait()
}

// leader returns the index of the leader.
func (c *cluster) leader() int {
	return int(must(c.client.Members(c.t.Context(), client.ReadOptions{})).Leader) - 1
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
