package keyspace

import "github.com/drystone-store/drystone/internal/core/statemachine"

// A popped item that reached no client is put back, unless its name was purged meanwhile: deleted,
// flushed, replaced or expired. The deletion buckets of WATCH (changeops.go) cannot be used to
// detect a purge. They also record the pop of a list's last item as a deletion, and a hash
// collision would look like a purge, so the item would be lost.
//
// So purges have their own rows in the table of deletions. One row has the op of the last flush.
// The others form a hash table with purgeSlots entries. Each entry is two rows: the hash of the
// last name that was purged there, and the op of that purge. A collision in this table only makes
// the store forget a purge.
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

// NotePurge records that the command deletes or replaces a name, so that items popped from it are
// not put back. of is the type of the name's object, or 0 if there is no object, as after the pop
// of the last item.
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

// PurgedSince reports whether a name is known to have been deleted, flushed, replaced or expired
// after an op.
func (e *Editor) PurgedSince(name string, op uint64) bool {
	at := e.deletions.get
	var o Object
	row, hash := purgeRow(name)
	return at(lastFlushRow) > op || at(row) == hash && at(row+1) > op ||
		e.stored(name, &o) && e.Expired(o.Expires)
}
