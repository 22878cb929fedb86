package codec

import "strings"

// stringChunk is the size in bytes of a chunk, the block of memory that short strings share.
const stringChunk = 1024

// Strings allocates short strings from shared chunks of memory, so that few of them need an
// allocation of their own. Each string keeps its whole chunk in memory, so call strings.Clone on a
// string that is stored for long. The zero value is ready to use.
type Strings struct{ chunk strings.Builder }

// Of returns string(b).
func (s *Strings) Of(b []byte) string {
	if len(b) <= 1 || !s.fits(len(b)) && !s.reserve(len(b)) { // Go does not allocate for one byte
		return string(b)
	}
	start := s.chunk.Len()
	s.chunk.Write(b)
	return s.chunk.String()[start:]
}

// Clone returns a copy of text.
func (s *Strings) Clone(text string) string {
	if !s.reserve(len(text)) {
		return strings.Clone(text)
	}
	s.chunk.WriteString(text)
	return s.chunk.String()[s.chunk.Len()-len(text):]
}

// Builder returns a builder with space for length more bytes. The caller writes that many bytes,
// and takes them from the end of the builder's String.
func (s *Strings) Builder(length int) *strings.Builder {
	if length == 0 || s.reserve(length) {
		return &s.chunk
	}
	own := new(strings.Builder)
	own.Grow(length)
	return own
}

func (s *Strings) fits(length int) bool {
	return length <= stringChunk/4 && length <= s.chunk.Cap()-s.chunk.Len()
}

// reserve makes space in the chunk for a string of length bytes. It returns false if the string is
// empty, or too long to share a chunk.
func (s *Strings) reserve(length int) bool {
	if length == 0 || length > stringChunk/4 {
		return false
	}
	if !s.fits(length) {
		s.chunk.Reset()
		s.chunk.Grow(stringChunk)
	}
	return true
}

// maxScratchValues is the length of the longest list of values for which a Scratch keeps memory.
const maxScratchValues = 256

// Scratch decodes one record after another with almost no allocations. The zero value is ready.
type Scratch struct {
	record  Record
	strings Strings
	values  [][]byte
}

// Decode is like the function Decode, but reuses memory. The decoded strings share chunks (see
// Strings), and the decoded lists of values are valid only until Release.
func (s *Scratch) Decode(b []byte, fields interface{ Record(*Record) }) error {
	s.record.reads, s.record.scratch, s.record.from.rest = true, s, b
	fields.Record(&s.record)
	err := s.record.from.End()
	s.record.from = Decoder{}
	return err
}

// Release drops all references to the bytes that were decoded.
func (s *Scratch) Release() {
	if len(s.values) == 0 {
		return
	}
	clear(s.values)
	if s.values = s.values[:0]; cap(s.values) > maxScratchValues {
		s.values = nil
	}
}

func (s *Scratch) readValues(d *Decoder) [][]byte {
	start := len(s.values)
	if s.values = d.appendValues(s.values); len(s.values) == start {
		return nil
	}
	return s.values[start:len(s.values):len(s.values)]
}
