package codec

import "strings"

// stringChunk is how much memory the short strings of a Strings share.
const stringChunk = 1024

// Strings makes short strings in shared chunks, so that few of them need an allocation. Each keeps
// its chunk in memory: use strings.Clone on one that is stored for long. The zero value is ready.
type Strings struct{ chunk strings.Builder }

// Of returns string(b).
func (s *Strings) Of(b []byte) string {
	if len(b) == 0 || len(b) > stringChunk/4 {
		return string(b)
	}
	if s.chunk.Cap()-s.chunk.Len() < len(b) {
		s.chunk.Reset()
		s.chunk.Grow(stringChunk)
	}
	start := s.chunk.Len()
	s.chunk.Write(b)
	return s.chunk.String()[start:]
}

// maxScratchValues is the length of the longest list of values for which a Scratch keeps memory.
const maxScratchValues = 256

// Scratch decodes one record after another with almost no allocations. The zero value is ready.
type Scratch struct {
	record  Record
	strings Strings
	values  [][]byte
}

// Decode is like the function Decode. Strings in fields come from a Strings, and lists of values
// are valid until Release.
func (s *Scratch) Decode(b []byte, fields interface{ Record(*Record) }) error {
	s.record = Record{reads: true, from: NewDecoder(b), scratch: s}
	fields.Record(&s.record)
	err := s.record.from.End()
	s.record.from = Decoder{}
	return err
}

// Release drops all references to the bytes that were decoded.
func (s *Scratch) Release() {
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
