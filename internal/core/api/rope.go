package api

import (
	"encoding/binary"
	"iter"
	"math"
	"unique"
)

// Rope is a long, immutable string of bytes that is stored in pieces. Equal pieces are in memory
// once, within a rope and across ropes. A reply that repeats one value 128 times, or 200 replies
// that all read the same values, therefore take little more memory than the values themselves.
//
// Only the content of a rope is replicated. How it is cut is local, and may differ between nodes.
type Rope struct {
	pieces []piece
	length int
}

type piece = unique.Handle[string]

// Len returns the length in bytes.
func (r *Rope) Len() int { return r.length }

// First returns the first byte of a rope that is not empty.
func (r *Rope) First() byte { return r.pieces[0].Value()[0] }

// All yields the content, piece by piece.
func (r *Rope) All() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, p := range r.pieces {
			if !yield(p.Value()) {
				return
			}
		}
	}
}

// Bytes returns a copy of the content.
func (r *Rope) Bytes() []byte {
	flat := make([]byte, 0, r.length)
	for p := range r.All() {
		flat = append(flat, p...)
	}
	return flat
}

// Bounds of a piece, in bytes. Only the last piece of a rope may be shorter.
const (
	minPieceBytes = 4 << 10
	maxPieceBytes = 16 << 10
)

// RopeBuilder builds a Rope from a stream, of which it buffers one piece at most. The zero value is
// ready to use.
type RopeBuilder struct {
	rope    Rope
	pending []byte          // bytes not yet in a piece; under maxPieceBytes between calls
	next    map[piece]piece // the piece that last followed each piece
}

// Append adds data to the rope. It does not retain data.
func (b *RopeBuilder) Append(data []byte) {
	b.rope.length += len(data)
	for len(data) > 0 {
		n := min(len(data), maxPieceBytes-len(b.pending))
		b.pending, data = append(b.pending, data[:n]...), data[n:]
		if len(b.pending) == maxPieceBytes {
			b.pending = b.pending[:copy(b.pending, b.pending[b.cut():])]
		}
	}
}

// Rope returns the finished rope. The builder must not be used afterwards.
func (b *RopeBuilder) Rope() *Rope {
	return &Rope{append(b.rope.pieces, unique.Make(string(b.pending))), b.rope.length}
}

// cut adds the start of b.pending to the rope as a piece, and returns the piece's length. If the
// previous piece has occurred before, cut first tries the piece that followed it then, so that
// repeated content costs only a comparison.
func (b *RopeBuilder) cut() int {
	var last piece
	if n := len(b.rope.pieces); n > 0 {
		last = b.rope.pieces[n-1]
	}
	p, known := b.next[last]
	if !known || string(b.pending[:len(p.Value())]) != p.Value() {
		p = unique.Make(string(b.pending[:boundary(b.pending)]))
		if b.next == nil {
			b.next = map[piece]piece{}
		}
		b.next[last] = p
	}
	b.rope.pieces = append(b.rope.pieces, p)
	return len(p.Value())
}

// boundary returns where the first piece of data ends: after the eight bytes with the lowest hash.
// This is content-defined chunking. Equal content is soon cut at equal places, whatever its offset.
func boundary(data []byte) (at int) {
	const odd = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	lowest := uint64(math.MaxUint64)
	for end := minPieceBytes; end <= len(data); end++ {
		if hash := binary.LittleEndian.Uint64(data[end-8:end]) * odd; hash <= lowest {
			lowest, at = hash, end
		}
	}
	return at
}
