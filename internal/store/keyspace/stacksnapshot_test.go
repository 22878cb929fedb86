package keyspace

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A faulty replica would write a hash that matches its state, so the reader checks each record too.
// Each snapshot is also tried with the hash that it would have if the reader skipped the record.
func TestStackSnapshotWithAnImpossibleRecordIsRefused(t *testing.T) {
	lease := func(stack string, lease Lease) func(*Editor, *List) {
		return func(e *Editor, _ *List) { e.setLease(numbered(stack, 1), &lease) }
	}
	returned := func(stack string, position int64, h history) func(*Editor, *List) {
		return func(e *Editor, _ *List) {
			e.setReturned(numbered(stack, uint64(position)), codec.Encode(nil, &h))
		}
	}
	inList := func(edit func(*List)) func(*Editor, *List) {
		return func(e *Editor, l *List) {
			e.stacks.edit(l)
			edit(l)
			e.stacks.edited(l)
		}
	}
	inSlot := func(at slot) func(*Editor, *List) {
		return inList(func(l *List) { l.setReturned(at.key(), returnedItem{deliveries: 1}) })
	}
	job := func(position uint64, end End) func(*Editor, *List) {
		return inList(func(l *List) { l.countJob(position, jobRow{history: history{end: end}}, 1) })
	}
	runFrom := func(position int64) func(*Editor, *List) {
		return inList(func(l *List) { l.assign(agesOf([]run{{0, 0}, {position, 256}})) })
	}
	delayed := func(items ...Delayed) func(*Editor, *List) {
		return func(e *Editor, l *List) {
			for _, item := range items {
				e.stacks.editDelays(l, func() { e.addDelayed(l.delays, &item) })
			}
		}
	}
	kept := func(name string, until uint64) func(*Editor, *List) {
		return func(e *Editor, l *List) {
			e.keep(l, name, KeptName{Until: until})
			moveTimer(&e.stacks.keptTimers, l.name, 0, 1) // without a timer, no name is written
		}
	}
	counts := func(stack string) func(*Editor, *List) {
		return func(e *Editor, _ *List) { e.addCounts(stack, JobCounts{Done: 1}) }
	}
	limited := func(stored limiter) func(*Editor, *List) {
		return func(e *Editor, l *List) { e.stacks.addLimiter(e.setMarks(l, limitedMark), stored) }
	}
	slowRate := Limit{Rate: 1, PerMs: 100}
	emptyStack := func(position int64, expires uint64) func(*Editor, *List) {
		return func(e *Editor, _ *List) {
			l := newList("r")
			l.startAt(position)
			e.stacks.attach(e, l)
			e.stacks.edit(l)
			l.setTraits(0, expires<<1)
			e.stacks.edited(l)
		}
	}
	once, due := history{deliveries: 1}, Schedule{At: 1, ID: 1}
	sameID := Delayed{Schedule: Schedule{At: 2, ID: 1}}

	// The stack "q" has items at the positions 0 and 1.
	for wantValid, changes := range map[bool]map[string]func(*Editor, *List){
		true: {
			"a lease":                  lease("q", Lease{Ends: 1, Deliveries: 1}),
			"the lowest item returned": returned("q", 0, once),
			"the lowest slot":          inSlot(slot{gap: 0}),
			"the highest slot":         inSlot(slot{gap: 2}),
			"a job":                    job(1, Top),
			"a run":                    runFrom(1),
			"a delayed item":           delayed(Delayed{Schedule: due}),
			"a kept name":              kept("n", 1),
			"counts":                   counts("q"),
			"an empty bucket":          limited(limiter{Limit: slowRate, spentParts: 100}),
			"the highest position":     emptyStack(maxPosition, 0),
			"the lowest position":      emptyStack(-maxPosition, 0),
		},
		false: {
			"an overdrawn bucket":           limited(limiter{Limit: slowRate, spentParts: 101}),
			"a period without a rate":       limited(limiter{Limit: Limit{PerMs: 1}}),
			"a limit without a bound":       limited(limiter{}),
			"a lease without a stack":       lease("none", Lease{Ends: 1, Deliveries: 1}),
			"a lease without a deadline":    lease("q", Lease{Deliveries: 1}),
			"a lease without a delivery":    lease("q", Lease{Ends: 1}),
			"a lease from no end":           lease("q", Lease{Ends: 1, Deliveries: 1, end: 2}),
			"a return without a stack":      returned("none", 0, once),
			"a return without a delivery":   returned("q", 0, history{}),
			"a return to no end":            returned("q", 0, history{deliveries: 1, end: 2}),
			"a return below the items":      returned("q", -1, once),
			"a return above the items":      returned("q", 2, once),
			"a slot below the items":        inSlot(slot{gap: -1}),
			"a slot above the items":        inSlot(slot{gap: 3}),
			"a slot at no end":              inSlot(slot{end: 2}),
			"a job above the items":         job(2, Top),
			"a job from no end":             job(1, 2),
			"an empty first run":            runFrom(0),
			"an empty last run":             runFrom(2),
			"a delay without a time":        delayed(Delayed{Schedule: Schedule{ID: 1}}),
			"a delay to no end":             delayed(Delayed{Schedule: due, history: history{end: 2}}),
			"two delays with one ID":        delayed(Delayed{Schedule: due}, sameID),
			"an empty kept name":            kept("", 1),
			"a kept name without a time":    kept("n", 0),
			"counts without a stack":        counts("none"),
			"a position that is too high":   emptyStack(maxPosition+1, 0),
			"a position that is too low":    emptyStack(-maxPosition-1, 0),
			"a deadline that no op has set": emptyStack(0, 1),
		},
	} {
		for name, change := range changes {
			e := newTestEditor()
			e.Begin(&statemachine.Context{Version: api.ClusterVersion, Op: 1})
			l := e.CreateStack("q")
			e.Push(l, Top, [][]byte{{'a'}, {'b'}})
			hashBefore := e.Hash()
			change(e, l)
			var snapshot bytes.Buffer
			e.Freeze().WriteTo(&snapshot)
			if _, err := Read(bytes.NewReader(snapshot.Bytes())); (err == nil) != wantValid {
				t.Errorf("%s: the error is %v", name, err)
			}
			snapshot.Truncate(snapshot.Len() - 8)
			w := codec.NewWriter(&snapshot)
			w.Uint64(hashBefore)
			w.Flush()
			if _, err := Read(&snapshot); err == nil {
				t.Errorf("%s: the record is skipped, or is not hashed", name)
			}
		}
	}
}

