package client

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"net/http"
	"strings"
	"time"
	"unicode"
)

// ReserveOptions are the options of Reserve.
type ReserveOptions struct {
	WriteOptions
	End End
	// Lease is how long the item stays reserved. The cluster counts from when it executes the request,
	// so it is safe for a worker to count from when it sent the request. Zero means 30 seconds.
	Lease time.Duration
	// MaxDeliveries limits redelivery. When the lease on an item that was delivered this many times
	// ends, the item moves to the dead-letter stack NAME.dead. Zero means no limit.
	MaxDeliveries uint64
	Wait          time.Duration // see PopOptions.Wait
	// Backoff delays redelivery. When the n-th delivery ends by Nack or expiry, the item is delayed
	// for between half of and the whole of min(Backoff × 2^(n−1), MaxBackoff). Zero means no delay.
	Backoff    time.Duration
	MaxBackoff time.Duration // zero means an hour
	// Worker labels the lease for operators: see Lease.Worker. It is cut to 128 bytes. The cluster
	// drops it at the quota.
	Worker string

	hasDefaultLimit bool // see worker.hasDefaultLimit
}

const maxWorkerBytes = 128

// headers returns the headers that describe the worker.
func (o *ReserveOptions) headers() map[string]string {
	headers := map[string]string{}
	if o.Worker != "" {
		headers["Drystone-Worker"] = o.label()
	}
	if o.hasDefaultLimit {
		headers["Drystone-Default-Limit"] = "true"
	}
	return headers
}

// label returns Worker for its header. A header cannot have control characters, and a label must
// never fail a reserve, so they are replaced.
func (o *ReserveOptions) label() string {
	label := strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, o.Worker)
	label = strings.ToValidUTF8(label[:min(len(label), maxWorkerBytes)], "")
	return strings.TrimSpace(label)
}

// reserveBody is the request of Reserve and ReserveMany.
type reserveBody struct {
	Stacks        []string `json:"stacks,omitempty"`
	NameEncoding  string   `json:"name_encoding,omitempty"`
	Count         uint64   `json:"count,omitempty"`
	LeaseMs       int64    `json:"lease_ms,omitempty"`
	MaxDeliveries uint64   `json:"max_deliveries,omitempty"`
	End           End      `json:"end,omitempty"`
	WaitMs        int64    `json:"wait_ms,omitempty"`
	BackoffMs     int64    `json:"backoff_ms,omitempty"`
	MaxBackoffMs  int64    `json:"max_backoff_ms,omitempty"`
}

func (o *ReserveOptions) body(wait time.Duration) reserveBody {
	return reserveBody{
		LeaseMs: milliseconds(o.Lease), MaxDeliveries: o.MaxDeliveries, End: o.End,
		WaitMs: wait.Milliseconds(), BackoffMs: milliseconds(o.Backoff),
		MaxBackoffMs: milliseconds(o.MaxBackoff),
	}
}

// Reserved is the result of Reserve. An empty stack is not an error.
type Reserved struct {
	Meta
	Value []byte
	Empty bool // there was no item
	// Lease is the lease ID, for Ack, Nack and Extend. Lease IDs only increase, so another system can
	// use them as fencing tokens: it rejects a request with a lower ID than one it has seen.
	Lease      uint64
	Deliveries uint64 // how many times the item was delivered, including this time
	// Job is the ID that an item gets when it is first delayed or reserved, and keeps through retries,
	// dead letters and Requeue.
	Job uint64
	// Unique is the name from PushUnique, or "". The job keeps it like its ID.
	Unique string
}

