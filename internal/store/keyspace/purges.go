package keyspace

import "github.com/drystone-store/drystone/internal/core/statemachine"

// A popped item that reached no client is put back, unless its name was purged meanwhile: deleted,
// flushed, replaced or expired. The buckets of WATCH cannot tell that, because a pop of the last
// item counts there too, and a collision would lose the item. So the table of deletions has further
// rows: one for the last flush, and for each slot the hash and the op of the name that was purged
// last. A collision only makes the store forget a purge.
const (
	purgeSlots   = 1 << 12
	lastFlushRow = allNames + 1
	lastPurgeRow = lastFlushRow + 2*purgeSlots
)

// purgeRow returns the row for a name's hash. The next row has the op.
func purgeRow(name string) (row, hash uint64) {
	hash = statemachine.HashString(deletionSeed, name)
	return lastFlushRow + 1 + 2*(hash%purgeSlots), hash
}

// NotePurge records that the command purges a name. Its type is 0 if it is absent, as it is after
// the pop of its last item.
func (e *Editor) NotePurge(name string, of Type) {
	if e.Rules.PutsBackPops && (of == 0 || of == Stack || of == Set || of == SortedSet) {
		row, hash := purgeRow(name)
		e.setDeletion(row, hash)
		e.setDeletion(row+1, e.Op)
	}
}

func (e *Editor) noteFlush() {
	if e.Rules.PutsBackPops && !e.pristine() {
		e.setDeletion(lastFlushRow, e.Op)
	}
}

// PurgedSince reports whether a name is known to have been purged after an op.
func (e *Editor) PurgedSince(name string, op uint64) bool {
	at := e.deletions.get
	var o Object
	row, hash := purgeRow(name)
	return at(lastFlushRow) > op || at(row) == hash && at(row+1) > op ||
		e.stored(name, &o) && e.Expired(o.Expires)
}
