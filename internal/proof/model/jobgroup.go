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

// The model has no counts or indexes of job groups. A stack has one slice of parked jobs, and each
// lookup of a group scans all jobs. Every job of a group is parked first, and enters the stack only
// through passTurn.

// GroupDelivery records a reserve of a job that belongs to a job group. No reply depends on these
// records. The simulator uses them to check that the model keeps each group's order and concurrency
// limit.
type GroupDelivery struct {
	Index  uint64
	Job    Item
	Before *Stack // the stack before the reserve; its LastDelivery is the previous record
}

// GroupCancel records a cancel that has deleted a job group's jobs, but has left some of them
// parked. No reply depends on these records. Before cluster version 15, a cancel begins with the
// first parked job, which leaves gaps in the group's order. Such a cancel is not recorded.
type GroupCancel struct {
	Before, After []Item // the group's parked jobs before and after the cancel
	Previous      *GroupCancel
}

// GroupJobs holds the jobs of one job group, divided by state.
type GroupJobs struct {
	InStack, Parked, Reserved []Item
	Retries, DelayedPushes    []Delayed
}

// JobsOf returns the jobs of a job group. The parked jobs are in the order in which they will enter
// the stack.
func (s *Stack) JobsOf(group string) (g GroupJobs) {
	isOther := func(i Item) bool { return i.Job.Group.Name != group }
	g.InStack = slices.DeleteFunc(slices.Clone(s.Items), isOther)
	g.Parked = slices.DeleteFunc(slices.Clone(s.Parked), isOther)
	for _, l := range s.Leases {
		if !isOther(l.Item) {
			g.Reserved = append(g.Reserved, l.Item)
		}
	}
	for _, d := range s.Delayed {
		if isOther(d.Item) {
			continue
		}
		if d.Returns {
			g.Retries = append(g.Retries, d)
		} else {
			g.DelayedPushes = append(g.DelayedPushes, d)
		}
	}
	return g
}

