package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// This file checks recorded pipelines as pipelines.py does, beside the archives, but with the Go
// client. It reads none of their keys, so a later release may store a pipeline in another way.

// pipelineJob is a job as fill16.py has recorded it.
type pipelineJob struct {
	Stack, Name, Value, Group string
	Parts                     []string // the parts that the test delivers, also if nothing waits
	First, Delayed            bool
	History                   recordedHistory
	// MissingUntil is the log time from which an expired job no longer lists its missing parts.
	MissingUntil uint64 `json:"missing_until_log_time_ms"`
}

// recordedHistory is the output of `job --history --json`, or zero if the name has left no trace.
type recordedHistory struct {
	Job, Deliveries uint64
	State           client.JobState
	Error           string
	Missing         []string
	Runs            []map[string]any
}

func readHistory(t *testing.T, c *client.Client, stack, name string) (got recordedHistory) {
	t.Helper()
	history, err := client.NewJobs[any](c, stack).History(t.Context(), name)
	if errors.Is(err, client.ErrNoSuchJob) {
		return got
	}
	if err != nil {
		t.Fatalf("the history of %q in %q: %v", name, stack, err)
	}
	text, err := json.Marshal(history)
	if err == nil {
		err = json.Unmarshal(text, &got)
	}
	if err != nil {
		t.Fatal(err)
	}
	return got
}

type pipelineJobs []pipelineJob

func (jobs pipelineJobs) where(keep func(pipelineJob) bool) pipelineJobs {
	return slices.DeleteFunc(slices.Clone(jobs), func(j pipelineJob) bool { return !keep(j) })
}

func (jobs pipelineJobs) inState(state client.JobState) pipelineJobs {
	return jobs.where(func(j pipelineJob) bool { return j.History.State == state })
}

// checkHistories compares the history of each job. An import gives jobs new IDs, and lists their
// runs in the order of their keys.
func (jobs pipelineJobs) checkHistories(t *testing.T, n *proc.Node, isImported bool) {
	c := e2e.NewClient(t, proc.Timeout, n.URL())
	for _, j := range jobs {
		got := readHistory(t, c, j.Stack, j.Name)
		opts := []cmp.Option{cmpopts.EquateEmpty()}
		if isImported {
			opts = append(opts, cmpopts.IgnoreFields(got, "Job"))
			slices.SortStableFunc(got.Runs, func(a, b map[string]any) int {
				return int(a["delivery"].(float64) - b["delivery"].(float64))
			})
		}
		if j.MissingUntil > 0 && (isImported || logTime(t, n)+2000 > j.MissingUntil) {
			opts = append(opts, cmpopts.IgnoreFields(got, "Missing"))
		}
		if diff := cmp.Diff(j.History, got, opts...); diff != "" {
			t.Errorf("the history of %q in %q differs (-recorded +now):\n%s", j.Name, j.Stack, diff)
		}
	}
}

// arrival is a part of a pending job.
type arrival struct{ Stack, Name, Part string }

// complete delivers the parts, some of them several times. Only the last missing part enqueues its
// job, once, and no part enqueues a job that has expired. A plain export has no unique names.
func (jobs pipelineJobs) complete(t *testing.T, n *proc.Node, hasNames bool) {
	c := e2e.NewClient(t, proc.Timeout, n.URL())
	jobs = jobs.where(func(j pipelineJob) bool { return j.Parts != nil })
	pending := jobs.inState(client.JobPending)
	var last, others, repeats []arrival
	for _, j := range jobs {
		for i, part := range j.Parts {
			a := arrival{j.Stack, j.Name, part}
			if j.History.State == client.JobPending && part == lastOf(j.History.Missing) {
				last = append(last, a)
			} else {
				others = append(others, a)
			}
			if i < 3 {
				repeats = append(repeats, a)
			}
		}
	}

	deliverParts(t, n, c, others)
	for _, a := range last {
		got := readHistory(t, c, a.Stack, a.Name)
		if got.State != client.JobPending || !slices.Equal(got.Missing, []string{a.Part}) {
			t.Errorf("only %+v is missing, but the history is %+v", a, got)
		}
	}
	jobs.wantRuns(t, n, "before the last parts", jobs.inState(client.JobWaiting), hasNames)

	deliverParts(t, n, c, slices.Concat(last, last))
	pending.checkOptions(t, n)
	due := pending.where(func(j pipelineJob) bool { return !j.Delayed })
	jobs.wantRuns(t, n, "after the last parts", due, true)

	deliverParts(t, n, c, slices.Concat(repeats, last))
	jobs.wantRuns(t, n, "after the duplicates", nil, true)
	for _, stack := range jobs.stacks() {
		var want []string
		for _, j := range pending {
			if j.Stack == stack && j.Delayed {
				want = append(want, j.Value)
			}
		}
		if got := delayedValues(t, n, stack); !slices.Equal(got, want) {
			t.Errorf("%q has the delayed jobs %q, want %q", stack, got, want)
		}
	}
	if hasNames { // otherwise no part finds the alarm of its job
		jobs.checkDeadLetters(t, n, c)
	}
}

