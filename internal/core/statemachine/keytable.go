package statemachine

import (
	"iter"
	"math/bits"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
)

// keyTable holds the rows of idempotency keys, or of slots, for the retention. There may be
// millions, and every write stores one. So rows are appended to chunks, and neither they nor the
// index hold pointers: a row needs no allocation, and the garbage collector has nothing to trace.
type keyTable struct {
	keyRows
	seed  uint64 // sets the hashes of its IDs apart from those of another table
	epoch uint64 // counts snapshots: chunks of earlier epochs are shared with one

	unscopedSeed uint64 // seed, after the empty scope

	next uint64    // the order of the next row; rows are numbered in the order of storing
	last *rowChunk // of the row before that, or nil; it is in chunks only while it has live rows

	// The index maps an ID to the order of its row. It is never ranged over.
	byHash   map[uint64]uint64
	collided map[keyID]uint64 // the IDs whose hash was taken when they were stored

	// sought is the last lookup, until the table changes. A request looks up its ID several times.
	sought lookup

	retries retryFilter
	dropped droppedKeys

	others  int    // rows that are not replies
	bytes   uint64 // what the rows count
	hash    uint64 // sum over the rows
	garbage int    // sum over the chunks
}

// lookup is the result of a search for an ID.
type lookup struct {
	id    keyID // the zero value stands for no search: a key is never empty
	hash  uint64
	row   storedRow
	found bool
	taken bool // byHash has the hash, for this ID or another
}

// keyRows is the part of a keyTable that snapshots share.
type keyRows struct {
	// chunks is keyed by order / chunkRows. Log time never falls, so expired rows come first.
	chunks btree.Map[uint64, *rowChunk]
	length int
}

// maxGarbage is how many bytes the removed rows of a table may take before chunks are compacted.
// Rows are mostly removed in the order of storing, and then their chunks are freed whole.
const maxGarbage = 1 << 20

func newKeyTable(seed uint64) keyTable {
	return keyTable{
		seed: seed, unscopedSeed: HashString(seed, ""),
		byHash: map[uint64]uint64{}, collided: map[keyID]uint64{},
	}
}

// Len returns the number of rows.
func (t *keyRows) Len() int { return t.length }

// All yields the rows in the order of storing.
func (t *keyRows) All() iter.Seq[storedRow] {
	return func(yield func(storedRow) bool) {
		for _, c := range btree.All(&t.chunks) {
			for live := c.live; live != 0; live &= live - 1 {
				if !yield(c.row(bits.TrailingZeros64(live))) {
					return
				}
			}
		}
	}
}

// freeze returns the rows as they are now, in constant time.
func (t *keyTable) freeze() keyRows {
	now := t.keyRows
	t.chunks = btree.Fork(&now.chunks)
	t.epoch++
	return now
}

// find returns the row of id unless there is none, or it has expired.
func (t *keyTable) find(id keyID, logTime, retentionMs uint64) (storedRow, bool) {
	if t.length == 0 {
		return storedRow{}, false
	}
	l := t.seek(id)
	return l.row, l.found && !expired(l.row.storedAt, logTime, retentionMs)
}

func (t *keyTable) seek(id keyID) *lookup {
	l := &t.sought
	if l.id == id && id.key != "" {
		return l
	}
	*l = lookup{id: id, hash: t.hashID(id)}
	if order, found := t.byHash[l.hash]; found {
		l.row, l.taken = t.at(order), true
		l.found = l.row.has(id)
	}
	if len(t.collided) == 0 {
		return l
	}
	if order, found := t.collided[id]; found {
		l.row, l.found = t.at(order), true
	}
	return l
}

func (t *keyTable) hashID(id keyID) uint64 {
	if id.scope == "" {
		return HashString(t.unscopedSeed, id.key)
	}
	return HashString(HashString(t.seed, id.scope), id.key)
}