// Reserve leases an item from a stack. Call Ack when the item is processed. If the lease expires
// first, the item returns to the end from which it was taken, so a crashed worker loses no item.
// Delivery is at least once: after its lease expires, a slow worker may share the item with
// another.
func (c *Client) Reserve(ctx context.Context, stack string, o ReserveOptions) (
	r Reserved, err error,
) {
	k := call{method: http.MethodPost, path: stackPath(stack) + "/reserve", headers: o.headers()}
	ask := func(wait time.Duration) []byte { return marshal(o.body(wait)) }
	err = c.inParts(ctx, o.WriteOptions, o.Wait, func(part time.Duration) (bool, error) {
		r = Reserved{}
		meta, err := c.write(ctx, k.waiting(part, ask), o.WriteOptions, &r)
		r.Meta = meta
		return r.Empty, err
	})
	return r, err
}

// UnmarshalJSON decodes a node's reply, including a base64-encoded value.
func (r *Reserved) UnmarshalJSON(data []byte) error {
	var in struct {
		Lease, Deliveries, Job  uint64
		Value, Encoding, Unique string
		Empty                   bool
	}
	err := json.Unmarshal(data, &in)
	if err == nil && !in.Empty {
		r.Value, err = decoded(in.Value, in.Encoding)
	}
	r.Lease, r.Deliveries, r.Empty, r.Job = in.Lease, in.Deliveries, in.Empty, in.Job
	r.Unique = in.Unique
	return err
}

// Ack acknowledges a reserved item as processed, and deletes it. It returns ErrLeaseLost if the
// lease has ended. A job function may acknowledge its own job, as in Txn.
func (c *Client) Ack(
	ctx context.Context, stack string, lease uint64, o WriteOptions,
) (Meta, error) {
	job := c.runningJob(ctx)
	if job == nil || job.Stack != stack || job.Lease != lease {
		return c.aboutLease(ctx, stack, "/ack", lease, 0, o)
	}
	if err := job.checkOwnAck(); err != nil {
		return Meta{}, err
	}
	meta, err := c.aboutLease(ctx, stack, "/ack", lease, 0, o)
	if err == nil {
		job.staged.isAcked.Store(true)
	}
	return meta, err
}

// Nack releases a reserved item at once, as if its lease had expired. It returns ErrLeaseLost if
// the lease has ended.
func (c *Client) Nack(
	ctx context.Context, stack string, lease uint64, o WriteOptions,
) (Meta, error) {
	return c.aboutLease(ctx, stack, "/nack", lease, 0, o)
}

// NackOptions are the options of NackWith.
type NackOptions struct {
	WriteOptions
	// Delay is how long the item is delayed, at most ten years. Zero means the lease's backoff.
	Delay time.Duration
	// Uncounted does not count this delivery. The item returns after Delay, or else at once.
	Uncounted bool
	// Error is why the delivery failed. It is cut to MaxErrorBytes, and dropped at the quota.
	Error string
	// Dead moves the item to the dead letters at once. It excludes Delay and Uncounted.
	// If the stack cannot have dead letters, the item returns instead: see CheckDead.
	Dead bool
}

// NackWith is like Nack, but has options.
func (c *Client) NackWith(
	ctx context.Context, stack string, lease uint64, o NackOptions,
) (Meta, error) {
	body := Fields{"lease": lease}
	if o.Delay != 0 {
		body["delay_ms"] = o.Delay
	}
	if o.Uncounted {
		body["count"] = false
	}
	if o.Error != "" {
		body["error"] = cutError(o.Error)
	}
	if o.Dead {
		body["dead"] = true
	}
	return c.write(ctx, postJSON(stackPath(stack)+"/nack", body), o.WriteOptions, nil)
}

// Extend sets a lease to expire at now plus later; zero means 30 seconds. It returns ErrLeaseLost
// if the lease has ended.
func (c *Client) Extend(
	ctx context.Context, stack string, lease uint64, later time.Duration, o WriteOptions,
) (Meta, error) {
	return c.aboutLease(withFreeHedge(ctx), stack, "/extend", lease, later, o)
}

func (c *Client) aboutLease(
	ctx context.Context, stack, how string, lease uint64, later time.Duration, o WriteOptions,
) (Meta, error) {
	k := call{method: http.MethodPost, path: stackPath(stack) + how, contentType: "application/json"}
	k.body = marshal(struct {
		Lease   uint64 `json:"lease"`
		LeaseMs int64  `json:"lease_ms,omitempty"`
	}{lease, milliseconds(later)})
	return c.write(ctx, k, o, nil)
}

