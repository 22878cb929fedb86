package keyspace

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// rowBytes is what a row counts in Bytes besides its name and content: about what it takes.
const rowBytes = 16

// maxRowKept is how much memory a row may leave behind for the next one.
const maxRowKept = 64 << 10

// table has small rows under names: the keys, the decisions, or what stacks have besides items.
type table struct {
	undoRows
	seed   uint64 // sets its hashes apart from others
	frozen bool   // see collection.freeze
}

// Get returns the row of a name, which is valid until the next change. An operation that reads a
// row and then sets or removes it searches only once.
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

// countRow takes a row into the sums of its collection, or with -1 out of them. payload is the part
// of its bytes that is not overhead.
func (e *Editor) countRow(b *base, t *table, name string, row []byte, payload, times int) {
	e.Cost += len(name) + len(row) + TouchCost
	bytes := len(name) + len(row) + rowBytes
	b.bytes += uint64(times * bytes)
	b.overhead += uint64(times * (bytes - payload))
	b.hash += uint64(times) * statemachine.HashBytes(statemachine.HashString(t.seed, name), row)
}

// keepRow keeps the memory of a row that has been stored, unless it is large.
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

// readRow reads a row of a snapshot that begins with so many varints, or fails r.
func readRow(r *codec.Reader, varints int) (row []byte, ok bool) {
	row = r.Bytes()
	head := codec.NewDecoder(row)
	for range varints {
		head.Uvarint()
	}
	if head.Err() != nil {
		r.Fail(errContradiction)
	}
	return row, head.Err() == nil
}
