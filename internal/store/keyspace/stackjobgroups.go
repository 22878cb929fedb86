package keyspace

import (
	"cmp"
	"iter"

	"github.com/drystone-store/drystone/internal/base/persistent"
)

// This file lists the job groups of a stack, and deletes their jobs. A job group has no record of
// its own, so a listing merges the counts of the four places where a job can be: the list, the
// parked jobs, the delayed items and the leases.

// GroupStatus describes a job group of a stack.
type GroupStatus struct {
	Waiting, Parked   uint64 // Waiting includes Parked
	Reserved, Delayed uint64
	Retry             Job    // the delayed retry with the lowest lease ID, if any
	Deliveries        uint64 // of that retry
}

// GroupStatus returns the status of a job group, in O(log n).
func (e *Editor) GroupStatus(l *List, group string) GroupStatus {
	s := GroupStatus{Parked: l.parkedInGroup(group), Reserved: e.reservedInGroup(l, group)}
	s.Waiting = s.Parked + l.waitingInGroup(group)
	if delayed := l.delayGroups(); delayed != nil {
		s.Delayed = countOf(&delayed.counts, group)
	}
	if id := l.delayGroups().first(group, true); id > 0 {
		clock, at, _ := l.findDelayed(id)
		retry := l.delays.get(clock, at)
		s.Retry = retry.Job
		s.Deliveries = retry.deliveries
		s.Retry.ID = e.JobID(s.Retry, id)
	}
	return s
}

// Groups yields the names of a stack's job groups in sorted order, starting at from.
func (e *Editor) Groups(l *List, from string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for name := e.firstGroup(l, from); name != "" && yield(name); {
			name = e.firstGroup(l, name+"\x00")
		}
	}
}

// firstGroup returns the name of the first job group at or after from, or "".
func (e *Editor) firstGroup(l *List, from string) (first string) {
	consider := func(counts *persistent.Packed, prefix string) {
		for key := range counts.From(prefix + from) {
			if len(key) > len(prefix) && string(key[:len(prefix)]) == prefix {
				name := string(key[len(prefix):])
				first = min(cmp.Or(first, name), name)
			}
			break
		}
	}
	consider(&e.stacks.groupLeases.Packed, leaseGroupKey(l.name, ""))
	if l.jobs != nil {
		consider(&l.jobs.groups, "")
	}
	if l.parked != nil {
		consider(&l.parked.groups, "")
	}
	if delayed := l.delayGroups(); delayed != nil {
		consider(&delayed.counts, "")
	}
	return first
}

// LargestGroups yields the names of the job groups that have parked jobs, those with the most
// first.
func (l *List) LargestGroups() iter.Seq[string] {
	return func(yield func(string) bool) {
		if l.parked == nil {
			return
		}
		for key := range l.parked.largest.All() {
			if !yield(string(key[8:])) {
				return
			}
		}
	}
}

// CancelInGroup deletes the parked or delayed job of a job group that would run last, and reports
// whether there was one. Deleting a large group takes several requests, and workers keep running
// between them. With any other order, a job could then run although its predecessor was deleted.
//
// Delayed pushes are deleted first, because they would arrive behind the parked jobs. Retries are
// deleted last, because they return in front of the parked jobs, and block them in an ordered
// group.
func (e *Editor) CancelInGroup(l *List, group string) bool {
	if !e.Rules.CancelsFromBack {
		return e.cancelFromFront(l, group)
	}
	if id := e.lastDelayedPush(l, group); id > 0 {
		return e.Cancel(l, id)
	}
	if l.parkedInGroup(group) > 0 {
		l = e.Change(l)
		key, row := l.parked.last(group)
		item, _ := splitParked(row)
		e.editParked(l, key, item, -1)
		return true
	}
	id := l.delayGroups().first(group, true)
	return id > 0 && e.Cancel(l, id)
}