func lastOf(parts []string) string { return parts[len(parts)-1] }

func (jobs pipelineJobs) stacks() (stacks []string) {
	for _, j := range jobs {
		stacks = append(stacks, j.Stack)
	}
	slices.Sort(stacks)
	return slices.Compact(stacks)
}

// deliverParts runs a job for each part. Its ack must succeed, also if nothing waits for the part.
func deliverParts(t *testing.T, n *proc.Node, c *client.Client, parts []arrival) {
	const stack = "check/v16/arrivals"
	var values []string
	for _, a := range parts {
		value, err := json.Marshal(a)
		if err != nil {
			t.Fatal(err)
		}
		values = append(values, string(value))
	}
	post(t, e2e.Route(n, "stacks", stack)+"/push", map[string]any{"values": values}, new(any))
	deliver := func(_ context.Context, a arrival, job *client.Job) error {
		return client.NewJobs[any](c, a.Stack).Arrive(job, a.Name, a.Part)
	}
	o := client.WorkOptions{
		Concurrency: 8, MaxDeliveries: 1, UntilEmpty: true,
		OnError: func(error) {}, // the worker reports each part for which nothing waits
	}
	if err := client.NewJobs[arrival](c, stack).Work(t.Context(), deliver, o); err != nil {
		t.Fatal(err)
	}
	if row := queueRow(t, n, stack); row["dead"] != 0.0 {
		t.Errorf("some parts were refused: %v", row)
	}
}

// wantRuns reserves and acknowledges all that is due in the jobs' stacks, and compares it.
func (jobs pipelineJobs) wantRuns(t *testing.T, n *proc.Node, when string, due pipelineJobs,
	hasNames bool) {
	type run struct{ Stack, Unique, Value string }
	var got, want []run
	for _, stack := range jobs.stacks() {
		var reserved struct {
			Items []struct {
				Unique, Value string
				Lease         uint64
			}
		}
		post(t, n.URL()+"/v1/reserve",
			map[string]any{"stacks": []string{stack}, "count": 99, "lease_ms": dayMs}, &reserved)
		for _, item := range reserved.Items {
			got = append(got, run{stack, item.Unique, item.Value})
			post(t, e2e.Route(n, "stacks", stack)+"/ack", map[string]any{"lease": item.Lease}, new(any))
		}
	}
	for _, j := range due {
		if !hasNames {
			j.Name = ""
		}
		want = append(want, run{j.Stack, j.Name, j.Value})
	}
	inAnyOrder := cmpopts.SortSlices(func(a, b run) bool { return a.Stack+a.Value < b.Stack+b.Value })
	if diff := cmp.Diff(want, got, inAnyOrder); diff != "" {
		t.Errorf("other jobs run %s (-want +got):\n%s", when, diff)
	}
}

// checkOptions checks the place and the group of the jobs that their last parts have enqueued.
func (jobs pipelineJobs) checkOptions(t *testing.T, n *proc.Node) {
	for _, j := range jobs {
		if j.First {
			var got stackItems
			read(t, e2e.Route(n, "stacks", j.Stack)+"/items?end=bottom", &got)
			if slices.Index(got.Values, j.Value) != 0 {
				t.Errorf("%q is not at the front of %q: %q", j.Name, j.Stack, got.Values)
			}
		}
		if j.Group != "" {
			got := exportJobs(t, n, j.Stack)
			if !slices.Contains(got, exportedJob{j.Value, j.Group, 1.0, 0.0, false}) {
				t.Errorf("%q is not in the group %q of %q: %v", j.Name, j.Group, j.Stack, got)
			}
		}
	}
}

// checkDeadLetters checks that no dead letter will follow a completed job, and that a job that has
// expired runs after a requeue.
func (jobs pipelineJobs) checkDeadLetters(t *testing.T, n *proc.Node, c *client.Client) {
	for _, stack := range jobs.stacks() {
		if alarms := delayedValues(t, n, stack+".dead"); len(alarms) > 0 {
			t.Errorf("%q will get the dead letters %q", stack, alarms)
		}
	}
	expired := jobs.inState(client.JobDead)
	for _, j := range expired {
		id := readHistory(t, c, j.Stack, j.Name).Job
		if _, err := c.RequeueJob(t.Context(), j.Stack, id, client.WriteOptions{}); err != nil {
			t.Errorf("the requeue of %q in %q: %v", j.Name, j.Stack, err)
		}
	}
	jobs.wantRuns(t, n, "after the requeue", expired, true)
}

func delayedValues(t *testing.T, n *proc.Node, stack string) (values []string) {
	var got struct{ Delayed []struct{ Value string } }
	read(t, e2e.Route(n, "stacks", stack)+"/delayed", &got)
	for _, item := range got.Delayed {
		values = append(values, item.Value)
	}
	return values
}
