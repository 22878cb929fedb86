package native

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// ListDelayed lists the delayed items of a stack, the earliest first. Row.Expires is their time.
type ListDelayed ListLeases

func (ListDelayed) query() {}

// Record is its encoding.
func (q *ListDelayed) Record(r *codec.Record) { (*ListLeases)(q).Record(r) }

// Fields returns the inputs that callers set.
func (q *ListDelayed) Fields() []operation.Field {
	return []operation.Field{
		NameField(&q.Stack),
		{Name: "after", In: operation.Query, Value: &q.After,
			About: "To get the next page, pass the \"next\" field of the previous response."},
		fieldLimit(&q.Limit, 1000),
	}
}

const cursorFormat = "%x-%x-%x-%x"

// FormatCursor returns the Reply.Next of a ListDelayed.
func FormatCursor(c keyspace.DelayCursor) string {
	return fmt.Sprintf(cursorFormat, c[0].At, c[0].ID, c[1].At, c[1].ID)
}

// Cursor parses After, and reports whether it is empty or comes from FormatCursor.
func (q *ListDelayed) Cursor() (c keyspace.DelayCursor, ok bool) {
	_, err := fmt.Sscanf(q.After, cursorFormat, &c[0].At, &c[0].ID, &c[1].At, &c[1].ID)
	return c, q.After == "" || err == nil && FormatCursor(c) == q.After
}

func listDelayed(x *Execution, _ *statemachine.Context, q ListDelayed) Reply {
	cursor, ok := q.Cursor()
	if !ok {
		return Reply{Code: execution.BadRequest}
	}
	o, code := find(x, q.Stack, keyspace.Stack, execution.NoSuchStack)
	if code != execution.OK {
		return Reply{Code: code}
	}
	for p := (&execution.Page{LogTime: x.Now}); ; {
		item, at, found := x.NextDelayed(o.List, cursor)
		if !found {
			return Reply{Page: p}
		}
		if len(p.Rows) == listed(q.Limit) || !x.Fits(len(item.Value), len(p.Rows)) {
			return Reply{Page: p, Next: FormatCursor(cursor)}
		}
		p.Rows = append(p.Rows, execution.Row{
			Number: item.ID, Value: item.Value, Deliveries: item.Deliveries(), Expires: uint64(max(0, at)),
		})
		cursor[item.Clock] = item.Schedule
	}
}

// Cancel deletes a delayed item. Reply.Delayed is 1 if it was still delayed.
type Cancel struct {
	Stack string
	ID    uint64
}

func (Cancel) command() {}

// Record is its encoding.
func (c *Cancel) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Uvarint(&c.ID)
}

// Fields returns the inputs that callers set.
func (c *Cancel) Fields() []operation.Field {
	return []operation.Field{
		NameField(&c.Stack),
		{Name: "id", Value: &c.ID, Least: 1, About: "The ID that push returned, or that delayed lists."},
	}
}

func cancel(x *Execution, _ *statemachine.Context, c Cancel) Reply {
	o, code := find(x, c.Stack, keyspace.Stack, execution.NoSuchStack)
	if code == execution.OK && x.Cancel(o.List, c.ID) {
		return Reply{Delayed: 1}
	}
	return Reply{Code: code}
}

// NeedsJobs reports whether an argument must stay out of the log before cluster version
// api.JobsSince. It does not look into a transaction.
func NeedsJobs(a operation.Argument) bool {
	switch c := a.(type) {
	case *Push:
		return c.DelayMs > 0 || c.At > 0
	case *Nack:
		return c.DelayMs > 0 || c.Uncounted
	case *Reserve:
		return c.Backoff != keyspace.Backoff{}
	case *ReserveMany, *Cancel, *ListDelayed:
		return true
	}
	return false
}
