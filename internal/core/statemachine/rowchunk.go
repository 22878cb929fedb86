package statemachine

import (
	"math/bits"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
)

// chunkRows is how many consecutive rows of a keyTable share a chunk: one for each bit of a mask.
const chunkRows = 64

// rowChunk holds consecutive rows of a keyTable. Its slices are only appended to, so a copy of the
// struct can be changed while a snapshot reads the original.
type rowChunk struct {
	number uint64 // its key in keyRows.chunks
	// epoch is the keyTable.epoch in which the chunk was created or copied. In a later epoch a
	// snapshot shares the chunk, so the table must copy it before a change.
	epoch uint64

	// In these masks, bit i stands for the table's row with the order (sequence number)
	// number*chunkRows + i.
	packed uint64 // a mask of the rows that are stored in this chunk, including removed rows
	live   uint64 // a mask of the stored rows that have not been removed

	rows    []packedRow
	data    []byte // the scope, the key and a small reply of each row
	large   []body // the replies too large for data; results share their memory
	garbage int    // the bytes of rows and data that belong to removed rows
}

// packedRow is a row without pointers.
type packedRow struct {
	rowFields
	idHash                           uint64
	start                            int // the row's offset in rowChunk.data
	scopeBytes, keyBytes, replyBytes uint32
	large                            uint8 // 1 + the index in rowChunk.large; 0: the reply is in data
	place                            uint8 // the row's bit in rowChunk.packed and rowChunk.live
}

// packedRowBytes is the size of a packedRow.
const packedRowBytes = 88

// storedRow refers to a row of a keyTable. It is valid until the table changes.
type storedRow struct {
	*packedRow
	chunk *rowChunk
}

func newRowChunk(number, epoch uint64, rows, dataBytes int) *rowChunk {
	return &rowChunk{
		number: number, epoch: epoch, rows: make([]packedRow, 0, rows), data: make([]byte, 0, dataBytes),
	}
}

func (c *rowChunk) size() int { return len(c.rows)*packedRowBytes + len(c.data) }

func (c *rowChunk) row(place int) storedRow {
	return storedRow{&c.rows[bits.OnesCount64(c.packed&(1<<place-1))], c}
}

// add appends a row. place is the row's bit in c.packed and c.live, and must be above the places of
// all other rows.
func (c *rowChunk) add(place int, id keyID, idHash uint64, fields rowFields, reply body) storedRow {
	p := packedRow{
		rowFields: fields, idHash: idHash, start: len(c.data), place: uint8(place),
		scopeBytes: uint32(len(id.scope)), keyBytes: uint32(len(id.key)),
	}
	c.data = append(append(c.data, id.scope...), id.key...)
	if reply.len() > smallReply {
		c.large = append(c.large, reply)
		p.large = uint8(len(c.large))
	} else {
		c.data, p.replyBytes = append(c.data, reply.flat...), uint32(reply.len())
	}
	c.rows = append(c.rows, p)
	c.packed, c.live = c.packed|1<<place, c.live|1<<place
	return storedRow{&c.rows[len(c.rows)-1], c}
}

// remove marks a row as removed. Its memory is freed by compact, or with the chunk.
func (c *rowChunk) remove(row storedRow) {
	c.live &^= 1 << row.place
	c.garbage += packedRowBytes + len(row.data())
}

// compact moves the live rows to new memory.
func (c *rowChunk) compact() {
	rows := bits.OnesCount64(c.live)
	fresh := newRowChunk(c.number, c.epoch, rows, c.size()-c.garbage-rows*packedRowBytes)
	for live := c.live; live != 0; live &= live - 1 {
		row := c.row(bits.TrailingZeros64(live))
		p := *row.packedRow
		p.start, fresh.data = len(fresh.data), append(fresh.data, row.data()...)
		if p.large > 0 {
			fresh.large = append(fresh.large, row.reply())
			p.large = uint8(len(fresh.large))
		}
		fresh.rows = append(fresh.rows, p)
	}
	fresh.packed, fresh.live = c.live, c.live
	*c = *fresh
}

// trim frees the unused end of data, if it is large. Call it when no more rows are added.
func (c *rowChunk) trim() {
	if cap(c.data)-len(c.data) > len(c.data)/4 {
		c.data = slices.Clone(c.data)
	}
}

func (r storedRow) order() uint64 { return r.chunk.number*chunkRows + uint64(r.place) }

func (r storedRow) data() []byte {
	end := r.start + int(r.scopeBytes) + int(r.keyBytes) + int(r.replyBytes)
	return r.chunk.data[r.start:end:end]
}

func (r storedRow) scope() []byte { return r.data()[:r.scopeBytes] }
func (r storedRow) key() []byte   { return r.data()[r.scopeBytes:][:r.keyBytes] }
func (r storedRow) id() keyID     { return keyID{string(r.scope()), string(r.key())} }

func (r storedRow) has(id keyID) bool {
	return string(r.key()) == id.key && string(r.scope()) == id.scope
}

// reply returns the row's reply. A small reply shares its memory with the chunk.
func (r storedRow) reply() body {
	if r.large > 0 {
		return r.chunk.large[r.large-1]
	}
	return body{flat: r.data()[r.scopeBytes:][r.keyBytes:]}
}

// bytes returns the size with which the row counts against Settings.MaxRequestsBytes. For the rows
// of idempotency keys, the State later replaces the fixed part, rowBytes, by
// Rules.KeyOverheadBytes.
func (r storedRow) bytes() uint64 {
	return uint64(r.scopeBytes) + uint64(r.keyBytes) + uint64(r.reply().len()) + rowBytes
}

// fate returns the status of the row's request.
func (r storedRow) fate() api.Fate { return r.rowFields.fate("", r.reply().outlasting()) }
