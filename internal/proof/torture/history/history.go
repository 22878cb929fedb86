// Package history defines the file that a torture run writes and a check reads: the requests of all
// clients with their times and answers, and the faults of the cluster. It has a JSON object on each
// line; README.md describes the fields.
package history

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Version is the version of the format. The first line of a file has it. In version 1 there are
// only stacks, in version 2 only HTTP, in version 3 no delays, batches, collections or scripts,
// and in version 4 no departures.
const Version = 5

// The operations, as the steps of a transaction call them.
const (
	Push  = "push"
	Pop   = "pop"
	Top   = "top"
	Size  = "size"
	Items = "items"
	Move  = "move" // the top item of the first of Stacks, to the top of the second; only in a script

	Reserve  = "reserve"
	Ack      = "ack"
	Nack     = "nack"
	Extend   = "extend"
	Describe = "describe" // how many items there are, and how many are reserved or delayed

	ReserveMany = "reserveMany" // several items, from several stacks
	Delayed     = "delayed"     // the list of delayed items
	Cancel      = "cancel"
	Pause       = "pause"
	Resume      = "resume"

	Put    = "put"
	Get    = "get" // a key, or what was decided
	Delete = "delete"
	Incr   = "incr"
	Decide = "decide"
	Txn    = "txn"
)

// Expire is what happens to a key when its time is over. Other events are a Put or a Delete.
const Expire = "expire"

// The outcomes of an operation. A read that was answered is applied.
const (
	Applied    = "applied"
	NotApplied = "not_applied"
	Unknown    = "unknown"
)

// The error codes that count as answers: they say how the store stood, and are final.
const (
	NoSuchStack      = "no_such_stack"
	LeaseLost        = "lease_lost"
	NoSuchKey        = "no_such_key"
	Undecided        = "undecided"
	WrongType        = "wrong_type"
	RevisionMismatch = "revision_mismatch"
	NotANumber       = "not_a_number"
	Overflow         = "overflow"
)

// IsAnswer reports whether an error code counts as an answer.
func IsAnswer(code string) bool {
	switch code {
	case NoSuchStack, LeaseLost, NoSuchKey, Undecided, WrongType, RevisionMismatch, NotANumber,
		Overflow:
		return true
	}
	return false
}

// Header is the first line. It says what ran.
type Header struct {
	Type    string            `json:"type"` // "header"
	Format  int               `json:"format"`
	Version string            `json:"version"` // of the program
	Seed    uint64            `json:"seed"`
	Began   string            `json:"began"` // RFC 3339
	Nodes   int               `json:"nodes"`
	Clients int               `json:"clients"`
	Engine  string            `json:"engine"`
	Flags   map[string]string `json:"flags,omitempty"` // as given

	// ClusterVersion is that of the nodes. It is 0 in the histories of releases up to 0.2.
	ClusterVersion uint64 `json:"cluster_version,omitempty"`
}

// Op is one request of a client, with its answer. Requests with the same key are repeats of one
// operation. Times are in ns since the run began, all of the same clock.
type Op struct {
	Type     string  `json:"type"` // "op"
	Client   int     `json:"client"`
	Op       string  `json:"op"`
	Args     Args    `json:"args"`
	CallNs   int64   `json:"call_ns"`
	ReturnNs int64   `json:"return_ns"`
	Outcome  string  `json:"outcome"`
	Code     string  `json:"code,omitempty"`   // of the problem; "" when there is a result
	Step     int     `json:"step,omitempty"`   // of a transaction, from 1: the code is about it
	Result   *Result `json:"result,omitempty"` // of what was applied, unless there is a code
	Key      string  `json:"key,omitempty"`    // the Idempotency-Key
	Node     int     `json:"node"`             // who was asked

	// RESP is true if the request used the Redis protocol. A transaction is then a MULTI, and its
	// conditions were read under WATCH.
	RESP bool `json:"resp,omitempty"`
	// Script is true if such a transaction is a Lua script instead, which tests the conditions itself.
	// ByHash is true if it was sent with EVALSHA.
	Script bool `json:"script,omitempty"`
	ByHash bool `json:"by_hash,omitempty"`
	// Position counts from 1 among the commands of a pipeline, which share Client and CallNs.
	Position int `json:"position,omitempty"`
}