func (t *keyTable) at(order uint64) storedRow {
	c, _ := btree.Get(&t.chunks, order/chunkRows)
	return c.row(int(order % chunkRows))
}

// store adds a row, in place of one of the same ID if there is one; see keptTable.store. It copies
// the ID and a small reply.
func (t *keyTable) store(id keyID, fields rowFields, reply body) {
	l := t.seek(id)
	hash, taken := l.hash, l.taken
	if l.found {
		if fields.number <= l.row.number { // not the next write of a slot, so the row has expired
			t.dropped.add(l.row)
		}
		t.remove(l.row)
		_, taken = t.byHash[hash]
	}
	row := t.openChunk().add(int(t.next%chunkRows), id, hash, fields, reply)
	if taken {
		t.collided[row.id()] = t.next
	} else {
		t.byHash[hash] = t.next
	}
	t.next++
	t.count(row, 1)
}

// openChunk returns the chunk for the next row.
func (t *keyTable) openChunk() *rowChunk {
	dataBytes := 0
	switch last := t.last; {
	case last == nil:
	case t.next%chunkRows > 0:
		if last.live == 0 {
			btree.Set(&t.chunks, last.number, last)
			t.garbage += last.garbage
		}
		return t.owned(last)
	default:
		dataBytes = len(last.data) + len(last.data)/16 // the next rows are likely to be similar
		if last.live != 0 {
			t.owned(last).trim()
		}
	}
	t.last = newRowChunk(t.next/chunkRows, t.epoch, chunkRows, dataBytes)
	btree.Set(&t.chunks, t.last.number, t.last)
	return t.last
}

// owned returns c, or a copy that replaces it if a snapshot shares it.
func (t *keyTable) owned(c *rowChunk) *rowChunk {
	if c.epoch == t.epoch {
		return c
	}
	own := *c
	own.epoch = t.epoch
	btree.Set(&t.chunks, own.number, &own)
	if t.last == c {
		t.last = &own
	}
	return &own
}

// count adds a row to the sums of the table or, if times is -1, subtracts it. Every change
// calls it.
func (t *keyTable) count(row storedRow, times int) {
	t.sought = lookup{}
	t.length += times
	t.retries.count(row.key(), times)
	t.bytes += uint64(times) * row.bytes()
	t.hash += uint64(times) * row.hash(row.idHash, "", row.reply())
	if row.state != api.FateApplied {
		t.others += times
	}
}

// evict removes rows that have expired, oldest first.
func (t *keyTable) evict(logTime, retentionMs uint64) {
	for n := 0; n < evictionsPerEntry && t.evictOne(logTime, retentionMs); n++ {
	}
}

// evictOne removes the oldest row if it has expired.
func (t *keyTable) evictOne(logTime, retentionMs uint64) bool {
	_, c, found := btree.Min(&t.chunks)
	if !found {
		return false
	}
	row := c.row(bits.TrailingZeros64(c.live))
	if !expired(row.storedAt, logTime, retentionMs) {
		return false
	}
	t.dropped.add(row)
	t.remove(row)
	return true
}

// isInByHash reports whether byHash, and not collided, has a row.
func (t *keyTable) isInByHash(row storedRow) bool {
	if len(t.collided) == 0 {
		return true
	}
	order, found := t.byHash[row.idHash]
	return found && order == row.order()
}

// remove removes a row that was looked up since the last change.
func (t *keyTable) remove(row storedRow) {
	t.count(row, -1)
	if t.isInByHash(row) {
		delete(t.byHash, row.idHash)
	} else {
		delete(t.collided, row.id())
	}
	c := t.owned(row.chunk)
	t.garbage -= c.garbage
	if c.remove(row); row.large > 0 || t.garbage > maxGarbage && c.garbage > c.size()/2 {
		c.compact()
	}
	if c.live == 0 {
		btree.Delete(&t.chunks, c.number)
	} else {
		t.garbage += c.garbage
	}
}
