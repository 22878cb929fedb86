package model

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Delayed is an item that waits outside its stack until the time At has passed. Clock selects
// whether At is a log time or a wall-clock time.
type Delayed struct {
	Item
	keyspace.Schedule
	Clock keyspace.Clock
	// Returns is true if the delay follows a lease. When it is due, such an item goes back to the end
	// of the stack from which it was reserved. Any other item is pushed at its End.
	Returns bool
}

// calendarOf returns the Unix time of log time 0.
func calendarOf(ctx *Context) uint64 { return ctx.Now - min(ctx.Now, ctx.LogTime) }

func (d *Delayed) logTime(calendar uint64) int64 {
	if d.Clock == keyspace.WallClock {
		return int64(d.At) - int64(calendar)
	}
	return int64(d.At)
}

// dueAt returns the first log time at which the item is delivered.
func (d *Delayed) dueAt(calendar uint64) uint64 { return uint64(max(0, d.logTime(calendar))) + 1 }

// byTime returns the delayed items, the earliest first.
func (s *Stack) byTime(calendar uint64) []Delayed {
	return slices.SortedFunc(slices.Values(s.Delayed), func(a, b Delayed) int {
		return cmp.Or(cmp.Compare(a.logTime(calendar), b.logTime(calendar)), cmp.Compare(a.ID, b.ID))
	})
}

// pushLater is like push, but delays the items if the command has a delay or a time in the future.
func (s *Stack) pushLater(c native.Push, ctx *Context) (*Stack, execution.Reply) {
	now, r := s.push(c, ctx)
	if r.Code != execution.OK || c.DelayMs == 0 && c.At <= ctx.Now {
		return now, r
	}
	d := Delayed{Clock: keyspace.WallClock, Schedule: keyspace.Schedule{At: min(c.At, 1<<62)}}
	if c.DelayMs > 0 {
		d.Clock, d.At = keyspace.LogClock, ctx.LogTime+min(c.DelayMs, keyspace.MaxDelayMs)
	}
	now, r.Size = s.clone(), s.Size()
	for _, value := range c.Values {
		d.Item = Item{Value: value, End: c.End, Job: keyspace.Job{Group: c.Group}}
		d.ID = ctx.newID()
		now.Delayed = append(now.Delayed, d)
		r.FirstID, r.Delayed = cmp.Or(r.FirstID, d.ID), r.Delayed+1
	}
	return now, r
}

func (s *Stack) cancel(name string, id uint64) (*Stack, execution.Reply) {
	now := s.clone()
	d, found := now.takeDelayed(id)
	if !found {
		return now, execution.Reply{}
	}
	now.passTurn(name, d.Item)
	return now, execution.Reply{Delayed: 1}
}

func (s *Stack) takeDelayed(id uint64) (d Delayed, found bool) {
	at := slices.IndexFunc(s.Delayed, func(d Delayed) bool { return d.ID == id })
	if at < 0 {
		return Delayed{}, false
	}
	d = s.Delayed[at]
	s.Delayed = slices.Delete(s.Delayed, at, at+1)
	return d, true
}

func (s *Stack) listDelayed(ctx *Context, q native.ListDelayed) execution.Reply {
	cursor, ok := q.Cursor()
	if !ok {
		return refuse(execution.BadRequest)
	} else if s == nil {
		return refuse(execution.NoSuchStack)
	}
	p := &execution.Page{LogTime: ctx.LogTime}
	for _, d := range s.byTime(calendarOf(ctx)) {
		if last := cursor[d.Clock]; d.At < last.At || d.At == last.At && d.ID <= last.ID {
			continue
		}
		if uint64(len(p.Rows)) == limit(native.ListStacks{Limit: q.Limit}) {
			return execution.Reply{Page: p, Next: native.FormatCursor(cursor)}
		}
		cursor[d.Clock] = d.Schedule
		p.Rows = append(p.Rows, execution.Row{
			Number: d.ID, Value: d.Value, Deliveries: d.Deliveries, Expires: d.dueAt(calendarOf(ctx)) - 1,
			Job: d.jobID(ctx, d.ID), Error: d.Job.Error, Unique: d.Job.Unique, Group: d.Job.Group.Name,
		})
	}
	return execution.Reply{Page: p}
}

// Deliver returns a copy of the stack in which the delayed item with that ID has become due.
func (s *Stack) Deliver(ctx *Context, name string, id uint64) *Stack {
	now := s.clone()
	d, _ := now.takeDelayed(id)
	if d.Returns {
		now.back(name, d.arriving(ctx, id), true)
	} else {
		now.enqueue(name, d.arriving(ctx, id), d.End)
	}
	return now
}

// deliver moves all delayed items that are due into their stacks, and uses one op for all of them.
// The store moves at most keyspace.MaxDelivered items in one log entry. The model ignores that
// limit, because no test that uses the model exceeds it.
func (s *Store) deliver(ctx *Context) {
	if s.calendar = calendarOf(ctx); s.Due() == 0 || s.Due() > ctx.LogTime {
		return
	}
	ctx.Op++
	for name, stack := range named[*Stack](s, ctx.Index, native.ListStacks{}) {
		for _, d := range stack.byTime(s.calendar) {
			if d.dueAt(s.calendar) <= ctx.LogTime {
				stack = stack.Deliver(ctx, name, d.ID)
			}
		}
		s.update(ctx, name, stack)
	}
}

// backoffMs returns how long the item is delayed when the lease fails.
func (l *Lease) backoffMs() uint64 {
	limit := min(cmp.Or(l.Backoff.MaxMs, 3_600_000), keyspace.MaxDelayMs)
	whole := min(l.Backoff.Ms, limit)
	for range l.Deliveries - 1 {
		whole = min(2*whole, limit)
	}
	return whole - statemachine.Mix(0x6a6974, l.Number)%(whole/2+1)
}
