package model

import (
	"cmp"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// jobID returns the ID of the item's job. A job that has no ID yet takes leaseOrDelay, the ID of
// its first lease or delay. Before api.QueuesSince the result is 0.
func (i Item) jobID(ctx *Context, leaseOrDelay uint64) uint64 {
	if ctx.Version < api.QueuesSince {
		return 0
	}
	return cmp.Or(i.Job.ID, leaseOrDelay)
}

// arriving prepares an item that begins to wait in a stack: it returns a copy that has its job ID,
// and whose waiting time starts now. leaseOrDelay is the ID of the lease or delay that has just
// ended, or 0 if there was none.
func (i Item) arriving(ctx *Context, leaseOrDelay uint64) Item {
	i.Job.ID, i.Since = i.jobID(ctx, leaseOrDelay), ctx.LogTime
	i.Detailed = i.Job.ID > 0
	return i
}

// add puts an item onto an end of s. name is the name of s. In a stack of dead letters, an item
// with a job ID goes into a return slot, which is a gap between the positions of ordinary items.
func (s *Stack) add(name string, item Item, end keyspace.End) {
	s.place(item, end, item.Job.ID > 0 && strings.HasSuffix(name, ".dead"))
}

// Unpop undoes a Redis pop whose reply was not delivered. It returns a copy of s with the items
// back on top. The items keep their jobs and delivery counts, and the last item becomes the top.
// name is the name of s, and s may be nil.
func (s *Stack) Unpop(ctx *Context, name string, items []Item) *Stack {
	now := s.clone()
	now.Transient = now.Transient || s == nil
	for _, was := range items {
		item := Item{Value: was.Value, Job: was.Job, Deliveries: was.Deliveries}.arriving(ctx, 0)
		if item.Deliveries > 0 {
			item.Detailed = item.Detailed || ctx.Version >= api.OldestSince
			now.place(item, keyspace.Top, true)
		} else {
			now.add(name, item, keyspace.Top)
		}
	}
	return now
}

// place puts an item at an end of the stack, beyond all other items. If inSlot is true, the item
// gets no position of its own, and goes into a return slot (a gap between positions).
func (s *Stack) place(item Item, end keyspace.End, inSlot bool) {
	item.InSlot = inSlot
	if inSlot {
		item.End, item.Place, item.Tie = end, s.position(end)+outward(end), 0
		if outer := s.at(end); outer.InSlot {
			item.Place = outer.Place + outward(end)
		}
	} else if item.Deliveries == 0 {
		item.End, item.Place = 0, 0
	}
	s.put(item, end)
}

func outward(end keyspace.End) int64 {
	if end == keyspace.Top {
		return 1
	}
	return -1
}

// findQueue returns OK if the stack exists, or if the name is unused and its stack of dead letters
// exists. Otherwise it returns the error code for an operation on that queue.
func (s *Store) findQueue(index uint64, name string) execution.Code {
	switch {
	case s.Stack(index, name) != nil:
	case s.things.At(index, name) != nil:
		return execution.WrongType
	case s.Stack(index, name+".dead") == nil:
		return execution.NoSuchStack
	}
	return execution.OK
}

// takeDead takes a job out of the dead letters of a stack.
func (s *Store) takeDead(ctx *Context, name string, job uint64) (Item, bool) {
	dead := s.Stack(ctx.Index, name+".dead").clone()
	for i, item := range dead.Items {
		if item.InSlot && item.Job.ID == job {
			dead.Items = slices.Delete(dead.Items, i, i+1)
			s.change(ctx, name+".dead", dead)
			return item, true
		}
	}
	return Item{}, false
}

// delayOf returns the ID of the delay that a job is waiting in, or 0 if the job is not delayed.
//
// Two delayed items may have the same job ID: the reserves of one transaction share an ID, and a
// move can then bring their items into one stack. In that case the lowest delay ID wins. A delayed
// push has no Job.ID yet, and its delay ID serves as its job ID. It is chosen only if no other
// delay matches.
func (s *Stack) delayOf(job uint64) uint64 {
	var first, later uint64
	for _, d := range s.Delayed {
		if d.Job.ID == job {
			later = min(cmp.Or(later, d.ID), d.ID)
		} else if d.Job.ID == 0 && d.ID == job {
			first = job
		}
	}
	return cmp.Or(later, first)
}

// requeued returns a dead letter as a waiting item again, without its delivery count and its error.
func (i Item) requeued(ctx *Context) Item {
	job := keyspace.Job{Unique: i.Job.Unique, Keeps: i.Job.Keeps, Group: i.Job.Group}
	return Item{Value: i.Value, Job: job}.arriving(ctx, i.Job.ID)
}

func (s *Store) requeueJob(ctx *Context, name string, job uint64) execution.Reply {
	now := s.Stack(ctx.Index, name).clone()
	if code := s.findQueue(ctx.Index, name); code != execution.OK {
		return refuse(code)
	} else if item, found := s.takeDead(ctx, name, job); found {
		now.enqueue(name, item.requeued(ctx), keyspace.Top)
	} else if id := now.delayOf(job); id > 0 {
		now = now.Deliver(ctx, name, id)
	} else {
		return execution.Reply{Size: now.Size()}
	}
	s.change(ctx, name, now)
	return execution.Reply{Moved: 1, Size: now.Size()}
}

func (s *Store) cancelJob(ctx *Context, name string, job uint64) execution.Reply {
	if code := s.findQueue(ctx.Index, name); code != execution.OK {
		return refuse(code)
	} else if _, found := s.takeDead(ctx, name, job); found {
		return execution.Reply{Delayed: 1}
	}
	was := s.Stack(ctx.Index, name).clone()
	now, r := was.cancel(name, was.delayOf(job))
	if r.Delayed > 0 {
		s.update(ctx, name, now)
	}
	return r
}

// listDead returns a page of dead letters. Unlike the store, it does not limit the reply's bytes.
func (s *Store) listDead(ctx *Context, q native.ListDead) execution.Reply {
	last, ok := q.Cursor()
	dead := s.Stack(ctx.Index, q.Stack+".dead")
	if !ok || q.Newest && ctx.Version < api.UniqueSince {
		return refuse(execution.BadRequest)
	} else if code := s.findQueue(ctx.Index, q.Stack); dead == nil && code != execution.OK {
		return refuse(code)
	}
	dead = dead.clone()
	cursors := dead.cursors()
	items, direction := slices.All(dead.Items), 1
	if q.Newest {
		items, direction = slices.Backward(dead.Items), -1
	}
	p := &execution.Page{LogTime: ctx.LogTime}
	for i, item := range items {
		at, job := cursors[i], keyspace.Job{}
		if item.InSlot {
			job = item.Job
		}
		order := cmp.Or(cmp.Compare(at.Gap, last.Gap), cmp.Compare(at.Part, last.Part),
			cmp.Compare(at.Place, last.Place), cmp.Compare(at.Tie, last.Tie))
		if q.After != "" && order != direction {
			continue
		} else if uint64(len(p.Rows)) == limit(native.ListStacks{Limit: q.Limit}) {
			return execution.Reply{Page: p, Next: native.FormatDeadCursor(last)}
		}
		last = at
		p.Rows = append(p.Rows, execution.Row{
			Value: item.Value, Number: job.ID, Deliveries: job.Attempts,
			Error: job.Error, FailedAt: job.FailedAt, Unique: job.Unique, Group: job.Group.Name,
		})
	}
	return execution.Reply{Page: p}
}

// cursors returns a pagination cursor for each item of s, which is a stack of dead letters.
func (s *Stack) cursors() (all []keyspace.Cursor) {
	position := s.Bottom
	for _, item := range s.Items {
		at := keyspace.Cursor{Gap: position, Part: 2}
		if item.InSlot {
			at.Part = uint8(keyspace.Bottom - item.End)
			at.Place, at.Tie = item.Place, item.Tie
		}
		all = append(all, at)
		position += item.positions()
	}
	return all
}
