package upgrade

import (
	"maps"
	"math"
	"path/filepath"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// expectedV12 is the data that needs cluster version 12.
type expectedV12 struct {
	Limits  limitedQueues
	Replies recordedReplies
	Imports []struct {
		File, Stack string
		Length      float64
		Limit       recordedLimit
		Unlimited   []string // the stacks whose limit the import had ended before its interruption
	}
	Due []struct {
		Stack     string
		NotBefore uint64 `json:"not_before_log_time_ms"`
	}
}

// recordedLimit has the concurrency, the rate, and the period in ms.
type recordedLimit [3]int

// limitedQueues maps the names of stacks to their queues.
type limitedQueues map[string]limitedQueue

// limitedQueue is a queue as fill12.py has recorded it.
type limitedQueue struct {
	Queue     recordedQueue
	Items     []string // from the top
	Limit     recordedLimit
	Tokens    int        // in the bucket, if the limit has a rate
	NextToken *[2]uint64 `json:"next_token"` // its earliest and latest log time, if jobs wait for it
}

// check compares each node with the expected state, and writes to the last. The files of the
// imports are in dir.
func (want *expectedV12) check(t *testing.T, c *proc.Cluster, restored bool, dir string) {
	last := c.Nodes[len(c.Nodes)-1]
	// The retries and imports come first, so that the reads show that they have changed no limit.
	want.Replies.check(t, last)
	want.resumeImports(t, last, dir)
	want.Limits.check(t, c, restored)
	want.awaitTokens(t, last)
}

// resumeImports finishes the imports that the quota has interrupted.
func (want *expectedV12) resumeImports(t *testing.T, n *proc.Node, dir string) {
	for _, i := range want.Imports {
		var got struct {
			Resumed   bool
			Unlimited []struct{ Name string }
		}
		out := importFile(t, n, filepath.Join(dir, i.File), "--replace", &got)
		var unlimited []string
		for _, stack := range got.Unlimited {
			unlimited = append(unlimited, stack.Name)
		}
		if !got.Resumed || !slices.Equal(unlimited, i.Unlimited) {
			t.Errorf("the import of %s reports %s, want it resumed with %q", i.File, out, i.Unlimited)
		}
		wantRedis(t, n, i.Length, []any{"LLEN", i.Stack})
		wantLimit(t, n, i.Stack, i.Limit)
	}
}

// checkDeadlines checks that each bucket that is due gets its token soon, and not before its time.
func (want *expectedV12) checkDeadlines(t *testing.T, n *proc.Node) {
	const maxLeftMs = 60_000
	for _, d := range want.Due {
		left := throttledMs(t, n, d.Stack)
		if at := logTime(t, n); at+left < d.NotBefore || left > maxLeftMs {
			t.Errorf("at log time %d, %+v has %d ms left", at, d, left)
		}
	}
}

// awaitTokens waits for a job of each stack that is due. Only a delivery shows that the bucket's
// timer has survived.
func (want *expectedV12) awaitTokens(t *testing.T, n *proc.Node) {
	for _, d := range want.Due {
		poll.Eventually(t, "a job of "+d.Stack, func() bool {
			var got struct{ Items []any }
			post(t, n.URL()+"/v1/reserve",
				map[string]any{"stacks": []string{d.Stack}, "wait_ms": 1000}, &got)
			return len(got.Items) > 0
		})
		if at := logTime(t, n); at < d.NotBefore {
			t.Errorf("%+v has delivered a job at log time %d", d, at)
		}
	}
}

// withFullBuckets returns the queues as an export with --details has them.
func (want limitedQueues) withFullBuckets() limitedQueues {
	queues := limitedQueues{}
	for stack, queue := range want {
		queue.Tokens = queue.Limit[1]/10 + 1
		queue.NextToken = nil
		queues[stack] = queue
	}
	return queues
}

// withoutLimits returns the queues as a plain export has them, which omits pauses too.
func (want limitedQueues) withoutLimits() limitedQueues {
	queues := limitedQueues{}
	for stack, queue := range want {
		queue.Queue.Row = maps.Clone(queue.Queue.Row)
		queue.Queue.Row["paused"] = false
		queues[stack] = limitedQueue{Queue: queue.Queue, Items: queue.Items}
	}
	return queues
}

// check compares the queues on each node, and reserves their jobs on the last.
func (want limitedQueues) check(t *testing.T, c *proc.Cluster, restored bool) {
	for stack, queue := range want {
		for _, n := range c.Nodes {
			queue.checkReads(t, n, stack, restored)
		}
		queue.checkDeliveries(t, c.Nodes[len(c.Nodes)-1], stack)
	}
}

// checkImported checks a node that has imported the queues, except for the fields that are lost.
func (want limitedQueues) checkImported(t *testing.T, n *proc.Node, lost ...string) {
	for stack, queue := range want {
		queue.checkReads(t, n, stack, true, lost...)
		queue.checkDeliveries(t, n, stack)
	}
}

// checkReads compares the jobs, the limit, and the time of the next token. Its arguments are those
// of recordedQueue.check.
func (q limitedQueue) checkReads(t *testing.T, n *proc.Node, stack string, leasesEnded bool,
	lost ...string) {
	q.Queue.check(t, n, stack, leasesEnded, lost)
	wantLimit(t, n, stack, q.Limit)

	var top, bottom struct{ Values []string }
	read(t, e2e.Route(n, "stacks", stack)+"/items?end=top", &top)
	read(t, e2e.Route(n, "stacks", stack)+"/items?end=bottom", &bottom)
	slices.Reverse(bottom.Values)
	if !slices.Equal(top.Values, bottom.Values) {
		t.Errorf("%q holds %q by its top, and %q by its bottom", stack, top.Values, bottom.Values)
	}
	hasEmptyBucket := q.Limit[1] > 0 && q.Tokens == 0
	isHeldBack := hasEmptyBucket && len(top.Values) > 0
	if leasesEnded {
		for _, lease := range q.Queue.Leases {
			top.Values = slices.DeleteFunc(top.Values, func(v string) bool { return v == lease["value"] })
		}
	}
	if !slices.Equal(top.Values, q.Items) {
		t.Errorf("%q holds %q, and held %q", stack, top.Values, q.Items)
	}

	if left := throttledMs(t, n, stack); (left > 0) != isHeldBack {
		t.Errorf("%q has %d tokens, and is throttled for %d ms", stack, q.Tokens, left)
	}
	if q.NextToken != nil {
		before := logTime(t, n)
		left := throttledMs(t, n, stack)
		after := logTime(t, n)
		if before+left > q.NextToken[1] || after+left < q.NextToken[0] {
			t.Errorf("%q gets its next token between %d and %d, want %d", stack, before+left,
				after+left, *q.NextToken)
		}
	}
}

// checkDeliveries reserves all jobs that the limit lets pass, acknowledges all leases, and reserves
// again. An ack frees a place, but returns no token.
func (q limitedQueue) checkDeliveries(t *testing.T, n *proc.Node, stack string) {
	route := e2e.Route(n, "stacks", stack)
	concurrency, tokens, perMs := q.Limit[0], q.Tokens, q.Limit[2]
	if concurrency == 0 {
		concurrency = math.MaxInt
	}
	if perMs == 0 {
		tokens = math.MaxInt
	}
	if q.Queue.Row["paused"] == true {
		wantDeliveries(t, n, stack, 0)
		post(t, route+"/resume", struct{}{}, new(any))
	}
	post(t, route+"/push", map[string]any{"values": slices.Repeat([]string{"new"}, 9)}, new(any))
	row := queueRow(t, n, stack)
	waiting := int(row["waiting"].(float64))
	reserved, _ := row["reserved"].(float64) // a list that only Redis commands have used lacks it
	delivered := min(waiting, tokens, max(0, concurrency-int(reserved)))
	wantDeliveries(t, n, stack, delivered)
	if perMs > 0 && perMs < dayMs { // this bucket refills during the test
		return
	}

	var open struct{ Leases []struct{ Lease uint64 } }
	read(t, route+"/leases", &open)
	var acks []any
	for _, l := range open.Leases {
		acks = append(acks, map[string]any{"do": "ack", "stack": stack, "lease": l.Lease})
	}
	if acks != nil {
		post(t, n.URL()+"/v1/txn", map[string]any{"then": acks}, new(any))
	}
	wantDeliveries(t, n, stack, min(waiting-delivered, tokens-delivered, concurrency))
}

const dayMs = 24 * 3600 * 1000

// wantDeliveries reserves all jobs of a stack that its limit lets pass, and checks their number.
func wantDeliveries(t *testing.T, n *proc.Node, stack string, want int) {
	t.Helper()
	var got struct{ Items []any }
	post(t, n.URL()+"/v1/reserve",
		map[string]any{"stacks": []string{stack}, "count": 99, "lease_ms": dayMs}, &got)
	if len(got.Items) != want {
		t.Errorf("node %d delivers %d jobs of %q, want %d", n.ID, len(got.Items), stack, want)
	}
}

// wantLimit checks the limit in the description of a stack, and in its row of the queues.
func wantLimit(t *testing.T, n *proc.Node, stack string, want recordedLimit) {
	var description map[string]any
	read(t, e2e.Route(n, "stacks", stack), &description)
	for _, reply := range []map[string]any{description, queueRow(t, n, stack)} {
		fields, _ := reply["limit"].(map[string]any)
		var got recordedLimit
		for i, name := range []string{"concurrency", "rate", "per_ms"} {
			value, _ := fields[name].(float64)
			got[i] = int(value)
		}
		if got != want {
			t.Errorf("node %d describes %q as %v, want the limit %v", n.ID, stack, reply, want)
		}
	}
}

// throttledMs returns the time until a stack's rate lets the next job pass, or 0.
func throttledMs(t *testing.T, n *proc.Node, stack string) uint64 {
	left, _ := queueRow(t, n, stack)["throttled_ms"].(float64)
	return uint64(left)
}
