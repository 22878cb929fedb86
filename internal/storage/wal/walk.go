package wal

import (
	"fmt"
	"math"
	"slices"
)

// finding says where a log ends.
type finding struct {
	number  uint64 // of the last group; 0: none
	crc     uint32 // its header's checksum
	segment int    // where it stands: index of survey.chain
	torn    *Damage
}

// walk passes each group of the log to visit in order, and decides whether the log ends well. It
// returns a *DamageError if something durable is missing or wrong. The finding then says how far it
// came.
func (s *survey) walk(visit func(f *segmentFile, g group) error) (finding, error) {
	var end finding
	for i, c := range s.chain {
		f := &s.files[c]
		data, err := s.read(f)
		if err != nil {
			return end, err
		}
		if i == 0 && f.ok {
			end.number, end.crc = f.first.number-1, f.first.previous
		}
		// Groups after the one that the next segment continues were ignored then, and are now.
		last := uint64(math.MaxUint64)
		if i+1 < len(s.chain) {
			last = s.files[s.chain[i+1]].first.number - 1
		}
		for end.number < last {
			// A valid group that does not follow the one before is an old one, which the disk or a restored
			// file still has. The log ends here; judge looks at what such a group calls durable.
			g, ok := groupAt(data, f.end, f.gen, f.salt)
			if !ok || !g.follows(end.number, end.crc) {
				break
			}
			if err := visit(f, g); err != nil {
				return end, err
			}
			end.number, end.crc, end.segment = g.number, g.crc, i
			f.end = min(sectorEnd(g.end(), f.sector), f.size)
		}
		if i+1 < len(s.chain) {
			next := s.files[s.chain[i+1]].name
			if !f.ok {
				return end, &DamageError{File: f.name, Detail: "the segment's first group of records is " +
					"invalid; this is not a torn write, because the later segment " +
					next + " exists"}
			}
			if end.number < last {
				return end, lost(f.name, f.end, end.number, last, next)
			}
			continue
		}
		if err := s.judge(&end, data); err != nil {
			return end, err
		}
		if whole := int64(f.start.size); f.size < whole {
			// A crash cannot do that: the length was durable before the first group was written.
			return end, &DamageError{File: f.name, Offset: f.size, Detail: fmt.Sprintf(
				"the file is truncated: it was created with %d bytes", whole)}
		}
	}
	if len(s.chain) == 0 {
		return end, s.judge(&end, nil)
	}
	return end, nil
}

// judge decides between a torn tail and damage. If a header after the last valid group says that a
// later group was durable, that one is lost. data is the content of the newest segment.
func (s *survey) judge(end *finding, data []byte) error {
	newer := 0
	var tail *segmentFile
	if len(s.chain) > 0 {
		at := s.chain[len(s.chain)-1]
		newer, tail = at+1, &s.files[at]
		if durable := declared(data, tail.end, tail.sector, tail.gen, tail.salt); durable > end.number {
			return lost(tail.name, tail.end, end.number, durable, tail.name)
		}
		end.torn = tornAt(tail, data)
	}
	// Segments without a valid first group: their first write was interrupted.
	for i := newer; i < len(s.files); i++ {
		f := &s.files[i]
		data, err := s.read(f)
		if err != nil {
			return err
		}
		h, _, ok := readHeader(data, f.gen, f.salt)
		if durable := declared(data, 0, f.sector, f.gen, f.salt); durable > end.number {
			if ok && tail != nil && h.number > end.number+1 {
				return lost(tail.name, tail.end, end.number, durable, f.name)
			}
			return lost(f.name, 0, end.number, durable, f.name)
		}
		if ok {
			cut := headerBytes + min(int64(h.length), f.size-headerBytes)
			end.torn = &Damage{File: f.name, Offset: 0, Cut: cut}
		}
	}
	return s.holdsMark(end, tail)
}

// holdsMark checks that the log has the group that the mark calls durable, and in the segment that
// the mark names, because a failed write on a full disk may have left the same group in an unused
// file. tail is the newest segment that was read, nil if there is none.
func (s *survey) holdsMark(end *finding, tail *segmentFile) error {
	m := s.mark
	at := s.find(m.gen)
	counts := m.Group == 0 || slices.Contains(s.chain, at)
	if counts && end.number >= m.Group && (tail != nil || !m.Begun) {
		return nil
	}
	switch {
	case m.Group == 0:
		return &DamageError{File: m.file(),
			Detail: "the file is missing, although this node has already created its log"}
	case at < 0 || s.files[at].name != m.file():
		return &DamageError{File: m.file(), Detail: fmt.Sprintf(
			"the file is missing, but %s records that it was durable up to write group %d",
			MarkName, m.Group)}
	case !counts:
		return &DamageError{File: m.file(), Detail: fmt.Sprintf(
			"the file does not start with a complete write group, but %s records that it was durable up "+
				"to write group %d",
			MarkName, m.Group)}
	case tail != nil && tail.gen == m.gen:
		return lost(tail.name, tail.end, end.number, m.Group, MarkName)
	}
	return lost(m.file(), 0, end.number, m.Group, MarkName)
}

func lost(file string, off int64, number, durable uint64, witness string) error {
	return &DamageError{File: file, Offset: off, Detail: fmt.Sprintf(
		"write group %d is invalid, but %s records that the log was durable up to group %d",
		number+1, witness, durable)}
}

// tornAt returns the interrupted write at the end of the newest segment, or nil if there are only
// zeros.
func tornAt(f *segmentFile, data []byte) *Damage {
	rest := data[f.end:]
	b := rest[:min(len(rest), headerBytes)]
	if reserved(b) == nil {
		return nil
	}
	cut := int64(len(b))
	if h, _, ok := readHeader(b, f.gen, f.salt); ok {
		cut += min(int64(h.length), int64(len(rest)-headerBytes))
	}
	return &Damage{File: f.name, Offset: f.end, Cut: cut}
}
