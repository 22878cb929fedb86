package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// expectedV14 is the data that needs cluster version 14.
type expectedV14 struct {
	Objects recordedObjects
	Queues  map[string]groupedQueue
	Replies recordedReplies
	Imports []struct {
		File, Stack string
		Length      int
	}
	Due []struct {
		Stack     string
		NotBefore uint64 `json:"not_before_log_time_ms"`
	}
}

// groupedQueue is a queue as fill14.py has recorded it.
type groupedQueue struct {
	Queue  recordedQueue
	Groups []map[string]any
	Jobs   []exportedJob
	Names  map[string]map[string]any // the jobs by their unique names
	Layout groupLayout

	Rounds       []string // of drainRounds
	Returned     []string // the same after the leases have ended
	NeedsDetails bool     `json:"needs_details"` // the rounds depend on a limit or a pause
}

// groupLayout is the part of a queue that changes when a lease ends.
type groupLayout struct {
	Items   []string
	Parked  [2]float64 // in the stack's description, and in its row of the queues
	Largest []string   // the names of groups
}

// exportedJob has a job's value, group, concurrency and deliveries, and whether it is a retry.
type exportedJob [5]any

// check compares each node with the expected state, and writes to the last. The files of the
// imports are in dir.
func (want *expectedV14) check(t *testing.T, c *proc.Cluster, restored bool, dir string) {
	last := c.Nodes[len(c.Nodes)-1]
	// The retries come first, so that the reads show that they have added and deleted no job.
	want.Replies.check(t, last)
	want.resumeImports(t, last, dir)
	for _, n := range c.Nodes {
		want.Objects.check(t, n, "/v14/within")
	}
	for stack, queue := range want.Queues {
		for _, n := range c.Nodes {
			queue.Queue.check(t, n, stack, restored, nil)
			queue.checkGroups(t, n, stack, restored, nil)
		}
		queue.checkNames(t, last, stack, nil)
		queue.checkRounds(t, last, stack, restored)
	}
	want.awaitRetries(t, last)
}

// checkImported checks a node that has imported an export, except for the fields that are lost.
// An export has the groups even without details.
func (want *expectedV14) checkImported(t *testing.T, n *proc.Node, hasDetails bool, lost []string) {
	want.Objects.check(t, n, "/v14/within")
	for stack, queue := range want.Queues {
		// An export does not record that HTTP has used a list of Redis, so this row has fewer counts.
		if !strings.HasSuffix(stack, "/copied") {
			queue.Queue.check(t, n, stack, true, lost)
		}
		queue.checkGroups(t, n, stack, true, lost)
		if hasDetails {
			queue.checkNames(t, n, stack, lost)
		}
		if hasDetails || !queue.NeedsDetails {
			queue.checkRounds(t, n, stack, true)
		}
	}
}

// resumeImports finishes the imports that the quota has interrupted among a group's parked jobs.
func (want *expectedV14) resumeImports(t *testing.T, n *proc.Node, dir string) {
	for _, i := range want.Imports {
		var got struct{ Resumed bool }
		out := importFile(t, n, filepath.Join(dir, i.File), "--merge=false", &got)
		var jobs []exportedJob
		for k := range i.Length {
			jobs = append(jobs, exportedJob{fmt.Sprint("a", k), "a", 1.0, 0.0, false})
		}
		if !got.Resumed || !slices.Equal(exportJobs(t, n, i.Stack), jobs) {
			t.Errorf("the import of %s must resume, and have each job once and in order: %s", i.File, out)
		}
	}
}

// checkDeadlines checks that each retry that is due enters its stack soon, and not before its time.
func (want *expectedV14) checkDeadlines(t *testing.T, n *proc.Node) {
	const maxLeftMs = 60_000
	for _, d := range want.Due {
		var got struct {
			Delayed []struct {
				DueInMs uint64 `json:"due_in_ms"`
			}
		}
		read(t, e2e.Route(n, "stacks", d.Stack)+"/delayed", &got)
		var left uint64
		if len(got.Delayed) > 0 {
			left = got.Delayed[0].DueInMs
		}
		if at := logTime(t, n); at+left < d.NotBefore || left > maxLeftMs {
			t.Errorf("at log time %d, %+v has %d ms left", at, d, left)
		}
	}
}

