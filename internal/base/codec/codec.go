// Package codec has the few ways in which records are written down: for the log, for disks and for
// other nodes. A record is its fields, one after the other. Every reader refuses what no writer
// writes, and takes no more memory than a small multiple of what it was given.
//
// # Notation
//
// The comments that describe a stored format use these types. A number in parentheses after a field
// is its size in bytes. Unless noted otherwise, integers are little-endian and of fixed width (u8,
// u32, u64), and checksums are CRC-32C.
//
//	v      an unsigned varint in its shortest form
//	bytes  a v length, and that many bytes
//	bool   one byte, 0 or 1
//	list   a v count, and the items
package codec

import (
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"
)

// Why bytes could not be decoded.
var (
	ErrTruncated = errors.New("the encoded data is truncated")
	ErrTrailing  = errors.New("unexpected bytes after the encoded data")
	ErrMalformed = errors.New("the encoding is malformed")
)

// Decoder takes an encoding apart from its start. The first failure sticks: what is read after it
// is zero, so that a decoder checks Err once. Nothing is copied but strings: slices alias the
// input. It is the counterpart of encoding/binary's Append functions, and refuses every encoding
// of a number but theirs: equal values have equal encodings.
type Decoder struct {
	rest []byte
	err  error
}

// NewDecoder returns a Decoder of b.
func NewDecoder(b []byte) Decoder { return Decoder{rest: b} }

// Err returns the first failure.
func (d *Decoder) Err() error { return d.err }

// Len returns how many bytes are left: the bound of what a count may honestly claim.
func (d *Decoder) Len() int { return len(d.rest) }

// End returns the first failure, or ErrTrailing when bytes are left.
func (d *Decoder) End() error {
	if d.err == nil && len(d.rest) > 0 {
		d.Fail(ErrTrailing)
	}
	return d.err
}

// Fail records a failure that the caller found.
func (d *Decoder) Fail(err error) {
	if d.err == nil {
		d.err = err
	}
	d.rest = nil
}

// Byte reads one byte.
func (d *Decoder) Byte() byte {
	if len(d.rest) == 0 {
		d.Fail(ErrTruncated)
		return 0
	}
	b := d.rest[0]
	d.rest = d.rest[1:]
	return b
}

// Bool reads a byte that is 0 or 1.
func (d *Decoder) Bool() bool {
	b := d.Byte()
	if b > 1 {
		d.Fail(ErrMalformed)
	}
	return b == 1
}

// Uint64 reads eight bytes, little endian.
func (d *Decoder) Uint64() uint64 {
	if len(d.rest) < 8 {
		d.Fail(ErrTruncated)
		return 0
	}
	n := binary.LittleEndian.Uint64(d.rest)
	d.rest = d.rest[8:]
	return n
}

// Uint32 reads four bytes, little endian.
func (d *Decoder) Uint32() uint32 {
	if len(d.rest) < 4 {
		d.Fail(ErrTruncated)
		return 0
	}
	n := binary.LittleEndian.Uint32(d.rest)
	d.rest = d.rest[4:]
	return n
}

// Uint16 reads two bytes, little endian.
func (d *Decoder) Uint16() uint16 {
	if len(d.rest) < 2 {
		d.Fail(ErrTruncated)
		return 0
	}
	n := binary.LittleEndian.Uint16(d.rest)
	d.rest = d.rest[2:]
	return n
}

// Uvarint reads a varint in its shortest form.
func (d *Decoder) Uvarint() uint64 {
	if rest := d.rest; len(rest) > 0 && rest[0] < 0x80 {
		d.rest = rest[1:]
		return uint64(rest[0])
	}
	n, size := binary.Uvarint(d.rest)
	switch {
	case size == 0:
		d.Fail(ErrTruncated)
		return 0
	case size < 0 || (size > 1 && d.rest[size-1] == 0):
		d.Fail(ErrMalformed)
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// Count reads a varint that counts things of at least minBytes each, which all must fit into what
// is left: what is then allocated for them is bounded by the input.
func (d *Decoder) Count(minBytes int) int {
	n := d.Uvarint()
	if n > uint64(len(d.rest)/minBytes) {
		d.Fail(ErrTruncated)
		return 0
	}
	return int(n)
}

// Bytes reads a varint length and that many bytes. The result aliases the input, with no room to
// grow into it, and is nil when empty.
func (d *Decoder) Bytes() []byte {
	return d.Take(d.Uvarint())
}

// Take reads the next n bytes, as Bytes does.
func (d *Decoder) Take(n uint64) []byte {
	if n > uint64(len(d.rest)) {
		d.Fail(ErrTruncated)
		return nil
	}
	if n == 0 {
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

// String reads what Bytes would, as a string.
func (d *Decoder) String() string { return string(d.Bytes()) }

// Values reads a varint count and as many byte slices. An empty one is an empty slice: nil would
// not be a value.
func (d *Decoder) Values() [][]byte { return d.appendValues(nil) }

func (d *Decoder) appendValues(values [][]byte) [][]byte {
	start := len(values)
	count := d.Count(1)
	values = slices.Grow(values, count)[:start+count]
	for unread := values[start:]; ; unread = unread[1:] {
		unread = unread[d.readShortValues(unread):]
		if len(unread) == 0 {
			return values
		}
		unread[0] = d.Bytes()
		if unread[0] == nil {
			unread[0] = []byte{}
		}
	}
}

// readShortValues fills values until it meets one that is truncated, or whose length takes more
// than a byte. It returns how many it has read.
func (d *Decoder) readShortValues(values [][]byte) (count int) {
	rest, at := d.rest, 0
	for ; count < len(values) && at < len(rest) && rest[at] < 0x80; count++ {
		end := at + 1 + int(rest[at])
		if end > len(rest) {
			break
		}
		values[count] = rest[at+1 : end : end]
		at = end
	}
	d.rest = rest[at:]
	return count
}

// UvarintAt reads the varint at an offset, and returns its end. It checks nothing, so it is only
// for bytes that are known to be valid. Unlike binary.Uvarint, it is cheap enough for inner loops.
func UvarintAt(b []byte, at int) (n uint64, end int) {
	n = uint64(b[at])
	if n < 0x80 {
		return n, at + 1
	}
	n &= 0x7f
	for shift := uint(7); ; shift += 7 {
		at++
		n |= uint64(b[at]&0x7f) << (shift % 64)
		if b[at] < 0x80 {
			return n, at + 1
		}
	}
}

// AppendValues appends values as Decoder.Values reads them.
func AppendValues(dst []byte, values [][]byte) []byte {
	const large = 64 << 10
	size := 0
	for _, value := range values {
		size += len(value) + 1 + bits.Len(uint(len(value)))/7
	}
	if size > large { // growing step by step would allocate five times as much
		dst = slices.Grow(dst, size+large/64)
	}
	dst = binary.AppendUvarint(dst, uint64(len(values)))
	for _, value := range values {
		dst = AppendBytes(dst, value)
	}
	return dst
}

// AppendBytes appends b as Decoder.Bytes reads it.
func AppendBytes(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// AppendString appends s as Decoder.String reads it.
func AppendString(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// AppendBool appends b as Decoder.Bool reads it.
func AppendBool(dst []byte, b bool) []byte {
	if b {
		return append(dst, 1)
	}
	return append(dst, 0)
}
