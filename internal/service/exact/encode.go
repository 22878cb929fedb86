package exact

import (
	"encoding/binary"
	"io"
	"time"
	"unsafe"
)

// flushBytes is how much is gathered before it is written.
const flushBytes = 64 << 10

// Encoder takes the encoding of one value, front to back.
type Encoder struct {
	buffer   []byte
	to       io.Writer // nil: everything stays in the buffer
	written  int64
	anyOrder bool // only the length counts, so Go maps need not be sorted
	err      error

	// readsBack makes the encoding fail at a value that its own UnmarshalBinary refuses. A snapshot
	// replaces the log, so a snapshot that cannot be read would lose the state.
	readsBack bool
	fault     fault

	named []*field
	next  int // the place in named of the field that probably comes next
	met   map[met]uint64

	depth
	open      map[visit]bool            // see acyclic
	copies    copies                    // see Frozen
	graph     *graph                    // see Frozen.Hash; nil: the bytes are to be read back
	extended  bool                      // see Frozen.Legacy
	zones     map[string]*time.Location // by name; nil: it cannot be loaded
	zoneRules bool                      // every zone with transitions is named: see savedZone
}

// met is a reference: the target of a pointer, or a Go map.
type met struct {
	at unsafe.Pointer
	*Type
	table bool // at is a Go map of that type, and not the address of a value
}

// write writes what is referred to.
func (m met) write(e *Encoder) {
	if m.table {
		m.rows(e, m.at)
	} else {
		m.encode(e, m.at)
	}
}

func (e *Encoder) flush() {
	if e.err == nil {
		n, err := e.to.Write(e.buffer)
		e.written, e.err = e.written+int64(n), err
	}
	e.buffer = e.buffer[:0]
}

// spill writes the buffer of a stream if it is full.
func (e *Encoder) spill() {
	if e.to != nil && len(e.buffer) >= flushBytes {
		e.flush()
	}
}

func (e *Encoder) uint(n uint64) {
	e.spill()
	e.buffer = binary.AppendUvarint(e.buffer, n)
}

func (e *Encoder) text(s string) {
	e.uint(uint64(len(s)))
	for ; e.to != nil && len(s) > flushBytes; s = s[flushBytes:] {
		e.buffer = append(e.buffer, s[:flushBytes]...)
		e.flush()
	}
	e.buffer = append(e.buffer, s...)
	e.spill()
}

// object writes a struct: the fields that are not zero, each with its number and its value, and 0.
// In a stream a field is named where it comes first. Elsewhere all names go before the value.
func (e *Encoder) object(t *Type, p unsafe.Pointer) {
	for _, f := range t.fields {
		at := unsafe.Add(p, f.offset)
		if f.omitted(at) {
			continue
		}
		e.name(f)
		isSound := e.fault.cause == nil
		f.encode(e, at)
		if isSound {
			e.fault.leave(f)
		}
	}
	e.uint(0)
}

// reject fails the encoding with an error about one value. The error of Type.write then names the
// value's field.
func (e *Encoder) reject(err error) {
	e.err = err
	e.fault.cause = err
}

func (e *Encoder) name(f *field) {
	for range e.named {
		if e.next++; e.next > len(e.named) {
			e.next = 1
		}
		if e.named[e.next-1] == f {
			e.uint(uint64(e.next))
			return
		}
	}
	e.named = append(e.named, f)
	e.next = len(e.named)
	e.uint(uint64(e.next))
	if e.to != nil {
		e.text(f.text)
	}
}

// reference writes what is referred to: 0 for nil; 1 and the value where it comes first; and then
// its number, from 2. So what two references share is shared after it was read back, too.
func (e *Encoder) reference(ref met) {
	if ref.at == nil {
		e.uint(0)
		return
	}
	ref = e.copies.of(ref)
	if e.graph != nil {
		e.uint(1)
		e.graph.link(ref)
		return
	}
	if n, again := e.met[ref]; again {
		e.uint(n)
		return
	}
	if e.met == nil {
		e.met = map[met]uint64{}
	}
	e.met[ref] = uint64(len(e.met)) + 2
	e.uint(1)
	ref.write(e)
}
