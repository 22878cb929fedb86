package wal

import (
	"bytes"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/raft"
)

// forgeLog returns a disk with segments of the generations 1, 2 and so on. Each payload becomes a
// group with correct checksums, whatever its records are.
func forgeLog(segments ...[][]byte) *simdisk.Mem {
	mem := simdisk.NewMem(1)
	var h header
	for _, payloads := range segments {
		h.generation++
		data := make([]byte, (len(payloads)+1)*sectorBytes)
		for i, payload := range payloads {
			h.durable = h.number
			h.number++
			h.length = uint64(len(payload))
			h.payloadCRC = crc32.Checksum(payload, castagnoli)
			copy(data[i*sectorBytes+headerBytes:], payload)
			h.previous = h.put(data[i*sectorBytes:], 0)
		}
		mem.Put(segmentName(h.generation, 0), data)
	}
	return mem
}

func entryRecord(index raft.Index, term raft.Term) []byte {
	return appendEntry(nil, raft.Entry{Index: index, Term: term})
}

func unknownRecord() []byte { return bytes.Repeat([]byte{0xff}, alignBytes) }

// No flipped byte leads to these errors, because the checksums are correct. An undecodable record
// is marked as unknown: a newer release may have written it.
func TestOpenRefusesBadRecords(t *testing.T) {
	hard := func(term raft.Term) []byte { return appendHard(nil, raft.HardState{CurrentTerm: term}) }
	first := slices.Concat(appendStart(nil, start{}), hard(2), entryRecord(1, 2))
	after := func(last raft.Index, term raft.Term) []byte {
		return appendStart(nil, start{previous: 1, last: last, lastTerm: term})
	}
	for _, c := range []struct {
		name      string
		good, bad []byte // the records of the second segment
		isUnknown bool
	}{
		{"an unknown first record", nil, unknownRecord(), true},
		{"an unknown later record", after(1, 2), unknownRecord(), true},
		{"no start record", nil, hard(2), false},
		{"a second start record", after(1, 2), after(1, 2), false},
		{"a start after another index", nil, after(2, 2), false},
		{"a start after another term", nil, after(1, 1), false},
		{"a term that decreases", after(1, 2), hard(1), false},
		{"an entry after a gap", after(1, 2), entryRecord(3, 2), false},
		{"an entry with index zero", after(1, 2), entryRecord(0, 2), false},
		{"a kept log that ends early", after(1, 2), appendSnapshot(nil, *meta(2, 2), true), false},
	} {
		mem := forgeLog([][]byte{first}, [][]byte{slices.Concat(c.good, c.bad)})
		_, _, err := Open(mem.Dir(), tiny(1))
		d, ok := errors.AsType[*DamageError](err)
		offset := int64(headerBytes + len(c.good))
		if !ok || d.File != segmentName(2, 0) || d.Offset != offset || d.Unknown != c.isUnknown {
			t.Errorf("%s: %#v", c.name, err)
		}
	}
}

func TestOpenNamesAForeignFile(t *testing.T) {
	mem := forgeLog([][]byte{appendStart(nil, start{node: 2})})
	_, _, err := Open(mem.Dir(), tiny(1))
	if foreign, ok := errors.AsType[*ForeignError](err); !ok || foreign.File != segmentName(1, 0) {
		t.Error(err)
	}
}

// threeSegments returns an open log with the entries 1 to 10, each in a group of its own. The
// segments have 3, 4 and 3 of them.
func threeSegments(t *testing.T) (l *loadedLog, names [3]string) {
	l = newLoadedLog(t, 1, tiny(1), 1)
	for i := range raft.Index(10) {
		mustAppend(t, l.Log, entries(1, i+1, 1, l.data))
	}
	for i := range names {
		names[i] = l.segments[i].name
	}
	return l, names
}

// diskChange is a change to the files of a log behind its back.
type diskChange func(*simdisk.Mem)

func flipped(name string, offset int64) diskChange {
	return func(mem *simdisk.Mem) {
		if err := mem.Flip(name, offset, 1); err != nil {
			panic(err)
		}
	}
}

func removed(name string) diskChange { return func(mem *simdisk.Mem) { mem.Put(name, nil) } }

func truncated(name string, size int64) diskChange {
	return func(mem *simdisk.Mem) { mem.Put(name, mem.Content(name)[:size]) }
}

