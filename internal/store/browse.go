package store

import (
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Row is one line of a list of leases or decisions, or of Browse. What it does not have is zero.
type Row struct {
	Name    string
	Value   []byte
	Size    uint64 // the length of the whole value, or the items of a stack
	Number  uint64 // a key's revision, a decision's log index, or a lease's ID
	Expires uint64 // log time, ms

	Reserved, Dead uint64 // of a stack: its leases, and the items of its dead-letter stack
	Deliveries     uint64 // of a lease
}

// Record is its encoding.
func (w *Row) Record(r *codec.Record) {
	r.String(&w.Name)
	r.Bytes(&w.Value)
	for _, n := range []*uint64{&w.Size, &w.Number, &w.Expires, &w.Reserved, &w.Dead, &w.Deliveries} {
		r.Uvarint(n)
	}
}

// Page is the part of a reply that has rows.
type Page struct {
	Rows    []Row
	LogTime uint64 // of the read

	// Browse sets these: the type of the rows, and how many names of each type have the prefix.
	Of                      Type
	Stacks, Keys, Decisions uint64
}

// Record is its encoding.
func (p *Page) Record(r *codec.Record) {
	codec.List(r, &p.Rows)
	r.Byte((*byte)(&p.Of))
	for _, n := range []*uint64{&p.LogTime, &p.Stacks, &p.Keys, &p.Decisions} {
		r.Uvarint(n)
	}
}

// page returns a reply with the first rows that have not expired. It ends early rather than pass
// MaxReplyBytes, or maxSkipped expired rows.
func (s *Store) page(rows iter.Seq[Row], limit uint64) Reply {
	r, skipped := Reply{Page: &Page{LogTime: s.now}}, 0
	for row := range rows {
		if s.expired(row.Expires) {
			s.cost += touchCost
			if skipped++; skipped == maxSkipped {
				r.Next = row.Name
				break
			}
			continue
		}
		n := len(r.Page.Rows)
		if n == listed(limit) || !s.fits(len(row.Name)+len(row.Value), n) {
			r.Next = r.Page.Rows[n-1].Name
			break
		}
		r.Page.Rows = append(r.Page.Rows, row)
	}
	return r
}

// rows yields the names of one type that a list is about, with their whole values.
func (s *Store) rows(of Type, q ListStacks) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		add := func(row Row) bool {
			return row.Name == q.After || strings.HasPrefix(row.Name, q.Prefix) && yield(row)
		}
		switch from := max(q.Prefix, q.After); of {
		case Stack:
			s.stacks.From(from)(func(name string, k *stack) bool {
				return add(Row{Name: name, Size: k.size(), Expires: k.expires})
			})
		case Key:
			s.keys.From(from)(func(name, row []byte) bool {
				k := s.keyOf(string(name), row)
				return add(Row{Name: string(name), Value: k.value, Number: k.revision, Expires: k.expires})
			})
		case Decision:
			s.decisions.From(from)(func(name, row []byte) bool {
				index, value := readDecision(row)
				return add(Row{Name: string(name), Value: value, Number: index})
			})
		}
	}
}

// ListDecisions lists decisions with their values, as ListStacks does stacks.
type ListDecisions struct{ ListStacks }

func (s *Store) listDecisions(_ *statemachine.Context, q ListDecisions) Reply {
	return s.page(s.rows(Decision, q.ListStacks), q.Limit)
}

// Browse lists the names of one type with all that an operator's table shows, and counts the names
// of each type.
type Browse struct {
	ListStacks
	Of uint8 // the Type, less 1
}

// Bounds of Browse.
const (
	PreviewBytes = 256    // of each value
	MaxCounted   = 10_000 // names of each type with a prefix
)

// Record is its encoding.
func (q *Browse) Record(r *codec.Record) {
	q.ListStacks.Record(r)
	r.Byte(&q.Of)
}

// Fields are what callers say.
func (q *Browse) Fields() []operation.Field {
	types := operation.Choice{At: &q.Of, Of: []string{"stack", "key", "decision"}, Schema: "Type"}
	return slices.Insert(q.ListStacks.Fields(), 0, operation.Field{
		Name: "type", In: operation.Query, Value: types, About: "The type of the names to list.",
	})
}

func (s *Store) browse(_ *statemachine.Context, q Browse) Reply {
	of := Type(q.Of + 1)
	r := s.page(func(yield func(Row) bool) {
		s.rows(of, q.ListStacks)(func(row Row) bool { return yield(s.preview(of, row)) })
	}, q.Limit)
	p := r.Page
	p.Of = of
	p.Stacks = s.countRows(Stack, q.Prefix, s.stacks.numbers.Len())
	p.Keys = s.countRows(Key, q.Prefix, s.keys.Len())
	p.Decisions = s.countRows(Decision, q.Prefix, s.decisions.Len())
	return r
}

// preview cuts the value of a row, or adds a stack's top value and counts.
func (s *Store) preview(of Type, row Row) Row {
	if of != Stack {
		row.Size, row.Value = uint64(len(row.Value)), cutPreview(row.Value)
		return row
	}
	if k, _ := s.stacks.Get(row.Name); row.Size > 0 {
		top := k.end(Top)
		row.Value = cutPreview([]byte(top[:min(len(top), PreviewBytes+1)]))
	}
	row.Reserved, _ = s.reserved.Get(row.Name)
	if dead, found := s.stack(row.Name + deadSuffix); found {
		row.Dead = dead.size()
	}
	return row
}

// cutPreview returns at most PreviewBytes of a value, and does not split a character of UTF-8.
func cutPreview(value []byte) []byte {
	end := min(len(value), PreviewBytes)
	for end < len(value) && end > PreviewBytes-utf8.UTFMax && !utf8.RuneStart(value[end]) {
		end--
	}
	return value[:end]
}

// countRows counts the names of a type, up to MaxCounted if there is a prefix. It includes those
// that have expired and await their removal.
func (s *Store) countRows(of Type, prefix string, all int) (count uint64) {
	if prefix == "" {
		return uint64(all)
	}
	for range s.rows(of, ListStacks{Prefix: prefix}) {
		if s.cost += touchCost; count == MaxCounted {
			break
		}
		count++
	}
	return count
}
