package statemachine

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
)

// rowBytes is what a stored reply or a fence counts, besides its name and its reply: for the row,
// its places in indexes, and the allocator's rounding. It is equal on all replicas, because a full
// table refuses requests.
const rowBytes = 256

// keyRowBytes is the same for a key's reply or fence, which takes less room, from cluster version 2
// on. Before, it counts like the others.
const keyRowBytes = 144

// evictionsPerEntry bounds the work that expiry adds to one entry: after an idle time a whole
// table may be due at once. Rows that are due and not yet evicted count as gone.
const evictionsPerEntry = 1024

// rowFields are the fields of fixed size that every stored reply or fence has.
type rowFields struct {
	print    fingerprint // of the command, where another one may come under the same id
	storedAt uint64      // log time, ms
	index    uint64
	op       uint64
	number   uint64        // of the request in its slot
	state    api.FateState // FateApplied, FateRefused or FateFenced; in a slot, FateForgotten
}

// hash returns the hash of a row. code is that of a refusal.
func (r *rowFields) hash(idHash uint64, code api.Code, reply body) uint64 {
	h := HashBytes(idHash, r.print[:])
	h = Mix(Mix(Mix(h, r.storedAt), r.index), r.op)
	h = reply.hash(h)
	if r.number != 0 {
		h = Mix(h, r.number)
	}
	if r.state != api.FateApplied {
		h = HashString(Mix(h, uint64(r.state)), string(code))
	}
	return h
}

// fate returns the status of a row's request.
func (r *rowFields) fate(code api.Code, reply body) api.Fate {
	f := api.Fate{State: r.state}
	switch r.state {
	case api.FateApplied:
		f.Result = api.Result{
			Outcome:  api.Applied,
			Reply:    reply.flat,
			Rope:     reply.rope,
			Index:    r.index,
			Op:       r.op,
			Replayed: true,
		}
	case api.FateRefused:
		f.Result = api.Result{Outcome: api.NotApplied, Code: code, Index: r.index}
	}
	return f
}

// expired reports whether a row has outlived the retention, which is never shortened by overflow.
func expired(storedAt, logTime, retentionMs uint64) bool {
	return logTime >= storedAt && logTime-storedAt >= retentionMs
}

// keptRow is the result of a request whose caller was told that the outcome is unknown, or that was
// fenced too late. It is there for later questions, but nobody is promised an answer: it is dropped
// when other rows need the memory. It never changes once it is stored: snapshots share it.
type keptRow struct {
	rowFields
	id    nodeRequest
	code  api.Code // of a refusal
	reply body
	order uint64 // of storing
}

func (r *keptRow) bytes() uint64  { return uint64(r.reply.len()) + rowBytes }
func (r *keptRow) hash() uint64   { return r.rowFields.hash(r.id.hash(), r.code, r.reply) }
func (r *keptRow) fate() api.Fate { return r.rowFields.fate(r.code, r.reply) }

// A kept row has the shortPrint of its request in the first half of rowFields.print.

func (r *keptRow) shortPrint() shortPrint {
	return shortPrint(binary.LittleEndian.Uint64(r.print[:]))
}

func (r *keptRow) setShortPrint(print shortPrint) {
	binary.LittleEndian.PutUint64(r.print[:], uint64(print))
}

// keptTable holds kept results for the retention.
type keptTable struct {
	// byAge holds the rows in the order of storing. Log time never falls, so whatever has expired
	// comes first.
	byAge btree.Map[uint64, *keptRow]
	next  uint64 // order of the next row
	// byID finds the row of an id. It is never ranged over.
	byID  map[nodeRequest]*keptRow
	bytes uint64 // what the rows count
	hash  uint64 // sum over the rows
}

func newKeptTable() keptTable { return keptTable{byID: map[nodeRequest]*keptRow{}} }

// find returns the row of id unless there is none, or it has expired.
func (t *keptTable) find(id nodeRequest, logTime, retentionMs uint64) *keptRow {
	row := t.byID[id]
	if row == nil || expired(row.storedAt, logTime, retentionMs) {
		return nil
	}
	return row
}

// store adds a row, in place of an expired one of the same id. If that stayed, it would be found
// again once the newer row is gone and the retention is raised, but only by replicas that restored
// a snapshot.
func (t *keptTable) store(row *keptRow) {
	if old := t.byID[row.id]; old != nil {
		t.remove(old)
	}
	row.order = t.next
	t.next++
	btree.Set(&t.byAge, row.order, row)
	t.byID[row.id] = row
	t.bytes += row.bytes()
	t.hash += row.hash()
}

// evict removes rows that have expired, oldest first.
func (t *keptTable) evict(logTime, retentionMs uint64) {
	for n := 0; n < evictionsPerEntry && t.evictOne(logTime, retentionMs); n++ {
	}
}

// evictOne removes the oldest row if it has expired.
func (t *keptTable) evictOne(logTime, retentionMs uint64) bool {
	_, row, found := btree.Min(&t.byAge)
	if !found || !expired(row.storedAt, logTime, retentionMs) {
		return false
	}
	t.remove(row)
	return true
}

func (t *keptTable) remove(row *keptRow) {
	btree.Delete(&t.byAge, row.order)
	delete(t.byID, row.id)
	t.bytes -= row.bytes()
	t.hash -= row.hash()
}
