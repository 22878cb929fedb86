package model

import (
	"cmp"
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Due returns the next log time at which a key, lease, delay or kept name ends, or a throttled
// stack gets a token. It returns 0 if there is no such time.
func (s *Store) Due() uint64 {
	all := s.dueAnywhere(s.calendar)
	for _, stack := range named[*Stack](s, math.MaxUint64, native.ListStacks{}) {
		if at := stack.ThrottledUntil(s.logTimeAt(math.MaxUint64)); at > 0 {
			all = append(all, dueIn{due: due{at: at}})
		}
		// Any order will do: only the earliest time counts.
		for _, k := range stack.Kept {
			all = append(all, dueIn{due: due{at: k.Until}})
		}
		for _, d := range stack.Delayed {
			all = append(all, dueIn{due: due{at: d.dueAt(s.calendar)}})
		}
	}
	if len(all) == 0 {
		return 0
	}
	return slices.MinFunc(all, func(a, b dueIn) int { return cmp.Compare(a.at, b.at) }).at
}

// Expire deletes the keys whose time is over, and ends such leases. It does all at once: no
// history that it is compared with has more than keyspace.MaxExpired of them in one entry.
func (s *Store) Expire(inputs *statemachine.Context) statemachine.Outcome {
	ctx := NewContext(inputs)
	s.observeLogTime(ctx)
	// If the wall clock has gone back, the keys that have expired by its old time are still deleted.
	all := s.dueAnywhere(max(s.calendar, calendarOf(ctx)))
	if ctx.Version >= api.BoundedSince {
		// By deadline and database; then stacks and keys by name, and leases by stack and number.
		slices.SortFunc(all, func(a, b dueIn) int {
			x, y := min(a.lease, 1), min(b.lease, 1)
			return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.database, b.database),
				cmp.Compare(a.stored, b.stored), cmp.Compare(x, y), cmp.Compare(a.of, b.of),
				cmp.Compare(x*uint64(len(a.name)), y*uint64(len(b.name))),
				cmp.Compare(a.name, b.name), cmp.Compare(a.lease, b.lease))
		})
	}
	for _, d := range all {
		switch {
		case d.at > ctx.LogTime:
		case d.lease > 0 && !s.Stack(ctx.Index, d.name).hasLease(d.lease): // its stack has expired
		case d.lease > 0:
			ctx.Op++
			s.giveBack(ctx, native.Nack{Stack: d.name, Lease: d.lease, Error: "lease expired"})
		default:
			ctx.Op++
			s.In(d.database).change(ctx, d.name, nil)
		}
	}
	s.expireNames(ctx) // first, because deliver takes an op if anything is still due
	s.deliver(ctx)
	return statemachine.Outcome{ExtraOps: ctx.Op - inputs.Op}
}

// due is a stack, a key or a lease that ends.
type due struct {
	at    uint64
	name  string
	lease uint64        // its number, or 0
	of    keyspace.Type // unless it is a lease
}

type dueIn struct {
	due
	database int
	stored   uint64 // the deadline, of which due.at is the log time
}

func (s *Store) dueAnywhere(calendar uint64) (all []dueIn) {
	for n, database := range s.Databases() {
		for _, d := range database.due() {
			stored := d.at
			d.at = logTimeOf(stored, calendar)
			all = append(all, dueIn{d, n, stored})
		}
	}
	return all
}

// due returns what ends. Keys come first, in the order of their ends, and by name. Leases come
// last, those with higher numbers before others, and then by the length of their stacks' names, and
// by these names.
func (s *Store) due() (all []due) {
	for name, thing := range s.All(math.MaxUint64) {
		switch x := thing.(type) {
		case *Key:
			all = append(all, due{x.Expires, name, 0, keyspace.Key})
		case *Dict:
			all = append(all, due{x.Expires, name, 0, x.Type})
		case *Stack:
			all = append(all, due{x.Expires, name, 0, keyspace.Stack})
			for _, l := range x.Leases {
				all = append(all, due{l.Ends, name, l.Number, 0})
			}
		}
	}
	all = slices.DeleteFunc(all, func(d due) bool { return d.at == 0 })
	slices.SortFunc(all, func(a, b due) int {
		if a.lease > 0 && b.lease > 0 {
			return cmp.Or(cmp.Compare(b.lease, a.lease), cmp.Compare(len(a.name), len(b.name)),
				cmp.Compare(a.name, b.name))
		}
		return cmp.Or(cmp.Compare(min(a.lease, 1), min(b.lease, 1)), cmp.Compare(a.at, b.at),
			cmp.Compare(a.name, b.name))
	})
	return all
}