// An operator acts on the file, the offset and the cause that an error names.
func TestOpenLocatesDamage(t *testing.T) {
	const sector, payload = sectorBytes, headerBytes + 1
	l, names := threeSegments(t)
	oldest, middle, newest := names[0], names[1], names[2]
	restarted := func(mem *simdisk.Mem) { mustOpen(t, mem.Dir(), tiny(2)) }
	noMark := removed(MarkName)
	type changes = []diskChange
	for _, c := range []struct {
		changes changes
		file    string
		offset  int64
		detail  string
	}{
		{changes{flipped(oldest, payload)}, oldest, 0, "the later segment " + middle},
		{changes{flipped(middle, payload)}, middle, 0, "the later segment " + newest},
		{changes{flipped(middle, 3*sector)}, middle, 3 * sector, "8 is invalid, but " + newest},
		{changes{flipped(newest, sector)}, newest, sector, "10 is invalid, but " + newest},
		{changes{flipped(newest, 0), noMark}, newest, 0, "9 is invalid, but " + newest},
		{changes{flipped(newest, payload), noMark}, newest, 0, "9 is invalid, but " + newest},
		{changes{flipped(newest, payload), flipped(middle, 3*sector)}, middle, 3 * sector, newest},
		{changes{restarted, flipped(newest, 2*sector)}, newest, 2 * sector, "11 is invalid, but mark"},
		{changes{restarted, removed(oldest), removed(middle), flipped(newest, 2*sector)},
			newest, 2 * sector, "11 is invalid, but mark"},
		{changes{truncated(newest, 3*sector)}, newest, 3 * sector, "truncated"},
		{changes{truncated(newest, 0)}, newest, 0, "does not start with a complete write group"},
		{changes{removed(middle)}, newest, 0, "gap"},
		{changes{removed(newest)}, newest, 0, "missing, but mark"},
		{changes{removed(oldest), removed(middle), removed(newest)}, newest, 0, "missing, but mark"},
		{changes{(*simdisk.Mem).Wipe}, "wal-*", 0, "already created its log"},
		{changes{flipped(MarkName, 20), flipped(MarkName, sector+20)}, MarkName, 0, "checksum"},
		{changes{truncated(MarkName, sector)}, MarkName, sector, "end of file"},
	} {
		mem := l.mem.Clone()
		for _, change := range c.changes {
			change(mem)
		}
		o := tiny(3)
		o.Begun = true
		_, _, err := Open(mem.Dir(), o)
		d, ok := errors.AsType[*DamageError](err)
		if !ok || d.File != c.file || d.Offset != c.offset || !strings.Contains(d.Detail, c.detail) {
			t.Errorf("%v\nwant byte %d of %s, and %q", err, c.offset, c.file, c.detail)
		}
	}
}

func TestOpenLocatesATornWrite(t *testing.T) {
	first, entry := appendStart(nil, start{}), entryRecord(1, 1)
	one, two := segmentName(1, 0), segmentName(2, 0)
	for _, c := range []struct {
		mem    *simdisk.Mem
		change diskChange
		want   Damage
	}{
		{forgeLog([][]byte{first, entry}), flipped(one, sectorBytes+headerBytes),
			Damage{one, sectorBytes, headerBytes + entryBytes}},
		{forgeLog([][]byte{first, entry}), flipped(one, sectorBytes),
			Damage{one, sectorBytes, headerBytes}},
		{forgeLog([][]byte{first, entry}), truncated(one, sectorBytes+headerBytes+8),
			Damage{one, sectorBytes, headerBytes + 8}},
		{forgeLog([][]byte{first}, [][]byte{first}), flipped(two, headerBytes),
			Damage{two, 0, headerBytes + startBytes}},
		{forgeLog([][]byte{first}, [][]byte{first}), truncated(two, headerBytes+8),
			Damage{two, 0, headerBytes + 8}},
	} {
		c.change(c.mem)
		var last Record
		verdict, err := Scan(c.mem.Dir(), func(r Record) { last = r })
		got := Damage{last.File, last.Offset, last.Length}
		if err != nil || verdict.Class != TornTail || last.Kind != "torn" || got != c.want {
			t.Errorf("%+v, %+v, %v, want %v", verdict, last, err, c.want)
		}
	}
}

// Without its mark, a node would not notice the loss of its log.
func TestCreateMarkIsDurable(t *testing.T) {
	for seed := range uint64(20) {
		mem := simdisk.NewMem(seed)
		if err := CreateMark(mem.Dir(), true); err != nil {
			t.Fatal(err)
		}
		mem.Crash()
		if m, err := ReadMark(mem.Dir()); err != nil || !m.Begun {
			t.Errorf("seed %d: %+v, %v", seed, m, err)
		}
	}
}

func TestReadOfAnEmptyDirectory(t *testing.T) {
	l, found, err := Read(simdisk.NewMem(1).Dir(), tiny(1), nil)
	if err != nil || !found.New || l.Base() != 0 {
		t.Errorf("%+v, %v", found, err)
	}
}
