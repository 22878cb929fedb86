package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// countedNode is a fake node that counts its requests. Commands use it until the test ends.
type countedNode struct {
	t        *testing.T
	requests atomic.Int64
}

func newCountedNode(t *testing.T) *countedNode {
	n := &countedNode{t: t}
	api := webtest.NewAPI(webtest.New())
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n.requests.Add(1)
		api.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	t.Setenv("DRYSTONE_ENDPOINTS", server.URL)
	return n
}

// commandCost is the output of a command, and what it took.
type commandCost struct {
	writes   []string // to standard output
	stderr   string
	requests int64
}

func (c *commandCost) Write(p []byte) (int, error) {
	c.writes = append(c.writes, string(p))
	return len(p), nil
}

// run runs a command, which must succeed or find nothing.
func (n *countedNode) run(line, stdin string) (cost commandCost) {
	n.t.Helper()
	n.requests.Store(0)
	var stderr bytes.Buffer
	status := command.Run(app, strings.Fields(line), strings.NewReader(stdin), &cost, &stderr)
	if status != cli.ExitOK && status != cli.ExitNothing {
		n.t.Fatalf("%.100s: exit %d, %s", line, status, &stderr)
	}
	cost.stderr = stderr.String()
	cost.requests = n.requests.Load()
	return cost
}

// numbered returns format for each of the numbers from 0 to count-1, joined by separator.
func numbered(format, separator string, count int) string {
	var parts []string
	for i := range count {
		parts = append(parts, fmt.Sprintf(format, i))
	}
	return strings.Join(parts, separator)
}

func TestListingsWriteManyWholeLinesAtOnce(t *testing.T) {
	const rows = 120
	n := newCountedNode(t)
	for _, step := range []string{
		`{"do":"put","key":"k%d","value":"v"}`, `{"do":"decide","name":"d%d","value":"v"}`,
		`{"do":"push","stack":"s%d","value":"v"}`, `{"do":"push","stack":"q","value":"v","group":"g%d"}`,
		`{"do":"push","stack":"q.dead","value":"%d"}`, `{"do":"push","stack":"r","value":"%d"}`,
		`{"do":"push","stack":"q","value":"%d","delay_ms":3600000}`,
	} {
		n.run("txn -", `{"then":[`+numbered(step, ",", rows)+`]}`)
	}
	n.run(fmt.Sprint("reserve r --lease 1h --count ", rows), "")
	for _, line := range []string{
		"kv list", "kv list --json", "decisions", "stack list", "stack items q", "queues",
		"queues --json", "groups q", "groups q --json", "dead q", "delayed q", "leases r",
		"pop q.dead --count 1000",
	} {
		writes := n.run(line, "").writes
		lines := strings.Count(strings.Join(writes, ""), "\n")
		if lines < rows || len(writes) > rows/10 {
			t.Errorf("%s: %d lines in %d writes", line, lines, len(writes))
		}
		for _, write := range writes {
			if len(write) > 4096 || !strings.HasSuffix(write, "\n") {
				t.Errorf("%s: a write of %d bytes may tear a line in a shared pipe", line, len(write))
			}
		}
	}
}

func TestListingKeepsTheOrderOfLongAndShortLines(t *testing.T) {
	n := newCountedNode(t)
	lines := "a\n" + strings.Repeat("b", 5000) + "\nc\n" + strings.Repeat("d", 4095) + "\ne\n"
	n.run("push q --lines --bottom", lines)
	got := strings.Join(n.run("stack items q", "").writes, "")
	if got != lines {
		t.Errorf("the items are %.50q, with %d bytes of %d", got, len(got), len(lines))
	}
}

func TestSmallInputCostsNoRequest(t *testing.T) {
	n := newCountedNode(t)
	want := n.run("push q value", "").requests
	for line, stdin := range map[string]string{
		"push q -": "value", "push q --lines": "a\nb\n", "kv put k -": "value",
		"txn -": `{"then":[{"do":"put","key":"k","value":"v"}]}`,
	} {
		got := n.run(line, stdin).requests
		if got > want {
			t.Errorf("%s: %d requests, but %d without standard input", line, got, want)
		}
	}
}

// The messages are the same whether a listing finds a stack or a read of its own does.
func TestLookupOfManyStacks(t *testing.T) {
	defer func(wait time.Duration) { lookupWait = wait }(lookupWait)
	lookupWait = time.Minute
	const stacks = 30
	for _, others := range []int{0, listedPerName * (stacks + 1)} {
		n := newCountedNode(t)
		n.run("txn -", `{"then":[`+numbered(`{"do":"create","stack":"s%d"}`, ",", stacks-1)+`]}`)
		if others > 0 { // these stacks fill the listing
			n.run("txn -", `{"then":[`+numbered(`{"do":"create","stack":"s-%d"}`, ",", others)+`]}`)
		}
		n.run("push s7 a b", "")
		n.run("pause s7", "")
		n.run("push s8 a b c --group g --group-concurrency 1", "")
		n.run("reserve s8 --lease 1h", "")
		n.run("limit s9 --concurrency 5", "")
		n.run("push s9.dead alarm --delay 1h", "")

		reserve := n.run("reserve "+numbered("s%d", " ", stacks), "")
		deletions := numbered(`{"do":"delete","stack":"s%d"}`, ",", stacks-1)
		txn := n.run("txn -", `{"then":[{"do":"delete","stack":"s9.dead"},`+deletions+`]}`)
		messages := reserve.stderr + txn.stderr
		for _, want := range []string{
			`"s7" has 2 waiting jobs, but is paused`, `"s8" has 2 parked jobs`,
			`"s9" has ended its limit (concurrency=5)`, `"s9.dead" has deleted 1 alarm`,
		} {
			if !strings.Contains(messages, want) {
				t.Errorf("beside %d other stacks, %q is missing from %q", others, want, messages)
			}
		}
		if others == 0 && max(reserve.requests, txn.requests) > maxLookupReads {
			t.Errorf("reserve sent %d requests, and txn %d", reserve.requests, txn.requests)
		}
	}
}
