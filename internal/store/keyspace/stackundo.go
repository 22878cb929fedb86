package keyspace

import "slices"

// These changes of a list each leave an undo record, which a rollback reverts: pushes, pops, and
// changes of its flags, job rows, runs, parked jobs and kept names. Before any other change, the
// list is forked. A list that was created or forked since the checkpoint needs no more records,
// because an earlier record already drops or replaces it as a whole.

// save makes a rollback restore a whole list. The list keeps its address, which callers hold.
func (c *stacks) save(l *List) {
	if u := c.undo; u.needs(l.epoch) {
		old := *l
		u.add(l.epoch, listForkBytes, func(*undoRecord) {
			old.number = l.number // restoring a deleted list may have given it a new number
			*l = old
			c.byName.set(l)
		})
		*l = *l.fork(u.epoch)
	}
}

// listForkBytes estimates how many bytes the first change to a forked list copies.
const listForkBytes = 2048

// record adds an undo record for a list, and returns it for the caller to set its arguments. It
// returns nil if the list needs no record.
func (c *stacks) record(l *List, bytes int, revert func(*undoRecord)) *undoRecord {
	if c.undo.isFull() {
		c.save(l)
	}
	if !c.undo.needs(l.epoch) {
		return nil
	}
	r := c.undo.add(l.epoch, bytes, revert)
	r.target = l
	return r
}

// recordPushes records how to undo count calls of List.add at an end. Call it before them.
func (c *stacks) recordPushes(l *List, end End, count int) {
	if r := c.record(l, 0, revertPushes); r != nil {
		r.a, r.b = uint64(end), uint64(count)
	}
}

func revertPushes(r *undoRecord) {
	for range r.b {
		r.target.(*List).pop(End(r.a))
	}
}

// pop calls List.pop, adds an undo record, and drops the run that the pop has emptied, if any.
func (c *stacks) pop(l *List, end End) string {
	r := c.record(l, 0, func(r *undoRecord) { r.target.(*List).add(r.value, End(r.a)) })
	item := l.pop(end)
	if r != nil {
		r.a, r.value = uint64(end), item
		c.undo.bytes += len(item)
	}
	c.endRun(l)
	return item
}

// countJob calls List.countJob, and adds an undo record. The record restores jobs.rowsByRun from a
// copy. A rollback can split runs that were merged, and the merged buckets could not be split to
// match.
func (c *stacks) countJob(l *List, position uint64, row jobRow, times int) {
	if r := c.record(l, slotDetailsBytes+len(row.Error)+len(row.Unique), nil); r != nil {
		var rowsByRun histogram
		if l.jobs != nil {
			rowsByRun = slices.Clone(l.jobs.rowsByRun)
			c.undo.bytes += runBytes * len(rowsByRun)
		}
		r.revert = func(*undoRecord) {
			l.countJob(position, row, -times)
			if l.jobs != nil {
				l.jobs.rowsByRun = rowsByRun
			}
		}
	}
	l.countJob(position, row, times)
}

// countKept calls List.countKept, and adds an undo record.
func (c *stacks) countKept(l *List, name string, kept KeptName, times int) {
	if r := c.record(l, keptNameBytes+len(name), nil); r != nil {
		r.revert = func(*undoRecord) { l.countKept(name, kept, -times) }
	}
	l.countKept(name, kept, times)
}

// recordTraits makes a rollback restore List.changedAt and List.flags. Call it before they change.
func (c *stacks) recordTraits(l *List) {
	if r := c.record(l, 0, func(r *undoRecord) { r.target.(*List).setTraits(r.a, r.b) }); r != nil {
		r.a, r.b = l.changedAt, l.flags()
	}
}

// recordName makes a rollback put l back under its name. Call it before l is removed or replaced.
func (c *stacks) recordName(l *List) {
	if c.undo.needs(l.epoch) {
		c.undo.add(l.epoch, int(l.itemsBytes()), func(*undoRecord) { c.byName.set(l) })
	}
}

// recordFreeName makes a rollback remove the list with this name. Call it before that list is
// created.
func (c *stacks) recordFreeName(name string) {
	if c.undo.needs(c.byName.epoch) {
		r := c.undo.add(c.byName.epoch, len(name), func(r *undoRecord) {
			t := r.target.(*stackTable)
			if l, found := t.Get(r.key); found {
				t.remove(l)
			}
		})
		r.target, r.key = &c.byName, name
	}
}

// clearNames removes all lists.
func (c *stacks) clearNames() {
	if old := c.byName; c.undo.needs(old.epoch) {
		c.undo.add(old.epoch, 0, func(*undoRecord) { c.byName = old })
	}
	c.byName = stackTable{index: map[string]*List{}, epoch: c.undo.epoch}
}
