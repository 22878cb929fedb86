package client

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"
)

// ReadOptions are the options of all reads. The zero value is a linearizable read: it sees every
// write that completed before it began.
type ReadOptions struct {
	Stale    bool          // read the node's local state, which may be old but needs no majority
	MaxStale time.Duration // with Stale: the maximum age of that state; 0 or less: no limit
	MinIndex uint64        // wait until the node has applied this log index
}

// Stack describes a stack.
type Stack struct {
	Name string `json:"name"`
	Size uint64 `json:"size"` // the number of items
	// Reserved is the number of leased items, which Size does not include. Only GetStack sets it.
	Reserved uint64 `json:"reserved,omitempty"`
	// Delayed is the number of items that are not due yet, with the same rules as Reserved.
	Delayed uint64 `json:"delayed,omitempty"`
	// Paused reports a Pause. Only GetStack sets it.
	Paused bool `json:"paused,omitempty"`
	// Limit is the limit from SetLimit, or the zero value. Only GetStack sets it.
	Limit QueueLimit `json:"limit,omitzero"`
	// Parked is the number of jobs that wait outside the stack for the turn of their group, with the
	// same rules as Reserved. See EnqueueOptions.Group.
	Parked uint64 `json:"parked,omitempty"`
}

// UnmarshalJSON decodes a node's reply, including a base64-encoded name.
func (s *Stack) UnmarshalJSON(data []byte) error {
	var in struct {
		Name, Encoding                  string
		Size, Reserved, Delayed, Parked uint64
		Paused                          bool
		Limit                           QueueLimit
	}
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	name, err := decoded(in.Name, in.Encoding)
	if err == nil {
		*s = Stack{string(name), in.Size, in.Reserved, in.Delayed, in.Paused, in.Limit, in.Parked}
	}
	return err
}

// GetStack returns a stack's numbers of waiting, reserved and delayed items, or ErrNoSuchStack.
func (c *Client) GetStack(ctx context.Context, stack string, o ReadOptions) (Stack, Meta, error) {
	var out Stack
	meta, err := c.read(ctx, stackPath(stack), url.Values{}, o, &out)
	return out, meta, err
}

// Size returns the number of items in a stack, or ErrNoSuchStack.
func (c *Client) Size(ctx context.Context, stack string, o ReadOptions) (uint64, error) {
	var out struct{ Size uint64 }
	_, err := c.read(ctx, stackPath(stack)+"/size", url.Values{}, o, &out)
	return out.Size, err
}

// Topmost is the result of Top.
type Topmost struct {
	Meta
	Value []byte
	Empty bool // the stack has no items
	Size  uint64
}

// Top returns the top item without removing it, or ErrNoSuchStack. An empty stack is not an error.
func (c *Client) Top(ctx context.Context, stack string, o ReadOptions) (Topmost, error) {
	var in topReply
	meta, err := c.read(ctx, stackPath(stack)+"/top", url.Values{}, o, &in)
	return Topmost{Meta: meta, Value: in.value, Empty: in.Empty, Size: in.Size}, err
}

// ListedItems is one page of a stack's items.
type ListedItems struct {
	Meta
	Values [][]byte // from the top
	Size   uint64   // of the whole stack
}

// Items returns up to limit items from the top of a stack, after skipping offset items. A limit of
// 0 selects the node's default. A push or a pop shifts the offsets, so use Export with
// ExportOptions.OnlyWaiting to read more than one page of a stack that may change.
func (c *Client) Items(ctx context.Context, stack string, offset, limit uint64, o ReadOptions) (
	ListedItems, error,
) {
	q := url.Values{}
	setNumber(q, "offset", offset)
	setNumber(q, "limit", limit)
	var in valuesReply
	meta, err := c.read(ctx, stackPath(stack)+"/items", q, o, &in)
	return ListedItems{Meta: meta, Values: in.bytes, Size: in.Size}, err
}

// ListOptions are the options of ListStacks, ListQueues, ListKeys and ListDecisions.
type ListOptions struct {
	ReadOptions
	Prefix string // list only names with this prefix
	After  string // list only names after this one; pass the previous page's Next
	Limit  uint64 // the maximum number of names; 0 selects the node's default
}

