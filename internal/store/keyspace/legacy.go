package keyspace

import (
	"cmp"
	"slices"
)

// This file has the code that only entries of older cluster versions run. Skip it unless you work
// on upgrades. The golden logs pin its results.

// expireAll is Expire before cluster version 4, where an entry expires everything that is due. Keys
// expire in the order of their deadlines. Leases then end from the newest to the oldest, so that no
// item has to move past another item as it returns to its stack.
func (e *Editor) expireAll() {
	var keys, leases []string
	for due := range e.due.All() {
		if at, of, name := splitDue(due); at > e.Now {
			break
		} else if of == leaseRow {
			leases = append(leases, name)
		} else {
			keys = append(keys, name)
		}
	}
	for _, name := range keys {
		e.Op++
		e.vacate(name)
	}
	slices.SortFunc(leases, func(a, b string) int {
		_, first, _ := splitNumbered(a)
		_, second, _ := splitNumbered(b)
		return cmp.Or(cmp.Compare(second, first), cmp.Compare(a, b))
	})
	for _, name := range leases {
		e.Op++
		e.endLease(name)
	}
}

// cancelFromFront implements CancelInGroup before cluster version 15. It deletes the job group's
// first parked job, or else its delayed push with the lowest ID, or else a delayed retry.
func (e *Editor) cancelFromFront(l *List, group string) bool {
	if l.parkedInGroup(group) > 0 {
		l = e.Change(l)
		key, row, _ := l.parked.first(group)
		item, _ := splitParked(row)
		e.editParked(l, key, item, -1)
		e.noteTurn(l.name, group) // the group's next job may have a higher concurrency, and so may enter
		return true
	}
	id := cmp.Or(l.delayGroups().first(group, false), l.delayGroups().first(group, true))
	return id > 0 && e.Cancel(l, id)
}