// Writes reports whether the operation may change something.
func (op *Op) Writes() bool { return Writes(op.Op) }

// Writes reports whether an operation may change something.
func Writes(operation string) bool {
	switch operation {
	case Top, Size, Items, Describe, Delayed, Get, HGetAll, SMembers, ZRange, XRange:
		return false
	}
	return true
}

// Args are the arguments of an operation. It is about one stack, key or decision; a transaction has
// If, Then and Else.
type Args struct {
	Stack string `json:"stack,omitempty"`
	Key   string `json:"key,omitempty"`
	Name  string `json:"name,omitempty"` // of a decision

	Collection string `json:"collection,omitempty"` // a hash, set, sorted set or stream
	Database   int    `json:"db,omitempty"`         // of a collection

	Values  []string `json:"values,omitempty"`  // of a push, the last becomes the top
	Count   int      `json:"count,omitempty"`   // of a pop or a batch
	WaitMs  int      `json:"wait_ms,omitempty"` // of a blocking pop
	LeaseMs int      `json:"lease_ms,omitempty"`
	Lease   uint64   `json:"lease,omitempty"`
	Value   string   `json:"value,omitempty"` // put or proposed
	TTL     string   `json:"ttl,omitempty"`   // of a put, as in 300ms
	By      int64    `json:"by,omitempty"`    // of an incr

	Stacks       []string `json:"stacks,omitempty"`   // of a batch, by priority
	DelayMs      int      `json:"delay_ms,omitempty"` // of a push or nack
	At           string   `json:"at,omitempty"`       // of a push, in RFC 3339
	BackoffMs    int      `json:"backoff_ms,omitempty"`
	MaxBackoffMs int      `json:"max_backoff_ms,omitempty"`
	Uncounted    bool     `json:"uncounted,omitempty"` // a nack with "count":false
	ID           uint64   `json:"id,omitempty"`        // of the item to cancel
	Error        string   `json:"error,omitempty"`     // of a nack

	Revision Revision `json:"revision,omitempty"` // what a put or delete expects of the key
	Exists   *bool    `json:"exists,omitempty"`   // the same

	If   []Condition `json:"if,omitempty"`
	Then []Step      `json:"then,omitempty"`
	Else []Step      `json:"else,omitempty"`
}

// Thing returns the name of the stack, key or decision that the operation is about. All share one
// space of names. For a batch it is the first stack, and for a collection NAME@DATABASE.
func (a *Args) Thing() string { return a.Things()[0] }

// Things returns the stacks of a batch, or else the one name of Thing.
func (a *Args) Things() []string {
	if len(a.Stacks) > 0 {
		return a.Stacks
	} else if a.Collection != "" {
		return []string{a.Collection + "@" + strconv.Itoa(a.Database)}
	}
	return []string{cmp.Or(a.Stack, a.Key, a.Name)}
}

// Delays reports whether the operation has a delay or a time.
func (a *Args) Delays() bool { return a.DelayMs > 0 || a.At != "" }

// Condition is what a transaction expects of one stack, key or decision.
type Condition struct {
	Stack string `json:"stack,omitempty"`
	Key   string `json:"key,omitempty"`
	Name  string `json:"name,omitempty"`

	Exists   *bool    `json:"exists,omitempty"` // one of these four
	Revision Revision `json:"revision,omitempty"`
	Value    *string  `json:"value,omitempty"`
	Size     *int     `json:"size,omitempty"`
}

// Thing returns the name that the condition is about.
func (c *Condition) Thing() string { return cmp.Or(c.Stack, c.Key, c.Name) }

// Step is one operation of a transaction.
type Step struct {
	Do string `json:"do"`
	Args
}

