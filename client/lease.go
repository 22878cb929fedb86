package client

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// ReserveOptions are the options of Reserve.
type ReserveOptions struct {
	WriteOptions
	End End
	// Lease is how long the item is reserved. The cluster counts from when it executes the request, so
	// a worker who counts from when he sent it is done in time. 0: 30 seconds.
	Lease time.Duration
	// MaxDeliveries moves an item that was given out so often to the stack NAME.dead when its lease
	// ends, so that an item which no worker can process does not come again for ever. 0: it does.
	MaxDeliveries uint64
	Wait          time.Duration // as PopOptions.Wait
}

// Reserved is the result of Reserve. An empty stack is no error.
type Reserved struct {
	Meta
	Value []byte
	Empty bool // there was no item
	// Lease is for Ack, Nack and Extend. Each is higher than all before it. So another system can use
	// it as a fencing token: it refuses whoever comes with a lower one than it has seen.
	Lease      uint64
	Deliveries uint64 // how often the item was given out, this time too
}

// Reserve takes an item for a time. Ack says that it is done with. Without that it returns to the
// end from which it was taken, so that no item is lost with a worker. A worker who is late may not
// be the only one who has it.
func (c *Client) Reserve(ctx context.Context, stack string, o ReserveOptions) (
	r Reserved, err error,
) {
	k := call{method: http.MethodPost, path: stackPath(stack) + "/reserve"}
	ask := func(wait time.Duration) []byte {
		return marshal(struct {
			LeaseMs       int64  `json:"lease_ms,omitempty"`
			MaxDeliveries uint64 `json:"max_deliveries,omitempty"`
			End           End    `json:"end,omitempty"`
			WaitMs        int64  `json:"wait_ms,omitempty"`
		}{milliseconds(o.Lease), o.MaxDeliveries, o.End, wait.Milliseconds()})
	}
	err = c.inParts(ctx, o.WriteOptions, o.Wait, func(part time.Duration) (bool, error) {
		r = Reserved{}
		meta, err := c.write(ctx, k.waiting(part, ask), o.WriteOptions, &r)
		r.Meta = meta
		return r.Empty, err
	})
	return r, err
}

// UnmarshalJSON takes a value as text, or in base64 when the object says so.
func (r *Reserved) UnmarshalJSON(data []byte) error {
	var in struct {
		Lease, Deliveries uint64
		Value, Encoding   string
		Empty             bool
	}
	err := json.Unmarshal(data, &in)
	if err == nil && !in.Empty {
		r.Value, err = decoded(in.Value, in.Encoding)
	}
	r.Lease, r.Deliveries, r.Empty = in.Lease, in.Deliveries, in.Empty
	return err
}

// Ack says that a reserved item is done with: it is gone. If its lease has ended, the error is
// ErrLeaseLost.
func (c *Client) Ack(
	ctx context.Context, stack string, lease uint64, o WriteOptions,
) (Meta, error) {
	return c.aboutLease(ctx, stack, "/ack", lease, 0, o)
}

// Nack returns a reserved item at once, as the end of its lease would.
func (c *Client) Nack(
	ctx context.Context, stack string, lease uint64, o WriteOptions,
) (Meta, error) {
	return c.aboutLease(ctx, stack, "/nack", lease, 0, o)
}

// Extend lets a lease end so much later than now, instead of when it would. 0: 30 seconds.
func (c *Client) Extend(
	ctx context.Context, stack string, lease uint64, later time.Duration, o WriteOptions,
) (Meta, error) {
	return c.aboutLease(ctx, stack, "/extend", lease, later, o)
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

// milliseconds rounds away from 0, so that a short time is not taken for none. A node refuses a
// negative one.
func milliseconds(d time.Duration) int64 {
	return d.Milliseconds() + int64(cmp.Compare(d%time.Millisecond, 0))
}