// StackList is one page of stacks, sorted by name.
type StackList struct {
	Meta
	Stacks []Stack
	Next   string // ListOptions.After for the next page; "" on the last page
}

// ListStacks returns one page of stacks, sorted by name.
func (c *Client) ListStacks(ctx context.Context, o ListOptions) (StackList, error) {
	var in listReply
	meta, err := c.read(ctx, "/v1/stacks", o.query(), o.ReadOptions, &in)
	return StackList{Meta: meta, Stacks: in.Stacks, Next: in.next}, err
}

func (o *ListOptions) query() url.Values {
	q := url.Values{}
	if o.Prefix != "" {
		q.Set("prefix", o.Prefix)
	}
	if o.After != "" {
		q.Set("after", o.After)
	}
	setNumber(q, "limit", o.Limit)
	return q
}

type listReply struct {
	Stacks []Stack
	Keys   []Key
	Queues []Queue
	rows   []listedRow
	next   string
}

// listedRow is a lease or a decision in a list.
type listedRow struct {
	Name, Value, Encoding         string
	Lease, Deliveries, Index, Job uint64
	ExpiresInMs                   uint64 `json:"expires_in_ms"`
	RunningMs                     uint64 `json:"running_ms"`
	Unique, Group, Worker         string
}

// UnmarshalJSON takes the last name as text, or in base64 when the object says so.
func (l *listReply) UnmarshalJSON(data []byte) error {
	var in struct {
		Stacks            []Stack
		Keys              []Key
		Queues            []Queue
		Leases, Decisions []listedRow
		Next, Encoding    string
	}
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	for _, r := range append(in.Leases, in.Decisions...) {
		name, nameErr := decoded(r.Name, r.Encoding)
		value, err := decoded(r.Value, r.Encoding)
		if err = errors.Join(nameErr, err); err != nil {
			return err
		}
		r.Name, r.Value = string(name), string(value)
		l.rows = append(l.rows, r)
	}
	next, err := decoded(in.Next, in.Encoding)
	if err == nil {
		l.Stacks, l.Keys, l.Queues, l.next = in.Stacks, in.Keys, in.Queues, string(next)
	}
	return err
}

func setNumber(q url.Values, name string, n uint64) {
	if n > 0 {
		q.Set(name, strconv.FormatUint(n, 10))
	}
}

func stackPath(name string) string { return "/v1/stacks/" + segment(name) }

// segment encodes a name as one segment of a path. "." and ".." are escaped too, because proxies
// would take them for directories.
func segment(name string) string {
	switch name {
	case ".":
		return "%2E"
	case "..":
		return "%2E%2E"
	}
	return url.PathEscape(name)
}

type topReply struct {
	value []byte
	Empty bool
	Size  uint64
}

// UnmarshalJSON takes a value as text, or in base64 when the object says so.
func (v *topReply) UnmarshalJSON(data []byte) (err error) {
	var in struct {
		Value, Encoding string
		Empty           bool
		Size            uint64
	}
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	if v.value, err = decoded(in.Value, in.Encoding); err == nil {
		v.Empty, v.Size = in.Empty, in.Size
	}
	return err
}

// valuesReply reads an object that holds values.
type valuesReply struct {
	bytes [][]byte
	Empty bool
	Size  uint64
}

// UnmarshalJSON takes values as text, or in base64 when the object says so.
func (v *valuesReply) UnmarshalJSON(data []byte) error {
	var in struct {
		Values   []string
		Encoding string
		Empty    bool
		Size     uint64
	}
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	bytes := make([][]byte, len(in.Values))
	for i, s := range in.Values {
		b, err := decoded(s, in.Encoding)
		if err != nil {
			return err
		}
		bytes[i] = b
	}
	v.bytes, v.Empty, v.Size = bytes, in.Empty, in.Size
	return nil
}

func decoded(s, encoding string) ([]byte, error) {
	switch encoding {
	case "":
		return []byte(s), nil
	case "base64":
		return base64.StdEncoding.DecodeString(s)
	}
	return nil, fmt.Errorf("unknown encoding %q", encoding)
}
