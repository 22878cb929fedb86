package native

import (
	"iter"
	"slices"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// page returns a reply with the first unexpired rows, up to limit. The page ends early if a row
// after the first would make it exceed MaxReplyBytes, or after maxSkipped expired rows.
func page(x *Execution, rows iter.Seq[execution.Row], limit uint64) Reply {
	p := &execution.Page{LogTime: x.Now}
	next := list(x, rows, limit, func(row execution.Row, others int) bool {
		fits := x.Fits(len(row.Name)+len(row.Value)+len(row.Unique)+len(row.Worker), others)
		if fits {
			p.Rows = append(p.Rows, row)
		}
		return fits
	})
	return Reply{Page: p, Next: next}
}

// ListDecisions lists decisions with their values. It takes the same inputs as ListStacks.
type ListDecisions struct{ ListStacks }

func listDecisions(x *Execution, _ *statemachine.Context, q ListDecisions) Reply {
	return page(x, objects(x, keyspace.Decision, q.ListStacks), q.Limit)
}

// Browse lists the objects of one type, with the previews and counts that a table for operators
// shows. It also counts the names of each type.
type Browse struct {
	ListStacks
	Of uint8 // the keyspace.Type to list, minus 1
}

// Bounds of Browse.
const (
	PreviewBytes = 256    // the maximum length of a value's preview
	MaxCounted   = 10_000 // with a prefix, the count of each type's names stops here
)

// Record encodes or decodes the query.
func (q *Browse) Record(r *codec.Record) {
	q.ListStacks.Record(r)
	r.Byte(&q.Of)
}

// Fields returns the inputs that callers set.
func (q *Browse) Fields() []operation.Field {
	types := operation.Choice{At: &q.Of, Of: []string{"stack", "key", "decision"}, Schema: "Type"}
	return slices.Insert(q.ListStacks.Fields(), 0, operation.Field{
		Name: "type", In: operation.Query, Value: types, About: "The type of the names to list.",
	})
}

func browse(x *Execution, _ *statemachine.Context, q Browse) Reply {
	of := keyspace.Type(q.Of + 1)
	if of < keyspace.Stack || of > keyspace.Decision {
		return Reply{Code: execution.BadRequest}
	}
	r := page(x, func(yield func(execution.Row) bool) {
		objects(x, of, q.ListStacks)(func(row execution.Row) bool { return yield(preview(x, of, row)) })
	}, q.Limit)
	p := r.Page
	p.Of = of
	p.Stacks = countRows(x, keyspace.Stack, q.Prefix)
	p.Keys = countRows(x, keyspace.Key, q.Prefix)
	p.Decisions = countRows(x, keyspace.Decision, q.Prefix)
	return r
}

// preview shortens the value of a key or a decision to PreviewBytes. For a stack, it adds a preview
// of the top value, and the counts of delayed, reserved and dead items.
func preview(x *Execution, of keyspace.Type, row execution.Row) execution.Row {
	if of != keyspace.Stack {
		row.Size, row.Value = uint64(len(row.Value)), CutPreview(row.Value, PreviewBytes)
		return row
	}
	if k, found := x.Stack(row.Name); found && row.Size > 0 {
		top := k.At(keyspace.Top)
		row.Value = CutPreview([]byte(top[:min(len(top), PreviewBytes+1)]), PreviewBytes)
	}
	if k, found := x.Stack(row.Name); found {
		row.Delayed = k.Delayed()
	}
	row.Reserved = x.Reserved(row.Name)
	if dead, found := x.Stack(row.Name + keyspace.DeadSuffix); found {
		row.Dead = dead.Size()
	}
	return row
}

// CutPreview returns the beginning of value, at most maxBytes long. It does not split a UTF-8
// character.
func CutPreview(value []byte, maxBytes int) []byte {
	end := min(len(value), maxBytes)
	for end < len(value) && end > maxBytes-utf8.UTFMax && !utf8.RuneStart(value[end]) {
		end--
	}
	return value[:end]
}

// countRows counts the names of a type. With a prefix, it counts only the matching names, up to
// MaxCounted. The count includes names that have expired but are not yet removed.
func countRows(x *Execution, of keyspace.Type, prefix string) (count uint64) {
	if prefix == "" {
		return uint64(x.Len(of))
	}
	for range objects(x, of, ListStacks{Prefix: prefix}) {
		if x.Cost += keyspace.TouchCost; count == MaxCounted {
			break
		}
		count++
	}
	return count
}
