package store

import (
	"bytes"
	"strings"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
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

func (s *Store) listStacks(_ *statemachine.Context, q ListStacks) Reply {
	var r Reply
	limit, skipped := listed(q.Limit), 0
	for name, k := range s.stacks.From(max(q.Prefix, q.After)) {
		if name == q.After {
			continue
		}
		if !strings.HasPrefix(name, q.Prefix) {
			break
		}
		if s.expired(k.expires) {
			s.cost += touchCost
			if skipped++; skipped == maxSkipped {
				r.Next = name
				break
			}
			continue
		}
		if len(r.Stacks) == limit {
			r.Next = r.Stacks[limit-1].Name
			break
		}
		r.Stacks = append(r.Stacks, StackInfo{Name: name, Size: k.size()})
	}
	return r
}

// ListKeys lists keys by name, as ListStacks does stacks.
type ListKeys ListStacks

func (ListKeys) query() {}

// Record is its encoding.
func (q *ListKeys) Record(r *codec.Record) { (*ListStacks)(q).Record(r) }

// Fields are what callers say.
func (q *ListKeys) Fields() []operation.Field { return (*ListStacks)(q).Fields() }

// maxSkipped bounds the expired names that a list passes over. The page then ends early, with Next.
const maxSkipped = 100_000

func (s *Store) listKeys(_ *statemachine.Context, q ListKeys) Reply {
	var r Reply
	limit, prefix, skipped := listed(q.Limit), []byte(q.Prefix), 0
	for name, row := range s.keys.From(max(q.Prefix, q.After)) {
		if string(name) == q.After {
			continue
		}
		if !bytes.HasPrefix(name, prefix) {
			break
		}
		if s.expired(readKey(row).expires) {
			s.cost += touchCost
			if skipped++; skipped == maxSkipped {
				r.Next = string(name)
				break
			}
			continue
		}
		if len(r.Keys) == limit {
			r.Next = r.Keys[limit-1].Key
			break
		}
		r.Keys = append(r.Keys, KeyInfo{Key: string(name), Revision: readKey(row).revision})
	}
	return r
}
