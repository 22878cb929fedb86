package upgrade

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var failovers = flag.Int("failovers", 3,
	"times TestHandOver stops the leader, TestFailover kills it")

// TestHandOver: the leader is told to stop while a client writes every 5 ms through the other
// nodes. The leader hands over leadership first, so no write fails.
func TestHandOver(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	leaderless(t, c, "SIGTERM", func(leader *proc.Node) {
		before, _ := e2e.StatusOf(leader.URL())
		if status := leader.Stop(); status != 0 {
			t.Errorf("the node that was stopped ended with status %d", status)
		}
		// There was one election, which the leader started: no node had to notice its silence.
		if next, _ := e2e.StatusOf(c.WaitLeader().URL()); next.Term != before.Term+1 {
			t.Errorf("the term went from %d to %d", before.Term, next.Term)
		}
	})
}

// TestFailover: the leader is killed instead. The others notice by their connections, and send the
// writes that it had not answered to the next leader. So writes are delayed, and none fails.
func TestFailover(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Flags: []string{"--election", proc.DefaultElection}})
	leaderless(t, c, "SIGKILL", (*proc.Node).Kill)
}

// leaderless ends the leader again and again while clients write through the other nodes. It logs
// how long writes were not possible, but does not fail for it, since the machine may be busy.
func leaderless(t *testing.T, c *proc.Cluster, how string,
	end func(leader *proc.Node),
) {
	t.Helper()
	var gaps []time.Duration
	failed, writes := 0, 0
	for round := range *failovers {
		leader := c.WaitLeader()
		var others []string
		for _, n := range c.Nodes {
			if n != leader {
				others = append(others, n.URL())
			}
		}
		gap, lost := writeGap(t, others, fmt.Sprintf("%s-%d", how, round), func() {
			end(leader)
		})
		gaps, failed, writes = append(gaps, gap), failed+lost, writes+gapWrites
		leader.Start()
		c.WaitReady()
	}
	if failed > 0 {
		t.Errorf("%d of %d writes through the other nodes failed", failed, writes)
	}
	e2e.WaitEqual(t, c.URLs())
	if got := len(e2e.Items(t, c.URLs()[0], "gap")); got != writes-failed {
		t.Errorf("%d writes were acknowledged, and %d are there", writes-failed, got)
	}
	slices.Sort(gaps)
	t.Logf("%s of the leader: gap between acknowledged writes: median %v, max %v of %d; "+
		"failed writes: %d of %d", how, gaps[len(gaps)/2].Round(100*time.Microsecond),
		gaps[len(gaps)-1].Round(100*time.Microsecond), len(gaps), failed, writes)
}

const gapWrites = 400

// writeGap writes every 5 ms, and calls act meanwhile. It returns the longest time between two
// acknowledged writes, and how many failed.
func writeGap(t *testing.T, urls []string, name string, act func()) (
	gap time.Duration, failed int,
) {
	t.Helper()
	var mu sync.Mutex
	last := time.Now()
	var wait sync.WaitGroup
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for i := range gapWrites {
		<-pace.C
		if i == gapWrites/4 {
			wait.Go(act)
		}
		wait.Go(func() {
			code, body := postPatiently(urls[i%len(urls)]+"/v1/stacks/gap/push",
				fmt.Sprintf("gap-%s-%d", name, i), fmt.Sprintf("%s-%d", name, i))
			mu.Lock()
			defer mu.Unlock()
			if code != http.StatusOK {
				failed++
				t.Logf("write %d: %d %s", i, code, body)
				return
			}
			now := time.Now()
			gap = max(gap, now.Sub(last))
			last = now
		})
	}
	wait.Wait()
	return gap, failed
}

// postPatiently is post with the longest deadline that a node accepts, so that no write fails
// because the machine is busy.
func postPatiently(url, key, body string) (int, string) {
	r, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	r.Header.Set("Idempotency-Key", key)
	r.Header.Set("Drystone-Timeout", "1m")
	code, text, _ := e2e.SendWith(e2e.LongTimeoutClient, r)
	return code, text
}

// TestStopWithoutAMajority: a node without a majority is told to stop. It answers all waiting
// requests before it ends. Those that it never sent to another node are reported as not applied;
// for the others, the answer has an id by which the client can find the outcome.
func TestStopWithoutAMajority(t *testing.T) {
	t.Parallel() // it waits most of the time
	c := proc.Start(t, proc.Options{Flags: []string{"--election", "2s"}})
	leader := c.WaitLeader()
	others := c.Followers()
	for _, n := range others {
		n.Pause()
	}
	var mu sync.Mutex
	codes := map[string]int{}
	var callers sync.WaitGroup
	ask := func(method, path string) { // returns once the request is sent
		sent, end := context.WithCancel(t.Context())
		defer func() { <-sent.Done() }()
		ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{
			WroteRequest: func(httptrace.WroteRequestInfo) { end() },
		})
		callers.Go(func() {
			defer end()
			r, err := http.NewRequestWithContext(ctx, method, leader.URL()+path, strings.NewReader("v"))
			if err != nil {
				t.Error(err)
				return
			}
			r.Header.Set("Drystone-Timeout", "50s")
			reply, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Errorf("%s %s was not answered: %v", method, path, err)
				return
			}
			defer reply.Body.Close()
			var p struct{ Code, Outcome string }
			if err := json.NewDecoder(reply.Body).Decode(&p); err != nil {
				t.Errorf("%s %s: %v", method, path, err)
			}
			unknown := p.Code == "outcome_unknown"
			if unknown != (p.Outcome == "unknown") || !unknown && p.Code != "draining" ||
				unknown != (reply.StatusCode == http.StatusConflict) {
				t.Errorf("%s %s: %d %s, %s", method, path, reply.StatusCode, p.Code, p.Outcome)
			}
			mu.Lock()
			defer mu.Unlock()
			codes[p.Code]++
		})
	}
	const each = 4
	for range each {
		ask(http.MethodPost, "/v1/stacks/s/push") // in its log
		ask(http.MethodGet, "/v1/stacks/s/top")
	}
	leader.WaitStatus("it gives up leadership", func(s api.Status) bool { return s.LeaderID == 0 })
	for range each {
		ask(http.MethodPost, "/v1/stacks/s/push")
		ask(http.MethodGet, "/v1/stacks/s/top")
	}
	// Connections are accepted in order: once a new one is served, the node has all the others.
	if reply, err := e2e.NewHTTPClient(t).Get(leader.URL() + "/livez"); err == nil {
		reply.Body.Close()
	}
	if status := leader.Stop(); status != 0 {
		t.Errorf("it ended with status %d", status)
	}
	callers.Wait()
	if codes["outcome_unknown"] == 0 || codes["draining"] < 2*each {
		t.Errorf("%v", codes)
	}
	for _, n := range others {
		n.Resume()
	}
}
