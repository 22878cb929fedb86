package keyspace

import "github.com/drystone-store/drystone/internal/core/statemachine"

// A popped item that reached no client is put back, unless its name was purged meanwhile: deleted,
// flushed, replaced or expired. The deletion buckets of WATCH (changeops.go) cannot show a purge: a
// pop of the last item counts there too, and a hash collision would lose the item.
//
// So the table of deletions has further rows. One has the op of the last flush. The others form a
// hash table of purgeSlots pairs, each with the hash and the op of the last name that was purged in
// that table slot. There a collision only makes the store forget a purge.
const (
	purgeSlots   = 1 << 12
	lastFlushRow = allNames + 1
	lastPurgeRow = lastFlushRow + 2*purgeSlots
)

// purgeRow returns the hash of a name, and the row in which a purge stores that hash. The next row
// has the op of the purge.
func purgeRow(name string) (row, hash uint64) {
	hash = statemachine.HashString(deletionSeed, name)
	return lastFlushRow + 1 + 2*(hash%purgeSlots), hash
}

// NotePurge records that the command purges a name. of is the type of its object, or 0 if there is
// no object, as after the pop of the last item.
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
