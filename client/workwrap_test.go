package client_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func TestWrapHidesErrorsAndRunsTwice(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		r.reconnect(client.Options{
			Wrap: func(ctx context.Context, j *client.Job, run func(context.Context) error) error {
				defer func() { _ = recover() }()
				_ = run(ctx)
				_ = run(ctx)
				return nil
			},
		})
		first := r.queue("first")
		r.fill(first, "ok", "fails", "panics")
		r.drain(first, client.WorkOptions{}, func(v string, j *client.Job) error {
			err := r.queue("next").EnqueueOnAck(j, v, client.EnqueueOptions{})
			if v == "panics" {
				panic(v)
			} else if v == "fails" {
				return errors.New(v)
			}
			return err
		})
		r.expectSize("next", 1)
	})
}

// The wrapper's own follow-up stays, whatever becomes of the runs.
func TestWrapAbandonsRun(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		var runs sync.WaitGroup
		defer runs.Wait()
		r.reconnect(client.Options{
			Wrap: func(ctx context.Context, j *client.Job, run func(context.Context) error) error {
				err := r.queue("audit").EnqueueOnAck(j, j.Unique, client.EnqueueOptions{})
				runs.Go(func() { _ = run(ctx) })
				time.Sleep(time.Second)
				if j.Unique == "overlaps" {
					return run(ctx)
				}
				return err
			},
		})
		r.fill(r.queue("first"), "abandoned", "overlaps")
		r.drain(r.queue("first"), client.WorkOptions{}, func(v string, j *client.Job) error {
			err := r.queue(v).EnqueueOnAck(j, "early", client.EnqueueOptions{})
			time.Sleep(2 * time.Second)
			return errors.Join(err, r.queue(v).EnqueueOnAck(j, "late", client.EnqueueOptions{}))
		})
		r.expectSize("audit", 2)
		r.expectSize("abandoned", 0)
		r.expectSize("overlaps", 2)
	})
}

func TestWrapDecidesOutcome(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		type traceKey struct{}
		r.reconnect(client.Options{
			Wrap: func(ctx context.Context, _ *client.Job, run func(context.Context) error) error {
				return client.GiveUp(run(context.WithValue(ctx, traceKey{}, "trace-7")))
			},
		})
		first := r.queue("first")
		r.fill(first, "a")
		o := client.WorkOptions{UntilEmpty: true, OnError: func(error) {}}
		r.check(first.Work(r.Context(), func(ctx context.Context, v string, j *client.Job) error {
			if ctx.Value(traceKey{}) != "trace-7" {
				r.Error("the function did not get the wrapper's context")
			}
			return r.queue("next").EnqueueOnAck(j, v, client.EnqueueOptions{})
		}, o))
		r.expectSize("first.dead", 1)
		r.expectSize("next", 0)
	})
}
