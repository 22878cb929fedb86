package importclient

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// The store's numbers for its types.
const (
	typeStack     = 1
	typeKey       = 2
	typeDecision  = 3
	typeHash      = 8
	typeSet       = 9
	typeSortedSet = 10
	typeStream    = 11
)

const markTransient, markPaused, markGroup, markBacklog = 1, 2, 3, 4

// A line is cut into parts of at most this size. A larger element gets a part of its own. The
// cluster counts progress in parts, so with other bounds an interrupted import would not resume.
const maxPartElements, maxPartBytes = 256, 64 << 10

// importPart is the unit in which an input is imported: a whole object, such as a key or a stack,
// or some of a large object's elements.
type importPart struct {
	line     uint64
	database byte
	name     []byte
	count    uint64 // the number of elements

	export    uint64 // the line on which the enclosing export begins, or 0
	continues bool   // the previous part belongs to the same object
	of        byte
	mark      byte // one of the mark constants for a stack or a stream, or 0
	ttlMs     uint64
	// head holds a stack's limit, or a stream's last ID. The ID may be followed by the stream's
	// counts, and then by one consumer group or by the backlogs that addBacklogs appends.
	head     []byte
	elements []byte // a member and a value for each element

	// expiresAt and dueAt hold absolute times in Unix ms, or 0. They are stored apart from the part's
	// content, so that they affect neither the input's digest nor where a line is split into parts.
	expiresAt uint64
	dueAt     []byte // a time for each delayed item and kept name

	backlogBits uint64 // the number of backlog bits in head, if mark is markBacklog
}

func (p *importPart) object() Object { return Object{string(p.name), int(p.database)} }

// hasEntries reports whether the elements are entries of a stream.
func (p *importPart) hasEntries() bool {
	return p.of == typeStream && p.mark != markGroup && p.count > 0
}

// append appends the part to dst in the format of a batch (internal/store/importer/doc.go).
func (p *importPart) append(dst []byte) []byte {
	dst = codec.AppendBytes(append(dst, p.database), p.name)
	return p.appendContent(codec.AppendBool(dst, p.continues))
}

// size returns about how many bytes append adds.
func (p *importPart) size() int {
	return len(p.name) + max(0, len(p.head)-streamIDBytes) + len(p.elements)
}

// strip removes the elements that the cluster does not need for a check.
func (p *importPart) strip() {
	if p.of != typeDecision {
		p.count, p.elements = 0, nil
	}
}

func (p *importPart) appendContent(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, p.of, p.mark), p.ttlMs)
	dst = binary.AppendUvarint(codec.AppendBytes(dst, p.head), p.count)
	return codec.AppendBytes(dst, p.elements)
}

// appendRecord encodes the part as a record of the spool, and appends it to key and value.
func (p *importPart) appendRecord(key, value []byte) ([]byte, []byte) {
	value = binary.AppendUvarint(binary.AppendUvarint(value, p.line), p.export)
	value = codec.AppendBytes(binary.AppendUvarint(value, p.expiresAt), p.dueAt)
	return append(append(key, p.database), p.name...), p.appendContent(value)
}

// partOf reverses appendRecord.
func partOf(key, value []byte) importPart {
	d := codec.NewDecoder(value)
	return importPart{
		database: key[0], name: key[1:], line: d.Uvarint(), export: d.Uvarint(), expiresAt: d.Uvarint(),
		dueAt: d.Bytes(), of: byte(d.Uvarint()), mark: byte(d.Uvarint()), ttlMs: d.Uvarint(),
		head: d.Bytes(), count: d.Uvarint(), elements: d.Bytes(),
	}
}