// From 64 rows on, a table has a hash index. It follows the newest fork, so a frozen view must not
// use it.
func TestStackLookupsInAFrozenViewIgnoreLaterChanges(t *testing.T) {
	const stacks = 200
	e := newTestEditor()
	eachStack := func(version uint64, change func(l *List)) {
		for i := range stacks {
			e.Begin(&statemachine.Context{Version: version, Op: e.Op + 2})
			l, found := e.Stack(fmt.Sprint(i))
			if !found {
				l = e.CreateStack(fmt.Sprint(i))
			}
			change(e.Change(l))
		}
	}
	describe := func(k *Keyspace) (all []string) {
		for name, l := range k.stacks.byName.From("") {
			lease, _ := k.Lease(name, 1)
			job, _ := k.reservedJob(name, "n")
			all = append(all, fmt.Sprint(lease, job, k.Reserved(name), k.JobCounts(name)))
			for item := range k.WithReserved(l) {
				all = append(all, fmt.Sprint(item))
			}
		}
		return all
	}
	failBottomItem := func(l *List) {
		e.Reserve(l, Bottom, 2, Lease{Ends: 1})
		e.Nack(l.name, 2, Failure{})
	}
	eachStack(api.KeysSince, func(l *List) {
		e.Push(l, Top, [][]byte{{'a'}, {'b'}})
		failBottomItem(l)
	})
	eachStack(api.ClusterVersion, func(l *List) {
		e.Reserve(l, Top, 3, Lease{Ends: 1})
		e.Ack(l.name, 3)
		e.Put(l, Top, "c", Job{ID: 1, Unique: "n"})
		e.Reserve(l, Top, 1, Lease{Ends: 1})
	})
	want := describe(e.Keyspace)
	frozen := e.Freeze()
	eachStack(api.KeysSince, failBottomItem)
	eachStack(api.ClusterVersion, func(l *List) {
		e.Extend(l.name, 1, 2)
		e.Reserve(l, Top, 3, Lease{Ends: 1})
		e.Ack(l.name, 3)
		if l.name == "0" { // many more leases would replace the index
			e.Put(l, Top, "d", Job{ID: 2, Unique: "n", Keeps: true})
			e.Reserve(l, Top, 4, Lease{Ends: 1})
		}
	})
	if !slices.Equal(describe(frozen.byNumber[0]), want) {
		t.Error("the frozen view has changed")
	}
}
