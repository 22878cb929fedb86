package client

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"time"
	"unicode/utf8"
)

// Txn is an atomic transaction. If all conditions in If hold, it executes the steps of Then, and
// otherwise those of Else. If a step fails, no step takes effect, and Error.Step is its number.
type Txn struct {
	If         []Fields
	Then, Else []Fields
}

// Fields is one condition or step of a transaction, with the JSON fields of POST /v1/txn:
//
//	Fields{"key": "color", "revision": "r12"}
//	Fields{"do": "put", "key": "color", "value": "red"}
//	Fields{"do": "push", "stack": "mails", "values": []string{"hi"}, "group": "acme"}
//
// The field value is a string or a []byte, or a type based on one, and values is a slice of these.
// Names and values may be any bytes. The field ttl and those that end in _ms may be a
// time.Duration, and at may be a time.Time. The field error is cut as in NackOptions.
type Fields map[string]any

// nameFields are the fields that "name_encoding" applies to.
var nameFields = []string{"key", "stack", "name", "prefix", "after"}

// MarshalJSON encodes values as strings, or in base64 if any is not valid UTF-8, and likewise
// names. It returns an error if a value has another type, or if another field is not valid UTF-8.
func (f Fields) MarshalJSON() ([]byte, error) {
	out := map[string]any{}
	values, inBase64 := map[string][]string{}, false
	for name, v := range f {
		text, isText := textOf(reflect.ValueOf(v))
		d, isDuration := v.(time.Duration)
		switch {
		case name == "value" || name == "values":
			all, err := valuesOf(name, v)
			if err != nil {
				return nil, err
			}
			values[name] = all
			inBase64 = inBase64 || slices.ContainsFunc(all, notUTF8)
		case isText && name == "error":
			out[name] = cutError(text)
		case isText && notUTF8(text) && !slices.Contains(nameFields, name):
			return nil, fmt.Errorf("the field %s is not valid UTF-8: %q", name, text)
		case isText:
			out[name] = text
		case isDuration && name == "ttl":
			out[name] = d.String()
		case isDuration:
			out[name] = milliseconds(d)
		default:
			out[name] = v
		}
	}
	for name, all := range values {
		if inBase64 {
			for i, v := range all {
				all[i] = base64.StdEncoding.EncodeToString([]byte(v))
			}
			out["encoding"] = "base64"
		}
		if out[name] = all; name == "value" {
			out[name] = all[0]
		}
	}
	encodeNames(out)
	return json.Marshal(out)
}

// encodeNames encodes all names of a condition or step in base64 if any is not valid UTF-8.
func encodeNames(fields map[string]any) {
	if stacks, _ := fields["stacks"].([]string); slices.ContainsFunc(stacks, notUTF8) {
		fields["stacks"], fields["name_encoding"] = encodeStacks(stacks)
	}
	isBinary := func(field string) bool {
		name, _ := fields[field].(string)
		return notUTF8(name)
	}
	if !slices.ContainsFunc(nameFields, isBinary) {
		return
	}
	for _, field := range nameFields {
		if name, ok := fields[field].(string); ok {
			fields[field] = base64.StdEncoding.EncodeToString([]byte(name))
		}
	}
	fields["name_encoding"] = "base64"
}

func notUTF8(s string) bool { return !utf8.ValidString(s) }

// valuesOf returns what the field value or values has.
func valuesOf(name string, v any) ([]string, error) {
	list := reflect.ValueOf(v)
	if name == "value" {
		list = reflect.ValueOf([]any{v})
	}
	if list.Kind() != reflect.Slice && list.Kind() != reflect.Array {
		return nil, fmt.Errorf("the field \"values\" must be a slice, not %T", v)
	}
	all := make([]string, list.Len())
	for i := range all {
		var ok bool
		if all[i], ok = textOf(list.Index(i)); !ok {
			return nil, fmt.Errorf("the field %s contains %v; a value must be a string or a []byte", name,
				list.Index(i))
		}
	}
	return all, nil
}

// textOf returns the bytes of a string or a []byte, whatever its type is called.
func textOf(v reflect.Value) (text string, ok bool) {
	switch {
	case v.Kind() == reflect.Interface:
		return textOf(v.Elem())
	case v.Kind() == reflect.String:
		return v.String(), true
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return string(v.Bytes()), true
	}
	return "", false
}

// TxnResult is the result of Txn.
type TxnResult struct {
	Meta
	Succeeded bool     // the conditions held, and Then was executed
	Results   []Result // one for each executed step
}