// GroupNames returns the sorted names of the job groups that have a job. s may be nil.
func (s *Stack) GroupNames() (names []string) {
	if s == nil {
		return nil
	}
	for _, item := range slices.Concat(s.Items, s.Parked) {
		names = append(names, item.Job.Group.Name)
	}
	for _, l := range s.Leases {
		names = append(names, l.Job.Group.Name)
	}
	for _, d := range s.Delayed {
		names = append(names, d.Job.Group.Name)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// takesTurns reports whether an item must wait for its group turn in the stack of that name. Dead
// letters do not wait, even if they belong to a job group.
func takesTurns(stack string, item Item) bool {
	return item.Job.Group.Name != "" && !strings.HasSuffix(stack, ".dead")
}

// runsInOrder reports whether a job of a stack counts as ordered, so that only a chosen limit of
// deliveries or an explicit nack makes it a dead letter.
func runsInOrder(ctx *Context, stack string, item Item) bool {
	return ctx.Version >= api.OrderedRetriesSince && takesTurns(stack, item) &&
		item.Job.Group.Concurrency == 1
}

// enqueue adds an arriving item at an end of the stack. A job that takes group turns is instead
// parked behind the other jobs of its group, and enters the stack if the group allows it.
func (s *Stack) enqueue(name string, item Item, end keyspace.End) {
	if !takesTurns(name, item) {
		s.add(name, item, end)
		return
	}
	s.Arrivals++
	item.Arrival = s.Arrivals
	s.Parked = append(s.Parked, item)
	s.passTurn(name, item)
}

// rejoin parks a job that returns from a lease. It goes in front of the jobs that were never
// reserved. The jobs that have returned are ordered by ID, lowest first.
func (s *Stack) rejoin(name string, item Item) {
	at := slices.IndexFunc(s.Parked, func(other Item) bool {
		return !other.WasReserved || other.Job.ID > item.Job.ID
	})
	if at < 0 {
		at = len(s.Parked)
	}
	item.End = 0
	item.Place = 0
	s.Parked = slices.Insert(s.Parked, at, item)
	s.passTurn(name, item)
}

// passTurn lets the job group of each given item advance: it moves the group's first parked job
// into the stack, if mayEnter allows that.
func (s *Stack) passTurn(name string, items ...Item) {
	for _, item := range items {
		at := slices.IndexFunc(s.Parked, func(other Item) bool {
			return other.Job.Group.Name == item.Job.Group.Name
		})
		if at >= 0 && s.mayEnter(s.Parked[at].Job.Group) {
			s.add(name, s.Parked[at], keyspace.Top)
			s.Parked = slices.Delete(s.Parked, at, at+1)
		}
	}
}

func (s *Stack) mayEnter(group keyspace.JobGroup) bool {
	g := s.JobsOf(group.Name)
	switch {
	case len(g.InStack) > 0:
		return false
	case group.Concurrency == 0:
		return true
	case group.Concurrency == 1:
		return len(g.Reserved)+len(g.Retries) == 0
	}
	return uint64(len(g.Reserved)) < group.Concurrency
}

func acceptsGroup(ctx *Context, name string) bool {
	return ctx.Version >= api.JobGroupsSince && acceptsUnique(ctx, name)
}

// pushInGroup executes a push that sets a job group's name or concurrency.
func (s *Stack) pushInGroup(c native.Push, ctx *Context) (*Stack, execution.Reply) {
	if !acceptsGroup(ctx, c.Group.Name) || c.Group.Concurrency > 1_000_000 || c.End != keyspace.Top {
		return s, refuse(execution.BadRequest)
	}
	now, r := s.pushAny(c, ctx)
	if r.Code == execution.OK {
		r.Parked = uint64(len(now.Parked))
	}
	return now, r
}

// cancelGroup deletes a job group's parked and delayed jobs, up to 1,000 of them. Unlike the store,
// it does not limit the bytes that it deletes.
func (s *Stack) cancelGroup(c native.Cancel, ctx *Context) (*Stack, execution.Reply) {
	switch {
	case !acceptsGroup(ctx, c.Group), c.ID > 0, c.Job > 0, c.Unique != "", c.Free:
		return s, refuse(execution.BadRequest)
	case s == nil:
		return nil, refuse(execution.NoSuchStack)
	}
	now, g := s.clone(), s.JobsOf(c.Group)
	var removed uint64
	// take returns jobs, reduced if necessary so that the request deletes at most 1,000 in total. It
	// adds the result to removed.
	take := func(jobs int) int {
		const maxJobs = 1000
		jobs = min(jobs, maxJobs-int(removed))
		removed += uint64(jobs)
		return jobs
	}
	cancelDelayed := func(all []Delayed) {
		for _, d := range all[:take(len(all))] {
			now, _ = now.cancel(c.Stack, d.ID)
		}
	}
	cancelParked := func(from, to int) {
		position := -1
		now.Parked = slices.DeleteFunc(now.Parked, func(item Item) bool {
			if item.Job.Group.Name != c.Group {
				return false
			}
			position++
			return from <= position && position < to
		})
	}
	if ctx.Version >= api.CancelFromBackSince {
		pushes := (&Stack{Delayed: g.DelayedPushes}).byTime(calendarOf(ctx))
		slices.Reverse(pushes)
		cancelDelayed(pushes)
		cancelParked(len(g.Parked)-take(len(g.Parked)), len(g.Parked))
		now.recordCancel(g.Parked, now.JobsOf(c.Group).Parked)
	} else {
		cancelParked(0, take(len(g.Parked)))
		cancelDelayed(byID(g.DelayedPushes))
	}
	cancelDelayed(byID(g.Retries))
	now.passTurn(c.Stack, g.Parked[:min(1, len(g.Parked))]...)
	g = now.JobsOf(c.Group)
	left := len(g.Parked) + len(g.DelayedPushes) + len(g.Retries)
	return now, execution.Reply{Moved: removed, Delayed: removed, Left: uint64(left)}
}

// recordCancel records a GroupCancel, if the cancel has left parked jobs.
func (s *Stack) recordCancel(before, after []Item) {
	if len(after) > 0 {
		s.LastCancel = &GroupCancel{Before: before, After: after, Previous: s.LastCancel}
	}
}

func byID(all []Delayed) []Delayed {
	return slices.SortedFunc(slices.Values(all), func(a, b Delayed) int {
		return cmp.Compare(a.ID, b.ID)
	})
}

func (s *Stack) listGroups(ctx *Context, q native.ListGroups) execution.Reply {
	if s == nil {
		return refuse(execution.NoSuchStack)
	}
	var rows []execution.Row
	for _, name := range s.GroupNames() {
		if !strings.HasPrefix(name, q.Names.Prefix) || name <= q.Names.After {
			continue
		}
		g := s.JobsOf(name)
		row := execution.Row{
			Name: name, Size: uint64(len(g.InStack) + len(g.Parked)), Parked: uint64(len(g.Parked)),
			Reserved: uint64(len(g.Reserved)), Delayed: uint64(len(g.Retries) + len(g.DelayedPushes)),
		}
		if len(g.Retries) > 0 {
			retry := byID(g.Retries)[0]
			row.Job = retry.jobID(ctx, retry.ID)
			row.Error = retry.Job.Error
			row.Ordered = runsInOrder(ctx, q.Stack, retry.Item)
			if ctx.Version >= api.OrderedRetriesSince {
				row.Deliveries = retry.Deliveries
			}
		}
		rows = append(rows, row)
	}
	if q.Order == native.GroupsByName {
		return page(ctx, rows, q.Names)
	}
	rows = slices.DeleteFunc(rows, func(row execution.Row) bool { return row.Parked == 0 })
	slices.SortStableFunc(rows, func(a, b execution.Row) int {
		return cmp.Compare(b.Parked, a.Parked)
	})
	return page(ctx, first(rows, limit(q.Names)), q.Names)
}
