package model

import (
	"cmp"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// KeptName records a job's unique name (its deduplication key) that stays taken until a given time,
// even if the job ends earlier. The model has no record of other unique names: it finds them by
// scanning the jobs.
type KeptName struct {
	Job        uint64
	Until      uint64 // log time
	Done       bool
	Deliveries uint64 // the job's delivery count, set once Done is true
}

func acceptsUnique(ctx *Context, name string) bool {
	return ctx.Version >= api.UniqueSince && name != "" && len(name) <= 256 && utf8.ValidString(name)
}

// jobsNamed returns the jobs with the given unique name and state, sorted by ID. Among reserved
// jobs, those that hold the name even while reserved (Job.Keeps) come first. s may be nil.
func (s *Stack) jobsNamed(name string, state keyspace.JobState) (all []Item) {
	switch s := s.clone(); state {
	case keyspace.JobWaiting:
		all = slices.Concat(s.Items, s.Parked)
	case keyspace.JobReserved:
		for _, l := range s.Leases {
			all = append(all, l.Item)
		}
	case keyspace.JobDelayed:
		for _, d := range s.Delayed {
			d.Job.ID = cmp.Or(d.Job.ID, d.ID)
			all = append(all, d.Item)
		}
	}
	rank := func(i Item) int {
		if state == keyspace.JobReserved && i.Job.Keeps {
			return 0
		}
		return 1
	}
	all = slices.DeleteFunc(all, func(i Item) bool { return i.Job.Unique != name })
	slices.SortFunc(all, func(a, b Item) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Job.ID, b.Job.ID))
	})
	return all
}

// liveStates are the states of a job that still belongs to its stack, in the order in which a
// lookup by name tries them.
var liveStates = []keyspace.JobState{keyspace.JobReserved, keyspace.JobWaiting, keyspace.JobDelayed}

// keptName returns the KeptName for a unique name, or the zero value if there is none or it has
// expired. s may be nil.
func (s *Stack) keptName(ctx *Context, name string) KeptName {
	if s == nil || s.Kept[name].Until <= ctx.LogTime {
		return KeptName{}
	}
	return s.Kept[name]
}

// holderOf returns the ID of the job that holds a unique name, or 0. A push of a name that is held
// is a duplicate.
func (s *Stack) holderOf(ctx *Context, name string) uint64 {
	for _, state := range liveStates {
		for _, item := range s.jobsNamed(name, state) {
			if state != keyspace.JobReserved || item.Job.Keeps {
				return item.Job.ID
			}
		}
	}
	return s.keptName(ctx, name).Job
}

func (s *Stack) pushUnique(c native.Push, ctx *Context) (*Stack, execution.Reply) {
	if !acceptsUnique(ctx, c.Unique) || len(c.Values) != 1 || c.KeepMs > keyspace.MaxKeepMs {
		return s, refuse(execution.BadRequest)
	}
	if _, r := s.push(c, ctx); r.Code != execution.OK {
		return s, r
	}
	if holder := s.holderOf(ctx, c.Unique); holder > 0 {
		return s, execution.Reply{Duplicate: true, Job: holder, Size: s.Size()}
	}
	now, r := s.pushLater(c, ctx)
	job := keyspace.Job{Unique: c.Unique, Keeps: c.KeepMs > 0, Group: c.Group}
	due := ctx.LogTime
	if r.Delayed > 0 {
		d := &now.Delayed[len(now.Delayed)-1]
		d.Job = job
		r.Job = d.ID
		due = d.At
		if d.Clock == keyspace.WallClock {
			due = ctx.LogTime + d.At - ctx.Now
		}
	} else {
		r.Job = ctx.newID()
		now = s.clone()
		now.enqueue(c.Stack, Item{Value: c.Values[0], Job: job}.arriving(ctx, r.Job), c.End)
		r.Size = now.Size()
	}
	if job.Keeps {
		if now.Kept == nil {
			now.Kept = map[string]KeptName{}
		}
		now.Kept[c.Unique] = KeptName{Job: r.Job, Until: due + c.KeepMs}
		now.Transient = false
	}
	now.markNative(ctx)
	return now, r
}

