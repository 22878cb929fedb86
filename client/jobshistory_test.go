package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func TestHistoryOfRetriedJob(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		q := r.queue("q")
		r.fill(q, "anna", "anna@example.com", "anna@1", "returned", "failing")
		o := client.WorkOptions{History: time.Hour, Backoff: -1, MaxDeliveries: 30, Worker: "w"}
		isReturned := false
		r.drain(q, o, func(v string, j *client.Job) error {
			time.Sleep(time.Second)
			r.check(j.SetResult(fmt.Sprint(v, j.Deliveries)))
			switch {
			case v == "returned" && !isReturned:
				isReturned = true
				return client.ErrReturnJob
			case v == "failing", v == "anna" && j.Deliveries < 12:
				return fmt.Errorf("failure %d", j.Deliveries)
			}
			return nil
		})
		h := r.expectHistory(q, "anna", "done [] 12")
		for i, run := range h.Runs[:11] {
			if run.Error != fmt.Sprint("failure ", i+1) || run.Delivery != uint64(i+1) || run.Job != h.Job ||
				run.Result != nil || run.Worker != "w" || run.Ended.Sub(run.Began) != time.Second {
				r.Errorf("run %d is %+v", i, run)
			}
		}
		r.expectResult(q, "anna", "anna12")
		r.expectHistory(q, "returned", "done [] 1")
		if h := r.expectHistory(q, "failing", "dead [] 21"); h.Runs[20].Error != "failure 30" {
			r.Error("the last failure is not recorded:", h.Runs[20])
		}
		if err := q.Result(r.Context(), "failing", new(string)); !errors.Is(err, client.ErrNoSuchKey) {
			r.Error("a failed job has a result:", err)
		}
		if err := q.Result(r.Context(), "anna", new(int)); !errors.Is(err, client.ErrNotApplied) {
			r.Error("a result of another type:", err)
		}
		_, err := r.c.DeleteStack(r.Context(), "q.dead", client.WriteOptions{})
		r.check(err)
		r.expectHistory(q, "failing", "removed [] 21")

		r.skip(time.Hour)
		if _, err := q.History(r.Context(), "anna"); !errors.Is(err, client.ErrNoSuchJob) {
			r.Error("after History has passed:", err)
		}
		r.expectNoKeys()
	})
}

func TestHistoryLimits(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		ctx, o := r.Context(), client.WorkOptions{History: time.Hour, UntilEmpty: true}
		q, name := r.queue(strings.Repeat("q", 229)), strings.Repeat("n", client.MaxUniqueBytes)
		largest := strings.Repeat("x", client.MaxResultBytes-len(`""`))
		r.fill(q, name, "large", "silent")
		_, err := q.Enqueue(ctx, "unnamed", client.EnqueueOptions{})
		r.check(err)
		r.drain(q, o, func(v string, j *client.Job) error {
			switch v {
			case "large":
				return j.SetResult(largest + "x")
			case "silent":
				return client.GiveUp(errors.New(""))
			}
			return j.SetResult(largest)
		})
		r.expectResult(q, name, largest)
		r.expectHistory(q, "large", "dead [] 1")
		if h := r.expectHistory(q, "silent", "dead [] 1"); h.Runs[0].Error == "" {
			r.Error("a failure without a message looks like a success")
		}
		r.expectSize(q.Stack()+".dead", 3)

		long := r.queue(strings.Repeat("q", 512))
		do := func(context.Context, string, *client.Job) error { return nil }
		if err := long.Work(ctx, do, o); !errors.Is(err, client.ErrNotApplied) {
			r.Error("a stack whose records have no valid name:", err)
		}
		r.fill(long, name)
		r.expectHistory(long, name, "waiting [] 0")
	})
}

func TestHistoryOfFailuresLeavesSpaceForLocks(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		q := r.queue("q")
		r.fill(q, pipeNames(1000)...)
		r.reachQuota()
		o := client.WorkOptions{History: time.Minute, Worker: "w", MaxDeliveries: 1}
		r.drain(q, o, func(string, *client.Job) error { return errors.New("x") })
		r.expectSize("q.dead", 1000)
		if r.reported("not recorded") == 0 {
			r.Fatal("the records have not used up their space")
		}
		for _, name := range pipeNames(60) {
			o := client.PutOptions{TTL: time.Minute}
			_, err := r.c.Put(r.Context(), "lock/"+name, make([]byte, 100), o)
			r.check(err)
		}
	})
}

func TestJobLogHasUniqueName(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		var log bytes.Buffer
		r.reconnect(client.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		q := r.queue("q")
		r.fill(q, "order-4711")
		r.check(q.Work(r.Context(), func(context.Context, string, *client.Job) error {
			return client.GiveUp(nil)
		}, client.WorkOptions{UntilEmpty: true}))
		if line := log.String(); !strings.Contains(line, " unique=order-4711 ") ||
			!strings.Contains(line, `named \"order-4711\"`) {
			r.Error(line)
		}
	})
}