// awaitRetries waits for each retry that is due. The next job of its group must not overtake it.
func (want *expectedV14) awaitRetries(t *testing.T, n *proc.Node) {
	for _, d := range want.Due {
		var got stackItems
		poll.Eventually(t, "the retry of "+d.Stack, func() bool {
			read(t, e2e.Route(n, "stacks", d.Stack)+"/items", &got)
			return len(got.Values) > 0
		})
		if at := logTime(t, n); at < d.NotBefore || !slices.Equal(got.Values, []string{"a1"}) {
			t.Errorf("%+v holds %q at log time %d", d, got.Values, at)
		}
	}
}

// checkGroups compares the groups, the exported jobs and the layout. Its arguments are those of
// recordedQueue.check.
func (q groupedQueue) checkGroups(t *testing.T, n *proc.Node, stack string, leasesEnded bool,
	lost []string) {
	anyOrder := cmpopts.SortSlices(func(a, b exportedJob) bool {
		return fmt.Sprint(a) < fmt.Sprint(b)
	})
	if diff := cmp.Diff(q.Jobs, exportJobs(t, n, stack), anyOrder); diff != "" {
		t.Errorf("%q exports other jobs (-recorded +now):\n%s", stack, diff)
	}
	hasReturnedJobs := leasesEnded && len(q.Queue.Leases) > 0
	isSame := func(was, got map[string]any) bool {
		if hasReturnedJobs {
			was = map[string]any{
				"name": was["name"], "delayed": was["delayed"], "reserved": 0.0,
				"waiting": was["waiting"].(float64) + was["reserved"].(float64),
			}
		}
		return hasFields(got, was, lost)
	}
	var got struct{ Groups []map[string]any }
	read(t, e2e.Route(n, "stacks", stack)+"/groups", &got)
	if !slices.EqualFunc(q.Groups, got.Groups, isSame) {
		t.Errorf("%q has the groups %v, and had %v", stack, got.Groups, q.Groups)
	}
	if hasReturnedJobs {
		return
	}
	if diff := cmp.Diff(q.Layout, readLayout(t, n, stack), cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%q has another layout (-recorded +now):\n%s", stack, diff)
	}
}

func readLayout(t *testing.T, n *proc.Node, stack string) groupLayout {
	var got struct {
		Values []string
		Parked float64
		Groups []struct{ Name string }
	}
	read(t, e2e.Route(n, "stacks", stack)+"/items", &got)
	read(t, e2e.Route(n, "stacks", stack)+"/groups?order=largest", &got)
	read(t, e2e.Route(n, "stacks", stack), &got)
	parkedInRow, _ := queueRow(t, n, stack)["parked"].(float64)
	layout := groupLayout{Items: got.Values, Parked: [2]float64{got.Parked, parkedInRow}}
	for _, group := range got.Groups {
		layout.Largest = append(layout.Largest, group.Name)
	}
	return layout
}

// checkNames compares the job of each unique name, which must also be taken for another group.
func (q groupedQueue) checkNames(t *testing.T, n *proc.Node, stack string, lost []string) {
	for name, job := range q.Names {
		if got := readJob(t, n, stack, name); !hasFields(got, job, lost) {
			t.Errorf("the job %q of %q is %v, and was %v", name, stack, got, job)
		}
		var got struct{ Duplicate bool }
		post(t, e2e.Route(n, "stacks", stack)+"/push",
			map[string]any{"values": []string{"again"}, "unique": name, "group": "another"}, &got)
		if !got.Duplicate {
			t.Errorf("a push of %q to %q is not a duplicate", name, stack)
		}
	}
}