// Lease is a reserved item.
type Lease struct {
	ID         uint64
	Value      []byte
	Deliveries uint64        // how many times the item was delivered, including this time
	ExpiresIn  time.Duration // at the time of the read
	Job        uint64        // see Reserved.Job
	Unique     string        // see Reserved.Unique
	Group      string        // see EnqueueOptions.Group
	Worker     string        // see ReserveOptions.Worker
	// Running is the time since the reserve, which Extend does not reset. It is 0 for a lease from
	// before cluster version 10.
	Running time.Duration
}

// LeasesOptions are the options of Leases.
type LeasesOptions struct {
	ReadOptions
	After string // list only leases with a higher ID; pass the previous page's Next
	Limit uint64 // the maximum number of leases, up to 1000; 0 selects the node's default
}

// LeaseList is one page of leases, oldest first.
type LeaseList struct {
	Meta
	Leases []Lease
	Next   string // LeasesOptions.After for the next page; "" on the last page
}

// Leases returns one page of the reserved items of a stack, or ErrNoSuchStack. A page ends early if
// its values reach 16 MiB.
func (c *Client) Leases(ctx context.Context, stack string, o LeasesOptions) (LeaseList, error) {
	var in listReply
	query := (&ListOptions{After: o.After, Limit: o.Limit}).query()
	meta, err := c.read(ctx, stackPath(stack)+"/leases", query, o.ReadOptions, &in)
	return LeaseList{Meta: meta, Leases: in.leases(), Next: in.next}, err
}

func (l *listReply) leases() (all []Lease) {
	for _, r := range l.rows {
		if r.Lease == 0 { // a decision
			continue
		}
		const maxMs = math.MaxInt64 / uint64(time.Millisecond)
		expiresIn := time.Duration(min(r.ExpiresInMs, maxMs)) * time.Millisecond
		all = append(all, Lease{
			ID: r.Lease, Value: []byte(r.Value), Deliveries: r.Deliveries, ExpiresIn: expiresIn, Job: r.Job,
			Unique: r.Unique, Group: r.Group, Worker: r.Worker,
			Running: time.Duration(r.RunningMs) * time.Millisecond,
		})
	}
	return all
}

// RequeueOptions are the options of Requeue and RequeueAll.
type RequeueOptions struct {
	WriteOptions
	Count uint64 // the maximum number of items; 0 means as many as the call can move
}

// Requeued is the result of Requeue, RequeueAll and RequeueJob.
type Requeued struct {
	Meta
	Moved uint64 `json:"moved"`
	Size  uint64 `json:"size"` // of the stack, afterwards
	// Left is the number of dead letters that remain if Requeue has stopped at the limit of one
	// request.
	Left uint64 `json:"left,omitempty"`
}

// Requeue moves the oldest items of the dead-letter stack NAME.dead to the top of the stack NAME,
// in one request. Their deliveries count from 0 again. One call moves at most 10,000 items or 16
// MiB; RequeueAll has no such limit. It returns ErrNoSuchStack if neither the stack nor a dead item
// exists.
func (c *Client) Requeue(ctx context.Context, stack string, o RequeueOptions) (
	r Requeued, err error,
) {
	k := call{
		method: http.MethodPost, path: stackPath(stack) + "/requeue", contentType: "application/json",
	}
	k.body = marshal(struct {
		Count uint64 `json:"count,omitempty"`
	}{o.Count})
	meta, err := c.write(ctx, k, o.WriteOptions, &r)
	r.Meta = meta
	return r, err
}

// milliseconds rounds away from 0, so that a short time is not taken for none. A node refuses a
// negative one.
func milliseconds(d time.Duration) int64 {
	return d.Milliseconds() + int64(cmp.Compare(d%time.Millisecond, 0))
}
