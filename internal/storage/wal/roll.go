package wal

import (
	"errors"
	"fmt"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// A segment is prepared with direct writes of zeroBytes, and synced after each zeroSyncBytes. So a
// write of the log waits behind one short write, and not behind megabytes from the page cache.
const (
	zeroBytes     = 256 << 10
	zeroSyncBytes = 4 << 20
	// aheadBytes is by how much a segment grows at a time if it was not prepared.
	aheadBytes = 256 << 10
)

// begin writes the first segment of a new log. If it is missing later, it was lost.
func (l *Log) begin() error {
	if err := l.write(append([]byte(nil), noHeader[:]...)); err != nil {
		return fmt.Errorf("create log: %w", err)
	}
	return nil
}

// roll makes the file of the next segment, with room for a group of need bytes. Its name is durable
// before anything is written to it.
//
// The first segment of a process is small and made at once, so that a node that often restarts does
// not use up a spare each time. After that a spare is used. If there is none, the file grows while
// it is written. That is slower, but the writer does not wait for a whole segment of zeros.
func (l *Log) roll(need int64) (*segment, disk.File, error) {
	s := l.newSegment()
	switch small := min(firstBytes, l.options.SegmentBytes); {
	case l.own == 0 && need <= small:
		s.size, s.limit = small, small
		file, err := createZeroed(l.dir, s.name, small)
		if err != nil {
			return nil, nil, disk.Full(err)
		}
		return l.named(s, file)
	case need <= l.spare:
		return l.takeReady(s, spareName, &l.spare)
	default:
		s.limit, s.grows = max(need, l.options.SegmentBytes), true
		file, err := l.dir.Create(s.name)
		if err != nil {
			return nil, nil, disk.Full(err)
		}
		// With a known length, the next start notices if the file has lost its end.
		if err = file.Truncate(s.limit); err == nil {
			err = file.Datasync()
		}
		if err == nil {
			s.size = s.limit
		} else if !disk.IsFull(disk.Full(err)) {
			file.Close()
			return nil, nil, err
		}
		return l.named(s, file)
	}
}

func (l *Log) newSegment() *segment {
	s := &segment{gen: l.nextGen, salt: mix(l.options.Salt, l.nextGen), base: l.tail.last}
	s.name = segmentName(s.gen, s.salt)
	l.nextGen++
	return s
}

// takeReady makes a prepared file of *size bytes the segment s.
func (l *Log) takeReady(s *segment, name string, size *int64) (*segment, disk.File, error) {
	s.size, s.limit, s.used = *size, *size, true
	if err := l.dir.Rename(name, s.name); err != nil {
		if errors.Is(err, disk.ErrDeleted) {
			*size = 0
		}
		return nil, nil, disk.Full(err)
	}
	*size = 0
	file, err := l.dir.Open(s.name)
	if err != nil {
		l.unused = append(l.unused, s.name)
		return nil, nil, err
	}
	return l.named(s, file)
}

// named makes a segment's name durable.
func (l *Log) named(s *segment, file disk.File) (*segment, disk.File, error) {
	if err := l.dir.Sync(); err != nil {
		file.Close()
		return nil, nil, err
	}
	return s, file, nil
}

// take makes s, whose first group is durable, the segment to write to.
func (l *Log) take(s *segment, file disk.File) {
	if l.file != nil {
		l.file.Close()
	}
	if l.file = file; !s.grows {
		file.WriteDirectly()
	}
	l.segments = append(l.segments, *s)
	l.own++
	l.isDirDeleted = false
	l.rolled.Store(true)
}

// abandon gives up a segment in which nothing became durable. Its file may still hold a complete
// group, and the newest segment counts. So the next write begins a newer one.
func (l *Log) abandon(name string, file disk.File) {
	file.Close()
	l.unused = append(l.unused, name)
	if s := l.current(); s != nil {
		s.limit = s.end
	}
}

// createZeroed makes a file of size zero bytes, all of them durable.
func createZeroed(dir disk.Dir, name string, size int64) (disk.File, error) {
	file, err := dir.Create(name)
	if err != nil {
		return nil, err
	}
	err = file.Allocate(size) // otherwise each try would fill up a disk that has too little room
	file.WriteDirectly()
	zeros := make([]byte, min(zeroBytes, size))
	for off := int64(0); off < size && err == nil; off += int64(len(zeros)) {
		zeros = zeros[:min(int64(len(zeros)), size-off)]
		_, err = file.WriteAt(zeros, off)
		if next := off + int64(len(zeros)); err == nil && (next%zeroSyncBytes == 0 || next == size) {
			err = file.Datasync()
		}
	}
	if err != nil {
		file.Close()
		// The disk may be full: leave nothing behind. Best effort; the next one replaces it.
		_ = dir.Remove(name)
		return nil, err
	}
	return file, nil
}
