package model

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/statemachine"
	"github.com/drystone-store/drystone/internal/store"
)

// page returns a reply with the first rows. It has no bound on their bytes.
func page(ctx *statemachine.Context, rows []store.Row, q store.ListStacks) store.Reply {
	r := store.Reply{Page: &store.Page{LogTime: ctx.LogTime, Rows: first(rows, limit(q))}}
	if len(rows) > len(r.Page.Rows) {
		r.Next = rows[limit(q)-1].Name
	}
	return r
}

func (s *Store) listDecisions(ctx *statemachine.Context, q store.ListStacks) store.Reply {
	var rows []store.Row
	for name, d := range named[*Decision](s, ctx.Index, q) {
		rows = append(rows, store.Row{Name: name, Value: d.Value, Number: d.Index})
	}
	return page(ctx, rows, q)
}

// browse is right only for values in ASCII, and up to store.MaxCounted names.
func (s *Store) browse(ctx *statemachine.Context, q store.Browse) store.Reply {
	var rows []store.Row
	counts := map[store.Type]uint64{}
	for name, thing := range s.All(ctx.Index) {
		value, _ := valueOf(thing)
		of, row := store.Key, store.Row{Name: name, Size: uint64(len(value)), Expires: expiryOf(thing)}
		switch x := thing.(type) {
		case *Key:
			row.Number = x.Revision
		case *Decision:
			of, row.Number = store.Decision, x.Index
		case *Stack:
			of, row.Size, row.Reserved = store.Stack, x.Size(), uint64(len(x.Leases))
			if row.Dead = s.Stack(ctx.Index, name+".dead").Size(); row.Size > 0 {
				value = x.Items[row.Size-1].Value
			}
		}
		if row.Value = first(value, store.PreviewBytes); !strings.HasPrefix(name, q.Prefix) {
			continue
		}
		if counts[of]++; of == store.Type(q.Of+1) && name > q.After {
			rows = append(rows, row)
		}
	}
	r := page(ctx, rows, q.ListStacks)
	p := r.Page
	p.Of = store.Type(q.Of + 1)
	p.Stacks, p.Keys, p.Decisions = counts[store.Stack], counts[store.Key], counts[store.Decision]
	return r
}

func (s *Stack) listLeases(ctx *statemachine.Context, q store.ListLeases) store.Reply {
	var rows []store.Row
	after, err := strconv.ParseUint(cmp.Or(q.After, "0"), 10, 63)
	if err != nil {
		return refuse(store.BadRequest)
	} else if s == nil {
		return refuse(store.NoSuchStack)
	}
	for _, l := range s.Leases {
		if l.Number > after {
			rows = append(rows, store.Row{
				Name: strconv.FormatUint(l.Number, 10), Number: l.Number, Value: l.Value,
				Deliveries: l.Deliveries, Expires: l.Ends,
			})
		}
	}
	return page(ctx, rows, store.ListStacks{Limit: q.Limit})
}

// requeue has no bound on the bytes that it moves.
func (s *Store) requeue(ctx *statemachine.Context, c store.Requeue) store.Reply {
	was, dead := s.Stack(ctx.Index, c.Stack), s.Stack(ctx.Index, c.Stack+".dead").clone()
	switch {
	case was == nil && s.things.at(ctx.Index, c.Stack) != nil:
		return refuse(store.WrongType)
	case was == nil && dead.Size() == 0:
		return refuse(store.NoSuchStack)
	}
	now, moved := was.clone(), min(c.Count, dead.Size(), store.MaxValues)
	for range moved {
		now.put(Item{Value: dead.take(store.Bottom).Value}, store.Top)
	}
	if s.update(ctx, c.Stack, now); moved > 0 {
		s.update(ctx, c.Stack+".dead", dead)
	}
	return store.Reply{Moved: moved, Size: now.Size()}
}
