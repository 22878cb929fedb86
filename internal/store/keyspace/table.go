package keyspace

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// rowBytes is the approximate memory of a row besides its name and content, as Bytes counts it.
const rowBytes = 16

// maxRowKept is the largest buffer that Editor.row keeps for reuse.
const maxRowKept = 64 << 10

// table maps names to small rows. Keys, decisions and Dicts have tables, and so have the leases and
// other records of stacks.
type table struct {
	undoRows
	seed   uint64 // makes its rows' hashes differ from those of other tables
	frozen bool   // see collection.freeze
}

// Get returns the row of a name, which is valid until the next change. The table remembers where it
// found the row, so a following Set or Delete of that name needs no second search.
func (t *table) Get(name string) (row []byte, found bool) {
	if t.frozen {
		return t.Packed.Get(name)
	}
	return t.Seek(name)
}

func (b *base) newTable(seed uint64) table {
	return table{undoRows: undoRows{undo: b.undo}, seed: seed}
}

func (t *table) freeze() {
	t.frozen = true
	t.DropIndex()
}

// countRow adds a row to the sums of its collection if times is 1, and subtracts it if times is -1.
// payload is the part of the row's size that is not overhead.
func (e *Editor) countRow(b *base, t *table, name string, row []byte, payload, times int) {
	e.Cost += len(name) + len(row) + TouchCost
	bytes := len(name) + len(row) + rowBytes
	b.bytes += uint64(times * bytes)
	b.overhead += uint64(times * (bytes - payload))
	b.hash += uint64(times) * statemachine.HashBytes(statemachine.HashString(t.seed, name), row)
}

// keepRow keeps a row's buffer in Editor.row, so that the next row can be encoded into it. It drops
// a large buffer. Call it after the row has been stored.
func (e *Editor) keepRow(row []byte) {
	if cap(row) <= maxRowKept {
		e.row = row
	}
}

func (t *table) write(w *codec.Writer, tag Type) {
	for name, row := range t.Drain() {
		w.Byte(byte(tag))
		w.Bytes(name)
		w.Bytes(row)
	}
}

// hasVarints reports whether a row from a snapshot begins with the given number of varints.
func hasVarints(row []byte, varints int) bool {
	head := codec.NewDecoder(row)
	for range varints {
		head.Uvarint()
	}
	return head.Err() == nil
}
