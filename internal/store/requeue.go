package store

import (
	"cmp"
	"strconv"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// ListLeases lists the leases of a stack by their IDs. Each Row has the ID as its Name too.
type ListLeases struct {
	Stack string
	After string // a lease ID in decimal, or ""
	Limit uint64
}

func (ListLeases) query() {}

// Record is its encoding.
func (q *ListLeases) Record(r *codec.Record) {
	r.String(&q.Stack)
	r.String(&q.After)
	r.Uvarint(&q.Limit)
}

// Fields are what callers say.
func (q *ListLeases) Fields() []operation.Field {
	return []operation.Field{
		fieldName(&q.Stack),
		{Name: "after", In: operation.Query, Value: &q.After,
			About: "List only leases with a higher ID. To get the next page, pass the \"next\" field of " +
				"the previous response."},
		fieldLimit(&q.Limit, 1000),
	}
}

func (s *Store) listLeases(_ *statemachine.Context, q ListLeases) Reply {
	after, err := strconv.ParseUint(cmp.Or(q.After, "0"), 10, 63)
	if err != nil || !validName(q.Stack) {
		return Reply{Code: BadRequest}
	}
	if _, found := s.stack(q.Stack); !found {
		return Reply{Code: s.missing(q.Stack, NoSuchStack)}
	}
	return s.page(func(yield func(Row) bool) {
		s.leases.From(numbered(q.Stack, after+1))(func(name, row []byte) bool {
			stack, id, _ := splitNumbered(string(name))
			l, _ := readLease(row) // the store has encoded it
			return stack == q.Stack && yield(Row{
				Name: strconv.FormatUint(id, 10), Number: id, Value: l.value, Deliveries: l.deliveries,
				Expires: l.ends,
			})
		})
	}, q.Limit)
}

// Requeue moves the oldest items of a stack's dead-letter stack to its top, as if they were pushed
// anew. Reply.Moved is how many. It stops early once the command has moved MaxReplyBytes.
type Requeue struct {
	Stack string
	Count uint64
}

func (Requeue) command() {}

// Record is its encoding.
func (c *Requeue) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Uvarint(&c.Count)
}

// Fields are what callers say.
func (c *Requeue) Fields() []operation.Field {
	return []operation.Field{fieldName(&c.Stack), {
		Name: "count", Value: &c.Count, Least: 1, Most: MaxValues,
		About: "How many values to move at most. One request moves up to 10,000 values or 16 MiB.",
	}}
}

func (s *Store) requeue(ctx *statemachine.Context, c Requeue) (r Reply) {
	k, found := s.stack(c.Stack)
	dead, hasDead := s.stack(c.Stack + deadSuffix)
	switch {
	case !validName(c.Stack):
		return Reply{Code: BadRequest}
	case !found && (s.taken(c.Stack) || !hasDead || dead.size() == 0):
		return Reply{Code: s.missing(c.Stack, NoSuchStack)}
	case !found:
		k = s.create(c.Stack)
	}
	if !hasDead || dead.size() == 0 || c.Count == 0 {
		return Reply{Size: k.size()}
	}
	k, dead = s.change(k), s.change(dead)
	for ; r.Moved < min(c.Count, MaxValues) && dead.size() > 0 &&
		s.requeued < MaxReplyBytes; r.Moved++ {
		item, _ := s.take(dead.name, dead, Bottom)
		k.add(item, Top)
		s.requeued, s.cost = s.requeued+len(item), s.cost+touchCost+len(item)
	}
	s.changed(dead)
	s.effect.took = true
	s.changed(k)
	ctx.Offer(c.Stack, int(r.Moved))
	r.Size = k.size()
	return r
}
