package keyspace

import (
	"math/bits"
	"slices"
	"sort"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A plain item does not store when it began to wait. Its list has runs of positions whose items
// arrived at about the same time, and merges them as they grow old. A list that gets items all the
// time has under 200 runs after a day, and under 350 for each end after ten years. Ages belong to
// positions, so an item that LSET or LINSERT puts into a list inherits the age of its position.

const (
	minAgeStepMs = 256
	// Rounding overstates an age by at most 1/ageShare of that age, or by minAgeStepMs.
	ageShare = 12

	runBytes, runsBytes = 16, 32
)

// RoundSince rounds down since, the log time at which an item began to wait. The result is a
// multiple of a power of two, which is larger for older items. Once two times round to the same
// value, they keep doing so as now advances.
func RoundSince(since, now uint64) uint64 {
	for step := uint64(1) << bits.Len64(excess(now, since)/ageShare); step > minAgeStepMs; step /= 2 {
		if start := since &^ (step - 1); excess(now, start+step)/ageShare >= step {
			return start
		}
	}
	return since &^ (minAgeStepMs - 1)
}

// run is a range of positions whose items have waited since about the same log time. It begins at
// from, and ends where the next run begins.
type run struct {
	from  int64
	since uint64
}

func (r run) hash() uint64 {
	return statemachine.Mix(statemachine.Mix(stackSeed, uint64(r.from)), r.since)
}

// ages holds the runs of a List. A time of 0 stands for the time of the upgrade to api.QueuesSince.
type ages struct {
	since uint64 // the time of the lowest run
	above *runs  // nil if there is only one run
}

// runs holds the runs above the lowest one. It is immutable, so forks and undo records share it.
type runs struct {
	all  []run
	hash uint64
}

func (l *List) assign(a ages) {
	if l.since = a.since; l.above != a.above {
		l.expand()
		l.above = a.above
	}
}

func (l *List) upper() []run {
	if l.above == nil {
		return nil
	}
	return l.above.all
}

// ExtraRuns returns how many runs a list has besides the first.
func (l *List) ExtraRuns() int { return len(l.upper()) }

func (l *List) sinceAt(end End) uint64 {
	if end == Bottom || l.above == nil {
		return l.since
	}
	return l.above.all[len(l.above.all)-1].since
}

// agesOf builds an ages from a list of runs, which must not be empty. It keeps the slice.
func agesOf(all []run) ages {
	if len(all) == 1 {
		return ages{since: all[0].since}
	}
	above := &runs{all: all[1:]}
	for _, r := range above.all {
		above.hash += r.hash()
	}
	return ages{all[0].since, above}
}

// allRuns returns a copy of the runs, with space for one more.
func (l *List) allRuns() []run {
	return append(append(make([]run, 0, len(l.upper())+2), run{l.lo(), l.since}), l.upper()...)
}

// setAges replaces the runs of a list, and records how to undo that. Like beginRun, endRun and
// resizeRuns, it must be called during an edit of the list.
func (c *stacks) setAges(l *List, to ages) {
	revert := func(r *undoRecord) { r.target.(*List).assign(ages{since: r.a}) }
	if old := (ages{l.since, l.above}); old.above != nil {
		revert = func(*undoRecord) { l.assign(old) }
	}
	if r := c.record(l, runBytes*len(l.upper()), revert); r != nil {
		r.a = l.since
	}
	l.assign(to)
}

// beginRun starts a new run at an end of the list, for items that began to wait at the log time
// "since". It does nothing if the run at that end already has that time. It also merges old runs.
// Call it before pushing at least one such item.
func (e *Editor) beginRun(l *List, end End, since uint64) {
	if since &^= minAgeStepMs - 1; since == l.sinceAt(end) {
		return
	} else if l.dequeLen() == 0 {
		e.stacks.setAges(l, ages{since: since})
		return
	}
	all := l.allRuns()
	if end == Top {
		all = append(all, run{l.hi(), since})
	} else {
		all = slices.Insert(all, 0, run{l.lo() - 1, since})
	}
	// Merge runs only for a new arrival. An older time means that an edit is putting items back.
	if since+minAgeStepMs > e.Now {
		for i := range all {
			all[i].since = RoundSince(all[i].since, e.Now)
		}
		all = slices.CompactFunc(all, func(a, b run) bool { return a.since == b.since })
	}
	e.stacks.setAges(l, agesOf(all))
}

// endRun drops the run that a pop has emptied, if any. Call it after a pop.
func (c *stacks) endRun(l *List) {
	switch upper := l.upper(); {
	case upper == nil:
	case upper[0].from == l.lo():
		c.setAges(l, ages{upper[0].since, l.above.without(upper[0], upper[1:])})
	case upper[len(upper)-1].from == l.hi():
		c.setAges(l, ages{l.since, l.above.without(upper[len(upper)-1], upper[:len(upper)-1])})
	}
}

// without returns r without the run "dropped"; rest is the remaining runs. The result usually
// shares memory with r. Now and then it copies rest, so that the memory of dropped runs can be
// freed.
func (r *runs) without(dropped run, rest []run) *runs {
	if len(rest) == 0 {
		return nil
	} else if len(rest)%16 == 1 {
		rest = slices.Clone(rest)
	}
	return &runs{rest, r.hash - dropped.hash()}
}

// resizeRuns calls edit, and then moves the boundaries of the runs to match its changes. edit must
// call count for the items that it adds or removes, with their position before the edit and their
// number, which is negative for a removal.
func (c *stacks) resizeRuns(l *List, edit func(count func(position, items int64))) {
	if l.above == nil {
		edit(func(_, _ int64) {})
		return
	}
	old := append(l.allRuns(), run{from: l.hi()})
	added := make([]int64, len(old)-1)
	edit(func(position, items int64) {
		added[sort.Search(len(old), func(i int) bool { return old[i].from > position })-1] += items
	})
	kept, from := old[:0], l.lo()
	for i := range added {
		if size := old[i+1].from - old[i].from + added[i]; size > 0 {
			kept, from = append(kept, run{from, old[i].since}), from+size
		}
	}
	c.setAges(l, agesOf(slices.Clone(old[:max(1, len(kept))])))
}

// arrival returns the time at which an item that enters a list now begins to wait: the log time, or
// 0 under a cluster version without ages.
func (e *Editor) arrival() uint64 {
	if !e.Rules.JobDetails {
		return 0
	}
	return e.Now
}

// BeginAges records the current log time as the time of the upgrade to api.QueuesSince, from which
// items have ages. Items that were pushed earlier count as waiting since then.
func (e *Editor) BeginAges() {
	for n := range e.active.each {
		if k := e.byNumber[n]; k.stacks.filled > 0 {
			k.stacks.upgradedAt, k.hasAges, k.tracked = e.Now, true, true
		}
	}
}

func (l *List) writeAges(w *codec.Writer) {
	w.Uvarint(l.since)
	w.Uvarint(uint64(len(l.upper())))
	for _, r := range l.upper() {
		w.Uvarint(uint64(r.from - l.lo()))
		w.Uvarint(r.since)
	}
}

func (l *List) readAges(r *codec.Reader) {
	all := []run{{l.lo(), r.Uvarint()}}
	for left := r.Uvarint(); left > 0 && r.Err() == nil; left-- {
		next := run{l.lo() + int64(r.Uvarint()), r.Uvarint()}
		if next.from <= all[len(all)-1].from || next.from >= l.hi() {
			r.Fail(errContradiction)
		}
		all = append(all, next)
	}
	l.assign(agesOf(all))
}
