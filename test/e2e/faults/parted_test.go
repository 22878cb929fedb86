package faults

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var partedRounds = flag.Int("parted.rounds", 2, "partitions of TestParted")

// probe is a request to the minority side of a partition, and its answer.
type probe struct {
	value   string // of a push; "" for a read
	status  int
	code    string
	outcome string
	late    time.Duration // how long after its deadline the answer came
}

// TestParted: two of five nodes are cut off, sometimes with the leader. They answer every write and
// every linearizable read by its deadline, and never with success. Nothing that they refused is
// applied later. The other three go on. The history of all clients is correct.
func TestParted(t *testing.T) {
	t.Parallel()
	c := startLined(t, proc.Options{Nodes: 5})
	b := newBook(t, c.Cluster)
	const pause = 10 * time.Millisecond
	// These clients use all nodes, on both sides.
	b.reader(0, from1(5), pause)
	b.writer(t, 1, from1(5), pause)
	if status, body, _ := e2e.Post(c.Node(1).URL()+"/v1/stacks/probed/push", "",
		"first"); status != 200 {
		t.Fatalf("%d %s", status, body)
	}
	var probes []probe
	for round := range *partedRounds {
		minority := c.Followers()[:2]
		if round%2 == 0 {
			minority[1] = c.WaitLeader()
		}
		heal := c.part(minority...)
		var mu sync.Mutex
		var wait sync.WaitGroup
		for _, n := range minority {
			for i := range 6 {
				wait.Go(func() {
					p := probeOnce(t, n.URL(), fmt.Sprintf("p%d-%d-%d", round, n.ID, i), i)
					mu.Lock()
					defer mu.Unlock()
					probes = append(probes, p)
				})
			}
		}
		goOn(t, b, c, minority, round)
		wait.Wait()
		heal()
		c.WaitReady()
		// Unfinished requests are decided once the minority has caught up with the majority.
		waitApplied(t, c.URLs())
	}
	b.stop.Store(true)
	b.wait.Wait()
	e2e.WaitEqual(t, c.URLs())
	judgeProbes(t, probes, e2e.Items(t, c.URLs()[0], "probed"))
	r := b.judge(t)
	t.Logf("%d partitions, %d probes; %d requests of others, %d stacks, %d open", *partedRounds,
		len(probes), r.Ops, r.Stacks, r.Open)
}

// waitApplied waits until all nodes have applied the entries that any of them has applied now.
// Writes may go on.
func waitApplied(t *testing.T, urls []string) {
	t.Helper()
	most := uint64(0)
	for _, url := range urls {
		if s, ok := e2e.StatusOf(url); ok {
			most = max(most, s.LastIndex)
		}
	}
	for _, url := range urls {
		e2e.Retry(t, func() (int, string, http.Header) {
			return e2e.Get(fmt.Sprintf("%s/v1/status?applied=%d", url, most))
		})
	}
}

// goOn pushes and reads on the majority side. Everything succeeds once there is a leader.
func goOn(t *testing.T, b *book, c *lined, minority []*proc.Node, round int) {
	t.Helper()
	var majority []int
	for _, n := range c.Nodes {
		if !slices.Contains(minority, n) {
			majority = append(majority, int(n.ID))
			n.WaitStatus("a leader on its side", func(s api.Status) bool {
				return s.LeaderID != 0 && !slices.ContainsFunc(minority, func(m *proc.Node) bool {
					return m.ID == s.LeaderID
				})
			})
		}
	}
	for i := range 30 {
		op := history.Op{Client: 2, Op: history.Push, Args: history.Args{
			Stack: b.name(), Values: []string{fmt.Sprintf("m%d-%d", round, i)},
		}}
		if i%2 == 1 {
			op = history.Op{Client: 2, Op: history.Items, Args: op.Args}
			op.Args.Values = nil
		} else {
			op.Key = "k" + op.Args.Values[0]
		}
		if got := b.do(op, majority[i%3], 10*time.Second); got.Outcome != history.Applied {
			t.Errorf("round %d: %s through node %d of the majority: %s %s", round, op.Op, got.Node,
				got.Outcome, got.Code)
		}
	}
}

// probeOnce pushes with a key or without one, or reads.
func probeOnce(t *testing.T, url, value string, i int) probe {
	const deadline = 700 * time.Millisecond
	p, method, path := probe{value: value}, http.MethodPost, "/v1/stacks/probed/push"
	if i%3 == 2 {
		p.value, method, path = "", http.MethodGet, "/v1/stacks/probed/items"
	}
	r, err := http.NewRequest(method, url+path, strings.NewReader(p.value))
	if err != nil {
		panic(err)
	}
	r.Header.Set("Drystone-Timeout", deadline.String())
	if i%3 == 0 {
		r.Header.Set("Idempotency-Key", value)
	}
	began := time.Now()
	status, body, _ := e2e.SendWith(e2e.LongTimeoutClient, r)
	p.status, p.late = status, time.Since(began)-deadline
	var problem struct{ Code, Outcome string }
	if err := json.Unmarshal([]byte(body), &problem); err != nil {
		t.Errorf("%s %s: %d %s", method, path, status, body)
	}
	p.code, p.outcome = problem.Code, problem.Outcome
	unknown := http.StatusConflict
	if i%3 == 0 {
		unknown = http.StatusGatewayTimeout
	}
	switch {
	case status == http.StatusServiceUnavailable && p.outcome == "not_applied":
	case p.value != "" && status == unknown && p.code == "outcome_unknown" && p.outcome == "unknown":
	default:
		t.Errorf("%s %s on the side of the minority: %d %s", method, path, status, body)
	}
	if p.late > e2e.MaxLateness() {
		t.Errorf("%s %s was answered %v after its deadline", method, path, p.late)
	}
	return p
}

// judgeProbes checks that refused values are not on the stack, and values of unknown outcome at
// most once.
func judgeProbes(t *testing.T, probes []probe, stack []string) {
	t.Helper()
	count, answers := map[string]int{}, map[string]int{}
	for _, v := range stack {
		count[v]++
	}
	for _, p := range probes {
		answers[fmt.Sprintf("%d %s read=%t", p.status, p.code, p.value == "")]++
		if p.outcome == "not_applied" && p.value != "" && count[p.value] > 0 {
			t.Errorf("%s was refused (%d %s) and is there", p.value, p.status, p.code)
		}
		if count[p.value] > 1 {
			t.Errorf("%s is there %d times", p.value, count[p.value])
		}
	}
	if count["first"] != 1 {
		t.Errorf("what was pushed before is there %d times", count["first"])
	}
	t.Logf("%v; %d of the unknown were applied", answers, len(stack)-1)
}