// pushUniques does one unique push for each value, once it has checked that none of them fails.
func (s *Stack) pushUniques(c native.Push, ctx *Context) (*Stack, execution.Reply) {
	isInvalid := func(name string) bool { return !acceptsUnique(ctx, name) }
	if ctx.Version < api.UniquesSince || c.Unique != "" || c.KeepMs > keyspace.MaxKeepMs ||
		len(c.Uniques) != len(c.Values) || len(c.Uniques) > 500 ||
		slices.ContainsFunc(c.Uniques, isInvalid) {
		return s, refuse(execution.BadRequest)
	}
	if _, r := s.push(c, ctx); r.Code != execution.OK {
		return s, r
	}
	all := execution.Reply{Created: s == nil}
	var added []uint64
	var duplicates []execution.Row
	for i, name := range c.Uniques {
		one := c
		one.Uniques = nil
		one.Unique = name
		one.Values = c.Values[i : i+1]
		var r execution.Reply
		s, r = s.pushUnique(one, ctx)
		all.Delayed += r.Delayed
		if r.Duplicate {
			duplicates = append(duplicates, execution.Row{Size: uint64(i), Number: r.Job})
		} else {
			added = append(added, r.Job)
		}
	}
	all.Size = s.Size()
	if added != nil {
		all.Job = added[0]
	}
	if all.Delayed > 0 {
		all.FirstID = added[0]
	}
	if duplicates != nil {
		all.Page = &execution.Page{Rows: duplicates}
	}
	return s, all
}

// finish records that the job of a lease was acknowledged.
func (s *Stack) finish(ctx *Context, l Lease) {
	if ctx.Version >= api.JobCountsSince {
		s.Done++
	}
	if k := s.keptName(ctx, l.Job.Unique); k.Job > 0 && k.Job == l.Job.ID {
		k.Done = true
		k.Deliveries = l.Deliveries
		s.Kept[l.Job.Unique] = k
	}
}

// cancelUnique deletes the delayed jobs whose unique name is c.Unique. With c.Free it also deletes
// that name's KeptName, so that the name can be used again. Unlike the store, it does not limit the
// bytes that it deletes.
func (s *Stack) cancelUnique(c native.Cancel, ctx *Context) (*Stack, execution.Reply) {
	jobs := s.jobsNamed(c.Unique, keyspace.JobDelayed)
	switch {
	case !acceptsUnique(ctx, c.Unique) || c.ID > 0 || c.Job > 0,
		c.Free && ctx.Version < api.FreeSince:
		return s, refuse(execution.BadRequest)
	case s == nil:
		return nil, refuse(execution.NoSuchStack)
	}
	maxJobs := 1
	if ctx.Version >= api.CancelAllSince {
		maxJobs = 1000
	}
	jobs = jobs[:min(len(jobs), maxJobs)]
	now := s
	for _, item := range jobs {
		now, _ = now.cancel(c.Stack, now.delayOf(item.Job.ID))
		if now.Kept[c.Unique].Job == item.Job.ID {
			delete(now.Kept, c.Unique)
		}
	}
	r := execution.Reply{Delayed: uint64(len(jobs)), HasFreed: c.Free}
	if c.Free && s.keptName(ctx, c.Unique).Job > 0 {
		r.Freed = true
		now = now.clone()
		delete(now.Kept, c.Unique)
	}
	return now, r
}

func (s *Store) getJob(ctx *Context, q native.GetJob) execution.Reply {
	if !acceptsUnique(ctx, q.Unique) {
		return refuse(execution.BadRequest)
	} else if s.findQueue(ctx.Index, q.Stack) == execution.WrongType {
		return refuse(execution.WrongType)
	}
	report := func(state keyspace.JobState, job keyspace.Job, deliveries uint64) execution.Reply {
		return execution.Reply{State: state, Job: job.ID, Error: job.Error, Deliveries: deliveries}
	}
	stack := s.Stack(ctx.Index, q.Stack)
	for _, state := range liveStates {
		if jobs := stack.jobsNamed(q.Unique, state); len(jobs) > 0 {
			return report(state, jobs[0].Job, jobs[0].Deliveries)
		}
	}
	k := stack.keptName(ctx, q.Unique)
	dead := s.Stack(ctx.Index, q.Stack+".dead").jobsNamed(q.Unique, keyspace.JobWaiting)
	switch {
	case k.Done:
		return report(keyspace.JobDone, keyspace.Job{ID: k.Job}, k.Deliveries)
	case len(dead) > 0:
		return report(keyspace.JobDead, dead[0].Job, dead[0].Job.Attempts)
	case k.Job > 0:
		return report(keyspace.JobRemoved, keyspace.Job{ID: k.Job}, 0)
	}
	return refuse(execution.NoSuchJob)
}

// expireNames deletes each KeptName that has expired. It does not advance ctx.Op.
func (s *Store) expireNames(ctx *Context) {
	for name, stack := range named[*Stack](s, ctx.Index, native.ListStacks{}) {
		now := *stack
		now.Kept = maps.Clone(stack.Kept)
		maps.DeleteFunc(now.Kept, func(_ string, k KeptName) bool { return k.Until <= ctx.LogTime })
		if len(now.Kept) < len(stack.Kept) {
			s.update(ctx, name, &now)
		}
	}
}
