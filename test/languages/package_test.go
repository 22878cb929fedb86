package languages

import (
	"context"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// order and invoice are the dataclasses of invoices.py.
type order struct {
	ID       uint64    `json:"id"`
	Customer string    `json:"customer"`
	Prices   []float64 `json:"prices"`
	IsPaid   bool      `json:"is_paid"`
	Note     *string   `json:"note"`
}

type invoice struct {
	Order  order     `json:"order"`
	Total  float64   `json:"total"`
	Job    uint64    `json:"job"`    // the ID of the order's job
	Unique string    `json:"unique"` // the name of the order's job
	Due    time.Time `json:"due"`
}

// Python runs the typed jobs of Go, and Go those of Python. Both see the same IDs and names.
func TestPackageSharesJobsWithGo(t *testing.T) {
	t.Parallel()
	q := startQueue(t)
	note := "<a href=\"x\">\\\n\x00\u2028"
	due := time.Date(2030, 1, 2, 3, 4, 5, 6_000_000, time.UTC)
	want := []invoice{
		{Order: order{math.MaxUint64, "Zoë 🦊", []float64{0.25, 1e-7}, true, &note}, Total: 0.25 + 1e-7},
		{Order: order{2, strings.Repeat("é", 100_000), []float64{}, false, nil}},
	}
	orders := client.NewJobs[order](q.client, "jobs")
	for i := range want {
		unique := fmt.Sprint("order é/", i)
		enqueued, err := orders.Enqueue(t.Context(), want[i].Order, client.EnqueueOptions{Unique: unique})
		must(t, err)
		want[i].Job = enqueued.Job
		want[i].Unique = unique
		want[i].Due = due
	}
	q.push(`{"id":3}`) // This is not an order.

	w := startPython(t, []string{"DRYSTONE_ENDPOINTS=" + q.node.HTTP}, "testdata/invoices.py")
	w.wantExit(0)
	q.awaitCounts(counts{Done: 2, Failed: 1, Dead: 1})
	q.wantDeadError("does not decode")

	ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
	defer cancel()
	var got []invoice
	var lines []string // which Python must have printed
	collect := func(_ context.Context, value invoice, job *client.Job) error {
		value.Due = value.Due.UTC()
		got = append(got, value)
		lines = append(lines, fmt.Sprintf("%s is job %d.", job.Unique, job.ID))
		return nil
	}
	options := client.WorkOptions{Concurrency: 1, UntilEmpty: true}
	must(t, client.NewJobs[invoice](q.client, "invoices").Work(ctx, collect, options))
	if !reflect.DeepEqual(got, want) {
		t.Errorf("Go received %+.80v, want %+.80v", got, want)
	}
	for _, line := range lines {
		w.awaitLog(line)
	}
}

// A job that hangs fails after its timeout, and so frees a queue whose concurrency limit is 1.
func TestPackageTimeout(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		handler, thread string // the arguments of hungworker.py
		isInterrupted   bool
		goesOn          bool // The job keeps its worker, so another worker must take the next job.
	}{
		{handler: "sleep", thread: "main", isInterrupted: true},
		{handler: "sleep", thread: "thread", goesOn: true},
		{handler: "sleep_async", thread: "main", isInterrupted: true},
		{handler: "sleep_async", thread: "thread", isInterrupted: true},
		{handler: "block_loop", thread: "main", isInterrupted: true},
		{handler: "block_loop", thread: "thread", goesOn: true},
		{handler: "go_on", thread: "main", isInterrupted: true, goesOn: true},
		{handler: "go_on_async", thread: "main", isInterrupted: true, goesOn: true},
		{handler: "go_on_async", thread: "thread", isInterrupted: true, goesOn: true},
	} {
		t.Run(c.handler+" in "+c.thread, func(t *testing.T) {
			t.Parallel()
			q := startQueue(t)
			limit := client.QueueLimit{Concurrency: 1}
			_, err := q.client.SetLimit(t.Context(), "jobs", limit, client.WriteOptions{})
			must(t, err)
			q.push("hang", "next")

			env := []string{"DRYSTONE_ENDPOINTS=" + q.node.HTTP}
			start := time.Now()
			w := startPython(t, env, "testdata/hungworker.py", c.handler, c.thread)
			w.awaitLog("began hang.")
			if c.goesOn {
				startPython(t, env, "testdata/printer.py", "jobs").awaitLog("b'next'")
				w.awaitLog("goes on without its lease")
			} else {
				w.awaitLog("began next.")
			}
			if elapsed := time.Since(start); elapsed < 2*time.Second {
				t.Errorf("the next job began after %v, which is before the timeout", elapsed)
			}
			q.awaitCounts(counts{Done: 1, Failed: 1, Dead: 1})
			q.wantDeadError("the job exceeded its timeout of 2 s")
			if c.isInterrupted {
				w.awaitLog("interrupted\n")
			}
		})
	}
}