// checkRounds empties the queue. If its leases have ended, the order within a round may differ.
func (q groupedQueue) checkRounds(t *testing.T, n *proc.Node, stack string, leasesEnded bool) {
	want := q.Rounds
	if leasesEnded {
		want = q.Returned
	}
	sorted := func(round string) []string { return slices.Sorted(strings.FieldsSeq(round)) }
	isSame := func(a, b string) bool {
		return a == b || leasesEnded && slices.Equal(sorted(a), sorted(b))
	}
	if got := drainRounds(t, n, stack); !slices.EqualFunc(got, want, isSame) {
		t.Errorf("%q runs in the rounds %q, want %q", stack, got, want)
	}
}

// drainRounds is drain of calls.py. In each round, a worker takes all jobs that it may, and then
// acknowledges every lease. Without a lease, the round instead ends a pause, makes the first
// delayed job due, or requeues the dead letters.
func drainRounds(t *testing.T, n *proc.Node, stack string) (rounds []string) {
	const maxRounds = 30
	route := e2e.Route(n, "stacks", stack)
	for range maxRounds {
		var got struct {
			Items, Leases, Delayed, Dead []struct {
				Value      string
				Job, Lease uint64
			}
		}
		post(t, n.URL()+"/v1/reserve",
			map[string]any{"stacks": []string{stack}, "count": 99, "lease_ms": dayMs}, &got)
		read(t, route+"/leases", &got)
		if len(got.Leases) > 0 {
			var values []string
			for _, item := range got.Items {
				values = append(values, item.Value)
			}
			rounds = append(rounds, strings.Join(values, " "))
			var acks []any
			for _, l := range got.Leases {
				acks = append(acks, map[string]any{"do": "ack", "stack": stack, "lease": l.Lease})
			}
			post(t, n.URL()+"/v1/txn", map[string]any{"then": acks}, new(any))
			continue
		}
		read(t, route+"/delayed", &got)
		read(t, route+"/dead", &got)
		row := queueRow(t, n, stack)
		switch {
		case row["paused"] == true:
			rounds = append(rounds, "resume")
			post(t, route+"/resume", struct{}{}, new(any))
		case len(got.Delayed) > 0:
			rounds = append(rounds, "due "+got.Delayed[0].Value)
			post(t, route+"/requeue", map[string]any{"job": got.Delayed[0].Job}, new(any))
		case len(got.Dead) > 0:
			rounds = append(rounds, "requeue")
			post(t, route+"/requeue", map[string]any{"count": 99}, new(any))
		case row["waiting"] != 0.0:
			return append(rounds, "stalls")
		default:
			return rounds
		}
	}
	return rounds
}

// exportJobs returns the jobs and dead letters of a stack in a plain export, the parked jobs last.
func exportJobs(t *testing.T, n *proc.Node, stack string) (jobs []exportedJob) {
	status, body, _ := e2e.Retry(t, func() (int, string, http.Header) {
		return e2e.Get(n.URL() + "/v1/export?details=false&prefix=" + url.QueryEscape(stack))
	})
	if status != http.StatusOK {
		t.Fatalf("the export of %q: %d %s", stack, status, body)
	}
	type group struct {
		Name        string
		Concurrency float64
		Retry       bool
	}
	add := func(value string, g group, deliveries float64) {
		jobs = append(jobs, exportedJob{value, g.Name, g.Concurrency, deliveries, g.Retry})
	}
	for text := range strings.Lines(body) {
		var line struct {
			Name       string
			Items      []string
			Groups     []group
			Deliveries []float64
			Delayed    []struct {
				Value      string
				Group      group
				Deliveries float64
			}
		}
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if line.Name != stack && line.Name != stack+".dead" {
			continue
		}
		// An export omits these lists if all their elements are empty.
		groups := append(line.Groups, make([]group, len(line.Items))...)
		deliveries := append(line.Deliveries, make([]float64, len(line.Items))...)
		for i, value := range line.Items {
			add(value, groups[i], deliveries[i])
		}
		for _, d := range line.Delayed {
			add(d.Value, d.Group, d.Deliveries)
		}
	}
	return jobs
}
