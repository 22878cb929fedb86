package client_test

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// refusalCounter counts the transactions that a node refuses.
type refusalCounter struct {
	http.RoundTripper
	count atomic.Int64
}

func (c *refusalCounter) RoundTrip(q *http.Request) (*http.Response, error) {
	response, err := c.RoundTripper.RoundTrip(q)
	if err == nil && q.URL.Path == "/v1/txn" && response.StatusCode != http.StatusOK {
		c.count.Add(1)
	}
	return response, err
}

// ownAcks are the ways in which a job can acknowledge itself.
var ownAcks = map[string]func(context.Context, *client.Client, *client.Job) error{
	"Ack": func(ctx context.Context, c *client.Client, j *client.Job) error {
		_, err := c.Ack(ctx, j.Stack, j.Lease, client.WriteOptions{})
		return err
	},
	"Then": func(ctx context.Context, c *client.Client, j *client.Job) error {
		_, err := c.Txn(ctx, client.Txn{Then: ackSteps(j)}, client.WriteOptions{})
		return err
	},
	"Else": func(ctx context.Context, c *client.Client, j *client.Job) error {
		_, err := c.Txn(ctx, client.Txn{If: neverHolds, Else: ackSteps(j)}, client.WriteOptions{})
		return err
	},
}

var neverHolds = []client.Fields{{"key": "missing", "exists": true}}

func ackSteps(j *client.Job) []client.Fields {
	return []client.Fields{{"do": "ack", "stack": j.Stack, "lease": j.Lease}}
}

func TestOwnAckCausesNoRefusal(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		refusals := &refusalCounter{RoundTripper: r.newHTTP().Transport}
		r.reconnect(client.Options{HTTP: &http.Client{Transport: refusals}})
		for way, ack := range ownAcks {
			for _, history := range []time.Duration{0, time.Hour} {
				q := r.queue(way)
				r.fill(q, pipeNames(20)...)
				o := client.WorkOptions{Concurrency: 10, History: history}
				r.drainWithContext(q, o, func(ctx context.Context, v string, j *client.Job) error {
					if err := ack(ctx, r.c, j); err != nil || history == 0 {
						return err
					}
					return j.SetResult(v)
				})
			}
			r.expectResult(r.queue(way), "7", "7")
		}
		if refusals.count.Load() > 0 || len(r.reports) > 0 {
			r.Error(refusals.count.Load(), "requests were refused:", r.reports)
		}
	})
}

// None of these calls acknowledges the running job, so its worker must.
func TestOwnAckLookalikes(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		first, none := r.queue("first"), client.WriteOptions{}
		r.fill(first, "a")
		r.fill(r.queue("other"), "b", "c")
		runs := 0
		var o client.WorkOptions
		r.drainWithContext(first, o, func(ctx context.Context, v string, j *client.Job) error {
			runs++
			for _, ack := range []string{"Ack", "Then"} {
				other, err := r.c.Reserve(ctx, "other", client.ReserveOptions{})
				r.check(err)
				r.check(ownAcks[ack](ctx, r.c, &client.Job{Stack: "other", Lease: other.Lease}))
			}
			_, err := r.c.Txn(ctx, client.Txn{If: neverHolds, Then: ackSteps(j)}, none)
			r.check(err)
			_, err = r.c.Txn(ctx, client.Txn{Else: ackSteps(j)}, none)
			r.check(err)
			undone := append(ackSteps(j), client.Fields{"do": "get", "key": "missing"})
			if _, err = r.c.Txn(ctx, client.Txn{Else: undone, If: neverHolds}, none); err == nil {
				r.Error("the transaction has not failed")
			}
			return r.queue("next").EnqueueOnAck(j, v, client.EnqueueOptions{})
		})
		r.expectSize("next", 1)
		if runs != 1 || len(r.reports) > 0 {
			r.Error(runs, "runs", r.reports)
		}
	})
}

func TestOwnAckLosesNoFollowUpInSilence(t *testing.T) {
	for way, ack := range ownAcks {
		t.Run(way, func(t *testing.T) {
			withPipeRig(t, func(r *pipeRig) {
				first, next := r.queue("first"), r.queue("next")
				r.fill(first, "before", "after", "unseen", "renewed")
				o := client.WorkOptions{History: time.Hour}
				r.drainWithContext(first, o, func(ctx context.Context, v string, j *client.Job) error {
					if v == "after" {
						r.check(ack(ctx, r.c, j))
						return next.Arrive(j, "7", "a")
					}
					r.check(errors.Join(j.SetResult(v), next.EnqueueOnAck(j, v, client.EnqueueOptions{})))
					if v == "before" {
						return ack(ctx, r.c, j)
					}
					r.check(ack(r.Context(), r.c, j))
					if v == "renewed" { // the renewal of the lease finds the ack
						time.Sleep(client.DefaultLease / 2)
					}
					return nil
				})
				r.expectSize("next", 0)
				r.expectHistory(first, "before", "dead [] 1")
				r.expectResult(first, "unseen", "unseen")
				r.expectResult(first, "renewed", "renewed")
				if r.reported("cannot also acknowledge itself") != 2 || r.reported("they are lost") != 2 {
					r.Errorf("%q", r.reports)
				}
			})
		})
	}
}
