package languages

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
)

// scriptWorkerMode is the first argument with which the test binary runs runScriptWorker.
const scriptWorkerMode = "script-worker"

// runScriptWorker is the worker for scripts in Go: see pipelinescript_test.go.
func runScriptWorker(args []string) error {
	lease, leaseErr := time.ParseDuration(args[0] + "ms")
	history, historyErr := time.ParseDuration(args[1] + "ms")
	access, accessErr := client.OptionsFromEnv()
	if err := errors.Join(leaseErr, historyErr, accessErr); err != nil {
		return err
	}
	access.Wrap = printRun
	access.Fixed = true // so that it cannot bypass a proxy
	c, err := client.New(access)
	if err != nil {
		return err
	}
	o := client.WorkOptions{
		Concurrency: jobsPerStack, Lease: lease, History: history, MaxDeliveries: 1000,
		Backoff: 50 * time.Millisecond, MaxBackoff: 50 * time.Millisecond,
		OnError: func(err error) { fmt.Println(err) },
	}
	handle := func(ctx context.Context, s script, job *client.Job) error {
		r := receipt{ID: s.ID, Lease: job.Lease, Language: "go"}
		for _, k := range s.Calls {
			if err := k.run(ctx, c, job, &r); err != nil {
				return err
			}
		}
		return nil
	}
	ended := make(chan error)
	for _, stack := range args[2:] {
		go func() { ended <- client.NewJobs[script](c, stack).Work(context.Background(), handle, o) }()
	}
	return <-ended
}

func printRun(ctx context.Context, job *client.Job, run func(context.Context) error) error {
	var s script
	if err := json.Unmarshal(job.Value, &s); err != nil {
		return err
	}
	fmt.Printf("began %s %d.\n", s.ID, job.Lease)
	defer fmt.Printf("ended %s %d.\n", s.ID, job.Lease)
	return run(ctx)
}

func (o pushOptions) toClient() client.EnqueueOptions {
	return client.EnqueueOptions{
		Unique: o.Unique, Group: o.Group, First: o.First,
		Keep:  time.Duration(o.KeepMs) * time.Millisecond,
		Delay: time.Duration(o.DelayMs) * time.Millisecond,
	}
}

// run makes the call, and adds its answer to r.
func (k call) run(ctx context.Context, c *client.Client, job *client.Job, r *receipt) error {
	q := client.NewJobs[script](c, k.Stack)
	answer := func(v any, err error) error {
		if errors.Is(err, client.ErrNoSuchKey) || errors.Is(err, client.ErrNoSuchJob) {
			v = nil
			err = nil
		}
		encoded, encodeErr := json.Marshal(v)
		r.Answers = append(r.Answers, encoded)
		return cmp.Or(err, encodeErr)
	}
	switch k.Do {
	case "enqueue_on_ack":
		return q.EnqueueOnAck(job, *k.Value, k.Options.toClient())
	case "enqueue_when":
		enqueued, err := q.EnqueueWhen(ctx, k.Parts, *k.Value, k.Options.toClient())
		return answer(enqueued.Duplicate, err)
	case "arrive":
		return q.Arrive(job, k.Unique, k.Part)
	case "abandon":
		return answer(q.Abandon(ctx, k.Unique))
	case "set_result":
		return job.SetResult(fmt.Sprintf("%-*d", k.Number, job.Lease))
	case "result":
		var result string
		err := q.Result(ctx, k.Unique, &result)
		return answer(strings.TrimSpace(result), err)
	case "history":
		h, err := q.History(ctx, k.Unique)
		return answer(summarizeHistory(h), err)
	case "fail_until":
		if job.Deliveries < uint64(k.Number) {
			return errors.New("not yet")
		}
		return nil
	case "hold":
		if !fileExists(k.Path) {
			fmt.Printf("holds %s %d.\n", r.ID, job.Lease)
		}
		for !fileExists(k.Path) {
			time.Sleep(10 * time.Millisecond)
		}
		return nil
	case "report":
		return client.NewJobs[receipt](c, k.Stack).EnqueueOnAck(job, *r, client.EnqueueOptions{})
	}
	return client.GiveUp(fmt.Errorf("the call %q is unknown", k.Do))
}

func summarizeHistory(h client.History) []string {
	summary := append([]string{string(h.State)}, h.Missing...)
	for _, run := range h.Runs {
		outcome := "ok"
		if run.Error != "" {
			outcome = "failed"
		}
		summary = append(summary, fmt.Sprint(outcome, " ", run.Delivery))
	}
	return summary
}
