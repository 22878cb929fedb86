package model

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// page returns a reply with as many of the first rows as q's limit allows. Unlike the store, it
// does not limit their bytes.
func page(ctx *Context, rows []execution.Row, q native.ListStacks) execution.Reply {
	r := execution.Reply{Page: &execution.Page{LogTime: ctx.LogTime, Rows: first(rows, limit(q))}}
	if len(rows) > len(r.Page.Rows) {
		r.Next = rows[limit(q)-1].Name
	}
	return r
}

func (s *Store) listDecisions(ctx *Context, q native.ListStacks) execution.Reply {
	var rows []execution.Row
	for name, d := range named[*Decision](s, ctx.Index, q) {
		rows = append(rows, execution.Row{Name: name, Value: d.Value, Number: d.Index})
	}
	return page(ctx, rows, q)
}

// browse executes a Browse. It agrees with the store only if the values are ASCII and there are at
// most native.MaxCounted names.
func (s *Store) browse(ctx *Context, q native.Browse) execution.Reply {
	var rows []execution.Row
	counts := map[keyspace.Type]uint64{}
	for name, thing := range s.All(ctx.Index) {
		value, _ := valueOf(thing)
		of, row := keyspace.Key,
			execution.Row{Name: name, Size: uint64(len(value)), Expires: expiresAt(ctx, thing)}
		switch x := thing.(type) {
		case *Key:
			row.Number = x.Revision
		case *Decision:
			of, row.Number = keyspace.Decision, x.Index
		case *Dict:
			of, row.Size = x.Type, uint64(len(x.Members))
		case *Stack:
			of, row.Size, row.Reserved = keyspace.Stack, x.Size(), uint64(len(x.Leases))
			row.Delayed = uint64(len(x.Delayed))
			if row.Dead = s.Stack(ctx.Index, name+".dead").Size(); row.Size > 0 {
				value = x.Items[row.Size-1].Value
			}
		}
		if row.Value = first(value, native.PreviewBytes); !strings.HasPrefix(name, q.Prefix) {
			continue
		}
		if counts[of]++; of == keyspace.Type(q.Of+1) && name > q.After {
			rows = append(rows, row)
		}
	}
	r := page(ctx, rows, q.ListStacks)
	p := r.Page
	p.Of = keyspace.Type(q.Of + 1)
	p.Stacks, p.Keys, p.Decisions = counts[keyspace.Stack], counts[keyspace.Key],
		counts[keyspace.Decision]
	return r
}

func (s *Stack) listLeases(ctx *Context, q native.ListLeases) execution.Reply {
	var rows []execution.Row
	after, err := strconv.ParseUint(cmp.Or(q.After, "0"), 10, 63)
	if err != nil {
		return refuse(execution.BadRequest)
	} else if s == nil {
		return refuse(execution.NoSuchStack)
	}
	for _, l := range s.Leases {
		if l.Number > after {
			rows = append(rows, execution.Row{
				Name: strconv.FormatUint(l.Number, 10), Number: l.Number, Value: l.Value,
				Deliveries: l.Deliveries, Expires: l.Ends, Job: l.jobID(ctx, l.Number),
				Unique: l.Job.Unique, Worker: l.Worker, Since: l.Began, Group: l.Job.Group.Name,
			})
		}
	}
	return page(ctx, rows, native.ListStacks{Limit: q.Limit})
}

// requeue moves dead letters back into their stack. Unlike the store, it does not limit the bytes
// that it moves.
func (s *Store) requeue(ctx *Context, c native.Requeue) execution.Reply {
	was, dead := s.Stack(ctx.Index, c.Stack), s.Stack(ctx.Index, c.Stack+".dead").clone()
	switch {
	case c.Job > 0:
		return s.requeueJob(ctx, c.Stack, c.Job)
	case was == nil && s.things.At(ctx.Index, c.Stack) != nil:
		return refuse(execution.WrongType)
	case was == nil && dead.Size() == 0:
		return refuse(execution.NoSuchStack)
	}
	now, moved := was.clone(), min(c.Count, dead.Size(), native.MaxValues)
	for range moved {
		now.enqueue(c.Stack, dead.take(keyspace.Bottom).requeued(ctx), keyspace.Top)
	}
	if s.update(ctx, c.Stack, now); moved > 0 {
		s.update(ctx, c.Stack+".dead", dead)
	}
	r := execution.Reply{Moved: moved, Size: now.Size()}
	if ctx.Version >= api.DeadRepliesSince && moved == native.MaxValues {
		r.Left = dead.Size()
	}
	return r
}
