package wal

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// Verify reads the mark and the durable write groups of an open log from the disk, and returns a
// *DamageError for the first that is wrong. It can run during Append and Release. It reads the
// segments through dir, which is the log's directory and may pace the reads.
func (l *Log) Verify(dir disk.Dir) error {
	segments, err := l.verifyFiles()
	if err != nil {
		return err
	}
	for _, s := range segments {
		dir.Uncache(s.name)
		// A segment that was released meanwhile may have been deleted, or reused.
		if err := s.verify(dir); err != nil && l.has(s.name) {
			return err
		}
	}
	return nil
}

func (l *Log) has(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.segments, func(s segment) bool { return s.name == name })
}

// verifyFiles checks the mark and the length of the newest segment. It holds the lock, because a
// concurrent write could change both. It returns a copy of the current list of segments.
func (l *Log) verifyFiles() ([]segment, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return nil, l.err
	}
	l.dir.Uncache(MarkName)
	mark, err := ReadMark(l.dir)
	if err != nil {
		return nil, disk.Missing(MarkName, err)
	}
	if mark != l.mark {
		return nil, &DamageError{File: MarkName, Offset: int64(l.mark.sequence % 2 * sectorBytes),
			Detail: "the newest mark is invalid"}
	}
	newest := l.segments[len(l.segments)-1]
	size, err := l.sizeOf(newest.name)
	if err == nil && size < newest.size {
		err = &DamageError{File: newest.name, Offset: size, Detail: "the file is truncated or missing"}
	}
	return slices.Clone(l.segments), err
}

// verify checks the write groups up to s.end. It streams them, and holds no whole group in memory.
func (s segment) verify(dir disk.Dir) error {
	first := segmentFile{name: s.name, gen: s.gen, salt: s.salt, sector: oldSectorBytes}
	if err := first.readFirst(dir); err != nil {
		return disk.Missing(s.name, err)
	}
	file, err := dir.OpenRead(s.name)
	if err != nil {
		return disk.Missing(s.name, err)
	}
	defer file.Close()
	r := bufio.NewReaderSize(io.NewSectionReader(file, 0, s.end), 256<<10)
	before := group{header: header{number: first.first.number - 1}, crc: first.first.previous}
	for off := int64(0); off < s.end; {
		g, ok, err := s.skimGroup(r, off)
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read segment %s: %w", s.name, err)
		}
		if !ok || !g.follows(before.number, before.crc) {
			return &DamageError{File: s.name, Offset: off, Detail: "a durable write group is invalid"}
		}
		before, off = g, min(sectorEnd(g.end(), first.sector), s.end)
		// Skip the padding after the group. An error can be ignored here: if another group follows,
		// reading it returns the same error.
		_, _ = r.Discard(int(off - g.end()))
	}
	return nil
}

// skimGroup reads the write group at off, and reports whether its checksums are right. It does not
// keep the payload in the result.
func (s segment) skimGroup(r *bufio.Reader, off int64) (g group, ok bool, err error) {
	b, err := r.Peek(headerBytes)
	g.offset = off
	if g.header, g.crc, ok = readHeader(b, s.gen, s.salt); !ok {
		return g, false, err
	}
	_, _ = r.Discard(headerBytes) // cannot fail, because Peek has buffered the header
	sum := crc32.New(castagnoli)
	for rest := int64(g.length); rest > 0; rest -= int64(len(b)) {
		if b, err = r.Peek(int(min(rest, int64(r.Size())))); err != nil {
			return g, false, err
		}
		sum.Write(b)
		_, _ = r.Discard(len(b))
	}
	return g, sum.Sum32() == g.payloadCRC, nil
}

// Seal rewrites the mark, and begins a new segment that starts with the current term and vote. It
// returns the index of the last entry in the older segments. Once a snapshot includes that entry,
// Release deletes all those segments, and does not reuse their files, whose disk blocks may be bad.
// The errors are those of Append.
func (l *Log) Seal() (raft.Index, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return 0, l.err
	}
	for i := range l.segments {
		l.segments[i].suspect = true
	}
	if err := createMark(l.dir, l.mark); err != nil {
		return 0, l.fail("rewrite the mark", err)
	}
	if s := l.current(); s != nil {
		s.limit = s.end
	}
	if err := l.write(slices.Clone(noHeader[:])); err != nil {
		return 0, l.fail("begin a segment", err)
	}
	return l.tail.last, nil
}

// unlessMissing returns err, or nil if err means that the file does not exist. It lets the log
// release a segment whose file is already gone.
func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