// Result is the result of one transaction step. Fields that the step's operation does not return
// are zero.
type Result struct {
	Value    []byte // of get, top and decide; of incr, the sum in decimal
	Values   [][]byte
	Empty    bool
	Size     uint64
	Revision string
	Won      bool

	Lease, Deliveries, Job uint64 // of reserve; job and a unique push also have Job

	Unique    string   // of reserve
	Duplicate bool     // of a unique push
	State     JobState // of job
	Error     string   // of job

	Items             []ReservedItem // of a reserve from several stacks
	IDs               []uint64       // of a delayed push
	Cancelled, Freed  bool           // of cancel
	Reserved, Delayed uint64         // of describe
	DelayedItems      []DelayedItem  // of delayed
	DeadItems         []DeadItem     // of dead
	Queues            []Queue        // of queues
	Leases            []Lease        // of leases
	Moved, Left       uint64         // of requeue; the cancel of a group also has Left
	Removed           uint64         // of the cancel of a group
	Parked            uint64         // of describe, and of a push with a group
	Groups            []Group        // of groups
	DeadBlocked       bool           // of nack; see ErrDeadBlocked
	Paused            bool           // of describe, pause and resume
	Limit             QueueLimit     // of describe and limit

	Keys   []Key   // of listKeys
	Stacks []Stack // of listStacks
	Next   string  // of lists: the field after for the next page; "" on the last page
}

// UnmarshalJSON decodes a node's reply, including base64-encoded values.
func (r *Result) UnmarshalJSON(data []byte) error {
	var in struct {
		Value    json.RawMessage
		Values   []string
		Empty    bool
		Size     uint64
		Revision string
		Won      bool
		Encoding string

		Lease, Deliveries, Reserved uint64
		Job, Moved, Left            uint64
		DeadBlocked                 bool `json:"dead_blocked"`
		Dead                        []DeadItem
		Removed, Parked             uint64
		Groups                      []Group
		Unique, Error               string
		State                       JobState
		Duplicate                   bool
		Cancelled, Freed, Paused    bool
		Delayed                     json.RawMessage
		Limit                       QueueLimit
		reservedReply
	}
	var list listReply
	err := cmp.Or(unmarshal(data, &in), json.Unmarshal(data, &list))
	if err != nil {
		return err
	}
	*r = Result{
		Empty: in.Empty, Size: in.Size, Revision: in.Revision, Won: in.Won, Lease: in.Lease,
		Deliveries: in.Deliveries, Keys: list.Keys, Stacks: list.Stacks, Next: list.next,
		Items: in.items, Cancelled: in.Cancelled, Reserved: in.Reserved, Job: in.Job, Moved: in.Moved,
		Paused: in.Paused, DeadItems: in.Dead, Queues: list.Queues, Leases: list.leases(),
		Left: in.Left, DeadBlocked: in.DeadBlocked, Freed: in.Freed, Limit: in.Limit,
		Unique: in.Unique, Duplicate: in.Duplicate, State: in.State, Error: in.Error,
		Removed: in.Removed, Parked: in.Parked, Groups: in.Groups,
	}
	switch { // three operations have a field of this name
	case len(in.Delayed) == 0:
	case in.Delayed[0] != '[':
		err = json.Unmarshal(in.Delayed, &r.Delayed)
	case slices.Contains(in.Delayed, '{'):
		err = json.Unmarshal(in.Delayed, &r.DelayedItems)
	default:
		err = json.Unmarshal(in.Delayed, &r.IDs)
	}
	if err != nil {
		return err
	}
	var text string
	switch {
	case len(in.Value) == 0 || string(in.Value) == "null":
	case json.Unmarshal(in.Value, &text) == nil:
		r.Value, err = decoded(text, in.Encoding)
	default:
		r.Value = in.Value
	}
	for _, v := range in.Values {
		var value []byte
		if err == nil {
			value, err = decoded(v, in.Encoding)
		}
		r.Values = append(r.Values, value)
	}
	return err
}

// Txn executes a transaction. A condition that does not hold is not an error: see
// TxnResult.Succeeded.
//
// A job function may acknowledge its own job in a step. Pass the job's context, so that the worker
// sends no second ack. After Jobs.EnqueueOnAck or Jobs.Arrive, such a transaction is refused.
func (c *Client) Txn(ctx context.Context, t Txn, o WriteOptions) (TxnResult, error) {
	job := c.runningJob(ctx)
	thenAcks := job.isAckedBy(t.Then)
	elseAcks := job.isAckedBy(t.Else)
	if thenAcks || elseAcks {
		if err := job.checkOwnAck(); err != nil {
			return TxnResult{}, err
		}
	}
	body, err := json.Marshal(struct {
		If   []Fields `json:"if,omitempty"`
		Then []Fields `json:"then,omitempty"`
		Else []Fields `json:"else,omitempty"`
	}{t.If, t.Then, t.Else})
	if err != nil {
		return TxnResult{}, &Error{
			Code: codeBadRequest, Title: "Invalid request", Outcome: OutcomeNotApplied,
			Detail: err.Error() + ".", RetrySafe: true, Next: "Fix the transaction.",
		}
	}
	k := call{method: http.MethodPost, path: "/v1/txn", body: body, contentType: "application/json"}
	var out TxnResult
	meta, err := c.write(ctx, k, o, &out)
	out.Meta = meta
	if err == nil && (out.Succeeded && thenAcks || !out.Succeeded && elseAcks) {
		job.staged.isAcked.Store(true)
	}
	return out, err
}
