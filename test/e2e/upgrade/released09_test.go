package upgrade

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// No backup of a later release has store format 8.
func TestReleasedExportOfStore8(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	proc.ReleasedBackups(t, proc.Release09, dir)
	wantExport(t, dir, "formats/state-9-store-8", "formats/state-9-store-8")
}

// expectedV10 is the data that needs cluster version 10.
type expectedV10 struct {
	Objects recordedObjects
	Queues  uniqueQueues
	Once    []struct {
		Command []any
		Reply   any
	}
	Replies recordedReplies
	Retries []struct {
		Stack string
		ID    uint64 // from the push of a job that is now delayed for a retry
	}
	Due []struct {
		Stack, Name string
		NotBefore   int64 `json:"not_before_log_time_ms"`
	}
}

// recordedReplies are writes under idempotency keys, and their replies.
type recordedReplies []struct {
	Key, Path, Reply string
	Request          json.RawMessage
}

// check retries each write. Unlike the recorded requests, the retries have no worker's label.
func (want recordedReplies) check(t *testing.T, n *proc.Node) {
	for _, r := range want {
		reply, header := e2e.MustCall(t, http.MethodPost, n.URL()+r.Path, r.Key, string(r.Request))
		if reply != r.Reply || header.Get("Idempotency-Replayed") != "true" {
			t.Errorf("the retry of %s gets %s, and not again %s", r.Key, reply, r.Reply)
		}
	}
}

// uniqueQueues maps the names of stacks to their queues.
type uniqueQueues map[string]uniqueQueue

// uniqueQueue is a queue as unique_queue in calls.py has recorded it.
type uniqueQueue struct {
	recordedQueue
	Jobs    map[string]map[string]any // by unique name; empty if the name is free
	Values  []string                  // of the waiting and reserved jobs, sorted
	Kept    map[string]keptName
	SpansMs []float64 `json:"spans_ms"` // from the start of each lease to its end
}

type keptName struct {
	Name       string
	Done       bool
	Deliveries uint64
	TTLMs      int64     `json:"ttl_ms"`
	ExpiresAt  time.Time `json:"expires_at"` // only in an export with --absolute-times
}

// check compares a node with the expected state, and writes to it.
func (want *expectedV10) check(t *testing.T, n *proc.Node, restored bool) {
	// The retries come first, so that the reads show that they have changed nothing.
	want.Replies.check(t, n)
	for _, once := range want.Once {
		wantRedis(t, n, once.Reply, once.Command)
	}
	want.checkReads(t, n, restored)
	want.checkDeadlines(t, n)
	for stack, queue := range want.Queues {
		queue.checkNames(t, n, stack, restored)
	}
	for _, r := range want.Retries {
		var got struct{ Cancelled bool }
		post(t, e2e.Route(n, "stacks", r.Stack)+"/cancel", map[string]any{"id": r.ID}, &got)
		if !got.Cancelled {
			t.Errorf("the ID from its push does not cancel the retry %+v", r)
		}
	}
	for stack, queue := range want.Queues {
		queue.checkWrites(t, n, stack)
	}
}

// checkImportedNames checks a node that has imported the file details.jsonl in dir.
func (want *expectedV10) checkImportedNames(t *testing.T, n *proc.Node, dir string) {
	for stack, queue := range want.Queues.withExportedTTLs(t, dir) {
		queue.checkNames(t, n, stack, true, "job")
		queue.checkWrites(t, n, stack)
	}
}