// Result is an answer. What an operation does not answer is zero.
type Result struct {
	Values     []string `json:"values,omitempty"` // popped or read, from the top; the sum of an incr
	Empty      bool     `json:"empty,omitempty"`
	Size       int      `json:"size,omitempty"`
	Lease      uint64   `json:"lease,omitempty"`      // of the value that was reserved
	Reserved   int      `json:"reserved,omitempty"`   // so many more values are
	Deliveries int      `json:"deliveries,omitempty"` // how often that was given out
	Revision   Revision `json:"revision,omitempty"`
	Won        bool     `json:"won,omitempty"`     // this proposal was decided
	Decided    uint64   `json:"decided,omitempty"` // the index at which it was

	IDs       []uint64 `json:"ids,omitempty"`     // of the values that a push has delayed
	Delayed   int      `json:"delayed,omitempty"` // the number of delayed items
	Items     []Item   `json:"items,omitempty"`   // of a batch, or of the list of delayed items
	Cancelled bool     `json:"cancelled,omitempty"`
	Job       uint64   `json:"job,omitempty"` // of the value that was reserved; 0: not recorded

	Succeeded bool     `json:"succeeded,omitempty"` // the conditions held
	Results   []Result `json:"results,omitempty"`   // of each step that was done
	Code      string   `json:"code,omitempty"`      // of a step of a MULTI that has failed

	Index    uint64 `json:"index,omitempty"` // of the log, which the answer reflects; 0: not told
	Replayed bool   `json:"replayed,omitempty"`
}

// Item is a reserved item with its stack and lease, or a delayed item with its ID.
type Item struct {
	Stack      string `json:"stack,omitempty"`
	Lease      uint64 `json:"lease,omitempty"`
	ID         uint64 `json:"id,omitempty"`
	Value      string `json:"value"`
	Deliveries int    `json:"deliveries,omitempty"`
	Job        uint64 `json:"job,omitempty"` // 0: neither it nor the error is recorded
	Error      string `json:"error,omitempty"`
}

// Revision is that of a key, written as in r12. 0 is none.
type Revision uint64

func (r Revision) String() string { return "r" + strconv.FormatUint(uint64(r), 10) }

// MarshalText writes it.
func (r Revision) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText reads it.
func (r *Revision) UnmarshalText(text []byte) error {
	digits, ok := strings.CutPrefix(string(text), "r")
	n, err := strconv.ParseUint(digits, 10, 62)
	if !ok || err != nil || n == 0 {
		return fmt.Errorf("invalid revision %q", text)
	}
	*r = Revision(n)
	return nil
}

// Event is a change of a key, as somebody heard of it who watches all keys. The events of a stream
// follow each other without a gap.
type Event struct {
	Type     string   `json:"type"` // "event"
	Stream   int      `json:"stream"`
	ID       string   `json:"id"`    // as in 12, or 12.1 if revision 12 has more changes than that
	Event    string   `json:"event"` // put, delete or expire
	Key      string   `json:"key"`
	Value    string   `json:"value,omitempty"` // that was put
	Revision Revision `json:"revision"`
	AtNs     int64    `json:"at_ns"`
}

// Fault is something that went wrong. The run caused it, unless its class is "ended".
type Fault struct {
	Type   string `json:"type"` // "fault"
	Class  string `json:"class"`
	Detail string `json:"detail"`
	FromNs int64  `json:"from_ns"`
	ToNs   int64  `json:"to_ns"`
}

// End is the last line. Without it requests may be missing, and the history can't be checked.
type End struct {
	Type        string `json:"type"` // "end"
	Ops         int    `json:"ops"`
	Faults      int    `json:"faults"`
	Events      int    `json:"events,omitempty"`
	Departures  int    `json:"departures,omitempty"`
	AtNs        int64  `json:"at_ns"`
	Interrupted bool   `json:"interrupted,omitempty"` // the run was, before its last reads
}

// History is a whole file.
type History struct {
	Header     Header
	Ops        []Op
	Faults     []Fault
	Events     []Event
	Departures []Departure
	End        End
}
