package codec

import (
	"encoding/binary"
	"slices"
)

// Record is a record that is written down or read back, field by field. Who names the fields to it
// once, in their order, has its encoder and its decoder, and the two cannot differ.
type Record struct {
	reads bool
	from  Decoder
	to    []byte

	scratch *Scratch // the memory for what is read; nil: it is allocated
}

// Encode appends to dst the fields that a function names.
func Encode(dst []byte, fields interface{ Record(*Record) }) []byte {
	r := Record{to: dst}
	fields.Record(&r)
	return r.to
}

// Decode reads what Encode wrote. b is that and no more, and byte slices alias it.
func Decode(b []byte, fields interface{ Record(*Record) }) error {
	r := Record{reads: true, from: NewDecoder(b)}
	fields.Record(&r)
	return r.from.End()
}

// Encode and Decode move the Record and the fields to the heap. A hot path avoids that by passing
// the result of RecordTo or RecordFrom to its Record method itself.

// RecordTo returns a Record that appends to dst. Encoded returns the result.
func RecordTo(dst []byte) Record { return Record{to: dst} }

// Encoded returns the bytes of a Record from RecordTo.
func (r *Record) Encoded() []byte { return r.to }

// RecordFrom returns a Record that reads b. Call End after the last field.
func RecordFrom(b []byte) Record { return Record{reads: true, from: NewDecoder(b)} }

// End returns an error unless a Record from RecordFrom has read valid fields, and all its bytes.
func (r *Record) End() error { return r.from.End() }

// Byte is one byte.
func (r *Record) Byte(b *byte) {
	if r.reads {
		*b = r.from.Byte()
	} else {
		r.to = append(r.to, *b)
	}
}

// Bool is a byte that is 0 or 1.
func (r *Record) Bool(b *bool) {
	if r.reads {
		*b = r.from.Bool()
	} else {
		r.to = AppendBool(r.to, *b)
	}
}

// Uvarint is a varint in its shortest form.
func (r *Record) Uvarint(n *uint64) {
	if r.reads {
		*n = r.from.Uvarint()
	} else {
		r.to = binary.AppendUvarint(r.to, *n)
	}
}

// Varint is a number that may be below 0, as a varint in zigzag encoding.
func (r *Record) Varint(n *int64) {
	if r.reads {
		u := r.from.Uvarint()
		*n = int64(u>>1) ^ -int64(u&1)
	} else {
		r.to = binary.AppendVarint(r.to, *n)
	}
}

// Bytes is a varint length and that many bytes. Read back, an empty one is not nil.
func (r *Record) Bytes(b *[]byte) {
	if !r.reads {
		r.to = AppendBytes(r.to, *b)
	} else if *b = r.from.Bytes(); *b == nil {
		*b = []byte{}
	}
}

// String is a varint length and that many bytes.
func (r *Record) String(s *string) {
	switch {
	case r.scratch != nil:
		*s = r.scratch.strings.Of(r.from.Bytes())
	case r.reads:
		*s = r.from.String()
	default:
		r.to = AppendString(r.to, *s)
	}
}

// Values is a varint count and as many byte slices.
func (r *Record) Values(values *[][]byte) {
	switch {
	case r.scratch != nil:
		*values = r.scratch.readValues(&r.from)
	case r.reads:
		*values = r.from.Values()
	default:
		r.to = AppendValues(r.to, *values)
	}
}

// Strings is a varint count and as many strings. Read back, an empty list is nil.
func (r *Record) Strings(list *[]string) {
	if r.reads {
		*list = append([]string(nil), make([]string, r.from.Count(1))...)
	} else {
		r.to = binary.AppendUvarint(r.to, uint64(len(*list)))
	}
	for i := range *list {
		r.String(&(*list)[i])
	}
}

// Tail is varints that a later release has added at the very end of an encoding. They are left out
// if all are 0, so a record that does not use them keeps its earlier encoding.
func (r *Record) Tail(numbers ...*uint64) {
	isSet := func(n *uint64) bool { return *n != 0 }
	if r.reads && r.from.Len() < max(1, len(numbers)) ||
		!r.reads && !slices.ContainsFunc(numbers, isSet) {
		return
	}
	for _, n := range numbers {
		r.Uvarint(n)
	}
	if !slices.ContainsFunc(numbers, isSet) {
		r.from.Fail(ErrTrailing) // equal records have equal encodings
	}
}

// Optional is fields that a later release has added: a zero byte and the fields, or nothing unless
// isSet. Only a Tail of one number may follow, which never begins with a zero byte.
func (r *Record) Optional(isSet func() bool, fields func()) {
	if next := r.from; r.reads && (next.Len() < 2 || next.Byte() != 0) || !r.reads && !isSet() {
		return
	}
	r.Byte(new(byte))
	if fields(); !isSet() {
		r.from.Fail(ErrTrailing) // equal records have equal encodings
	}
}

// ExtensionMark begins an Extension. It is a zero that is not in its shortest form, so no valid
// varint begins with it.
const ExtensionMark = "\x80\x00"

// Extension is fields that a later release has added: ExtensionMark and the fields, or nothing
// unless isSet. Unlike Optional, it can precede any varint, as well as end an encoding.
func (r *Record) Extension(isSet func() bool, fields func()) {
	if !r.reads {
		if isSet() {
			r.to = append(r.to, ExtensionMark...)
			fields()
		}
		return
	}
	next := r.from
	if next.Len() < 2 || next.Byte() != ExtensionMark[0] || next.Byte() != ExtensionMark[1] {
		return
	}
	r.from = next
	fields()
	if !isSet() {
		r.from.Fail(ErrMalformed) // equal records have equal encodings
	}
}

// Flag is an Extension without fields: ExtensionMark if it is true, and otherwise nothing.
func (r *Record) Flag(b *bool) {
	r.Extension(func() bool { return *b }, func() {
		if r.reads {
			*b = true
		}
	})
}

// maxListAhead is how many records List allocates before it has read them. The count may be wrong.
const maxListAhead = 128

// List is a varint count and as many records. Read back, an empty one is nil.
func List[T any, P interface {
	*T
	Record(*Record)
}](r *Record, list *[]T) {
	if !r.reads {
		r.to = binary.AppendUvarint(r.to, uint64(len(*list)))
		for i := range *list {
			P(&(*list)[i]).Record(r)
		}
		return
	}
	count := r.from.Count(1)
	*list = slices.Grow([]T(nil), min(count, maxListAhead))
	for i := 0; i < count && r.from.Err() == nil; i++ {
		var zero T
		*list = append(*list, zero)
		P(&(*list)[i]).Record(r)
	}
}
