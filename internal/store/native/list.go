package native

import (
	"iter"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// ListStacks lists stacks by name: those with Prefix, after the name After.
type ListStacks struct {
	Prefix, After string
	Limit         uint64
}

func (ListStacks) query() {}

// Record is its encoding.
func (q *ListStacks) Record(r *codec.Record) {
	r.String(&q.Prefix)
	r.String(&q.After)
	r.Uvarint(&q.Limit)
}

// Fields are what callers say.
func (q *ListStacks) Fields() []operation.Field {
	return []operation.Field{
		{Name: "prefix", In: operation.Query, Value: &q.Prefix,
			About: "List only names with this prefix."},
		{Name: "after", In: operation.Query, Value: &q.After,
			About: "List only names that sort after this name. To get the next page, pass the \"next\" " +
				"field of the previous response."},
		fieldLimit(&q.Limit, 1000),
	}
}

func listStacks(x *Execution, _ *statemachine.Context, q ListStacks) (r Reply) {
	r.Next = list(x, objects(x, keyspace.Stack, q), q.Limit, func(row execution.Row, _ int) bool {
		r.Stacks = append(r.Stacks, execution.StackInfo{Name: row.Name, Size: row.Size})
		return true
	})
	return r
}

// ListKeys lists keys by name, as ListStacks does stacks.
type ListKeys ListStacks

func (ListKeys) query() {}

// Record is its encoding.
func (q *ListKeys) Record(r *codec.Record) { (*ListStacks)(q).Record(r) }

// Fields are what callers say.
func (q *ListKeys) Fields() []operation.Field { return (*ListStacks)(q).Fields() }

func listKeys(x *Execution, _ *statemachine.Context, q ListKeys) (r Reply) {
	r.Next = list(x, objects(x, keyspace.Key, ListStacks(q)), q.Limit,
		func(row execution.Row, _ int) bool {
			r.Keys = append(r.Keys, execution.KeyInfo{Key: row.Name, Revision: row.Number})
			return true
		})
	return r
}

// objects yields the objects of one type that a list is about, with their whole values.
func objects(x *Execution, of keyspace.Type, q ListStacks) iter.Seq[execution.Row] {
	return func(yield func(execution.Row) bool) {
		x.From(of, max(q.Prefix, q.After))(func(o keyspace.Object) bool {
			row := execution.Row{Name: o.Name, Value: o.Value, Number: o.Revision | o.Index,
				Expires: x.LogTimeOf(o.Expires)}
			if o.Value == nil {
				row.Size = o.Size
			}
			return o.Name == q.After || strings.HasPrefix(o.Name, q.Prefix) && yield(row)
		})
	}
}

// maxSkipped bounds the expired names that a list passes over. The page then ends early, with Next.
const maxSkipped = 100_000

// list passes the first rows that have not expired to add, with the number of rows before each. If
// add returns false, the page ends before that row. list returns Reply.Next.
func list(
	x *Execution, rows iter.Seq[execution.Row], limit uint64, add func(execution.Row, int) bool,
) (next string) {
	count, skipped, last := 0, 0, ""
	for row := range rows {
		if x.Expired(row.Expires) {
			x.Cost += keyspace.TouchCost
			if skipped++; skipped == maxSkipped {
				return row.Name
			}
			continue
		}
		if count == listed(limit) || !add(row, count) {
			return last
		}
		count, last = count+1, row.Name
	}
	return ""
}
