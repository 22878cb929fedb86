package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"net/http"
	"slices"
	"time"
)

// Limits of ReserveMany.
const (
	MaxReserveStacks = 128
	MaxReserveCount  = 1000
)

// ReservedItem is an item with a lease of its own.
type ReservedItem struct {
	Stack      string
	Lease      uint64 // see Reserved.Lease
	Value      []byte
	Deliveries uint64 // how many times the item was delivered, including this time
	Job        uint64 // see Reserved.Job
	Unique     string // see Reserved.Unique
	Ordered    bool   // see Job.Ordered
}

// ReservedBatch is the result of ReserveMany.
type ReservedBatch struct {
	Meta
	Items []ReservedItem // none if all stacks were empty
}

// ReserveMany leases up to count items; 0 means 1. It takes from a later stack only when the
// earlier ones are empty or missing. Unlike Reserve, it takes from the bottom unless o.End is Top.
// With o.Wait, it returns as soon as there is one item.
func (c *Client) ReserveMany(ctx context.Context, stacks []string, count uint64, o ReserveOptions) (
	r ReservedBatch, err error,
) {
	return c.reserveMany(ctx, stacks, count, o, nil)
}

// reserveMany is like ReserveMany. If transfer is not nil, it receives the time that the reply's
// body took to arrive.
func (c *Client) reserveMany(
	ctx context.Context, stacks []string, count uint64, o ReserveOptions, transfer *time.Duration,
) (r ReservedBatch, err error) {
	k := call{method: http.MethodPost, path: "/v1/reserve", transfer: transfer, headers: o.headers()}
	ask := func(wait time.Duration) []byte {
		body := o.body(wait)
		body.Count = max(1, count)
		body.Stacks, body.NameEncoding = encodeStacks(stacks)
		return marshal(body)
	}
	err = c.inParts(ctx, o.WriteOptions, o.Wait, func(part time.Duration) (bool, error) {
		var in reservedReply
		meta, err := c.write(ctx, k.waiting(part, ask), o.WriteOptions, &in)
		r = ReservedBatch{meta, in.items}
		return len(r.Items) == 0, err
	})
	return r, err
}

// encodeStacks returns names for JSON: all in base64, if any is not valid UTF-8.
func encodeStacks(stacks []string) (names []string, encoding string) {
	if !slices.ContainsFunc(stacks, notUTF8) {
		return stacks, ""
	}
	for _, s := range stacks {
		names = append(names, base64.StdEncoding.EncodeToString([]byte(s)))
	}
	return names, "base64"
}

// reservedReply is the JSON of a ReservedBatch.
type reservedReply struct {
	Rows []struct {
		Stack        string `json:"stack"`
		Lease        uint64 `json:"lease"`
		Value        string `json:"value"`
		Deliveries   uint64 `json:"deliveries"`
		Job          uint64 `json:"job"`
		Unique       string `json:"unique"`
		Ordered      bool   `json:"ordered"`
		Encoding     string `json:"encoding"`
		NameEncoding string `json:"name_encoding"`
	} `json:"items"`

	items []ReservedItem
}

// convert sets items from the rows, whose names and values may be base64-encoded.
func (r *reservedReply) convert() error {
	if r.Rows == nil {
		return nil
	}
	items := make([]ReservedItem, len(r.Rows))
	for i, in := range r.Rows {
		stack, nameErr := decoded(in.Stack, in.NameEncoding)
		value, err := decoded(in.Value, in.Encoding)
		if err = cmp.Or(nameErr, err); err != nil {
			return err
		}
		items[i] = ReservedItem{
			string(stack), in.Lease, value, in.Deliveries, in.Job, in.Unique, in.Ordered,
		}
	}
	r.items = items
	return nil
}