// withExportedTTLs returns a copy whose kept names expire at the dates in details.jsonl in dir.
func (want uniqueQueues) withExportedTTLs(t *testing.T, dir string) uniqueQueues {
	export, err := os.ReadFile(filepath.Join(dir, "details.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	queues := uniqueQueues{}
	for stack, queue := range want {
		_, exported := parseStack(t, string(export), stack)
		queue.Kept = maps.Clone(queue.Kept)
		for name, kept := range queue.Kept {
			kept.TTLMs = time.Until(exported[name].ExpiresAt).Milliseconds()
			queue.Kept[name] = kept
		}
		queues[stack] = queue
	}
	return queues
}

// checkReads compares the objects and the queues. Its arguments are those of recordedQueue.check.
func (want *expectedV10) checkReads(t *testing.T, n *proc.Node, leasesEnded bool, lost ...string) {
	want.Objects.check(t, n, "/v10/")
	want.Queues.check(t, n, leasesEnded, lost...)
}

// check compares the counts, lists, leases and values of each queue.
func (want uniqueQueues) check(t *testing.T, n *proc.Node, leasesEnded bool, lost ...string) {
	for stack, queue := range want {
		got := queue.check(t, n, stack, leasesEnded, lost)
		var spans []float64
		for _, lease := range got.Leases {
			running, _ := lease["running_ms"].(float64)
			spans = append(spans, running+lease["expires_in_ms"].(float64))
		}
		if !leasesEnded && !slices.Equal(spans, queue.SpansMs) {
			t.Errorf("the leases of %q last %v ms, and lasted %v", stack, spans, queue.SpansMs)
		}
		if values, _ := exportStack(t, n, stack); !slices.Equal(values, queue.Values) {
			t.Errorf("%q holds %q, and held %q", stack, values, queue.Values)
		}
	}
}

// checkDeadlines checks that each name that is due becomes free soon, and not before its time.
func (want *expectedV10) checkDeadlines(t *testing.T, n *proc.Node) {
	const maxLeftMs = 60_000
	for _, d := range want.Due {
		_, kept := exportStack(t, n, d.Stack)
		left := kept[d.Name].TTLMs
		if at := int64(logTime(t, n)); at+left < d.NotBefore || left > maxLeftMs {
			t.Errorf("at log time %d, %+v has %d ms left", at, d, left)
		}
	}
}

// checkNames compares the job of each unique name, and the kept names.
func (q uniqueQueue) checkNames(t *testing.T, n *proc.Node, stack string, leasesEnded bool,
	lost ...string) {
	for name, job := range q.Jobs {
		if leasesEnded && job["state"] == "reserved" {
			job = maps.Clone(job)
			job["state"] = "waiting"
		}
		got := readJob(t, n, stack, name)
		if got["state"] != job["state"] || !hasFields(got, job, lost) {
			t.Errorf("the job %q of %q is %v, and was %v", name, stack, got, job)
		}
	}
	const toleranceMs = 600_000
	similarTTL := cmp.Comparer(func(a, b int64) bool { return max(a-b, b-a) < toleranceMs })
	_, kept := exportStack(t, n, stack)
	if diff := cmp.Diff(q.Kept, kept, similarTTL); diff != "" {
		t.Errorf("%q keeps other names (-recorded +now):\n%s", stack, diff)
	}
}

// checkWrites pushes each name again, and then acknowledges all waiting and reserved jobs.
func (q uniqueQueue) checkWrites(t *testing.T, n *proc.Node, stack string) {
	states := map[string]any{}
	for name := range q.Jobs {
		state := readJob(t, n, stack, name)["state"]
		states[name] = state
		var got struct{ Duplicate bool }
		post(t, e2e.Route(n, "stacks", stack)+"/push",
			map[string]any{"values": []string{"again"}, "unique": name}, &got)
		_, isKept := q.Kept[name]
		if got.Duplicate != (isKept || state == "waiting" || state == "delayed") {
			t.Errorf("the job %q of %q is %v, and another push gets %+v", name, stack, state, got)
		}
	}
	before := queueRow(t, n, stack)
	acks := float64(ackAll(t, n, stack))
	after := queueRow(t, n, stack)
	if after["done"] != before["done"].(float64)+acks || after["failed"] != before["failed"] {
		t.Errorf("%v acks have changed the queue from %v to %v", acks, before, after)
	}
	for name := range q.Kept {
		state := states[name]
		if state == "waiting" || state == "reserved" {
			state = "done"
		}
		if got := readJob(t, n, stack, name); got["state"] != state {
			t.Errorf("after the acks, the job %q of %q is %v, want %v", name, stack, got, state)
		}
	}
}

// ackAll acknowledges the reserved and the waiting jobs of a stack, and returns their number.
func ackAll(t *testing.T, n *proc.Node, stack string) int {
	var open struct{ Leases, Items []struct{ Lease uint64 } }
	read(t, e2e.Route(n, "stacks", stack)+"/leases", &open)
	post(t, n.URL()+"/v1/reserve",
		map[string]any{"stacks": []string{stack}, "count": 99, "lease_ms": 600_000}, &open)
	var steps []any
	for _, l := range slices.Concat(open.Leases, open.Items) {
		steps = append(steps, map[string]any{"do": "ack", "stack": stack, "lease": l.Lease})
	}
	post(t, n.URL()+"/v1/txn", map[string]any{"then": steps}, new(any))
	return len(steps)
}

// readJob returns the job with a unique name, or nil if the name is free.
func readJob(t *testing.T, n *proc.Node, stack, name string) (job map[string]any) {
	status, body, _ := e2e.Retry(t, func() (int, string, http.Header) {
		return e2e.Get(e2e.Route(n, "stacks", stack) + "/job?unique=" + url.QueryEscape(name))
	})
	err := json.Unmarshal([]byte(body), &job)
	if job["code"] == "no_such_job" {
		return nil
	}
	if err != nil || status != http.StatusOK {
		t.Fatalf("the job %q of %q: %d %s", name, stack, status, body)
	}
	return job
}

// exportStack returns a stack's sorted values and its kept names, which only an export lists.
func exportStack(t *testing.T, n *proc.Node, stack string) ([]string, map[string]keptName) {
	status, body, _ := e2e.Retry(t, func() (int, string, http.Header) {
		return e2e.Get(n.URL() + "/v1/export?details=true&prefix=" + url.QueryEscape(stack))
	})
	if status != http.StatusOK {
		t.Fatalf("the export of %q: %d %s", stack, status, body)
	}
	return parseStack(t, body, stack)
}

func parseStack(t *testing.T, export, stack string) (values []string, kept map[string]keptName) {
	kept = map[string]keptName{}
	for text := range strings.Lines(export) {
		if !strings.Contains(text, `"name":"`+stack+`"`) {
			continue
		}
		var line struct {
			Items []string
			Kept  []keptName
		}
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		values = append(values, line.Items...)
		for _, k := range line.Kept {
			kept[k.Name] = k
		}
	}
	slices.Sort(values)
	return values, kept
}

// post sends a write under a new idempotency key, and decodes its reply.
func post(t *testing.T, url string, request, into any) {
	t.Helper()
	body, err := json.Marshal(request)
	if err != nil {
		t.Fatal(err)
	}
	reply, _ := e2e.MustCall(t, http.MethodPost, url, rand.Text(), string(body))
	if err := json.Unmarshal([]byte(reply), into); err != nil {
		t.Fatalf("%s: %s: %v", url, reply, err)
	}
}
