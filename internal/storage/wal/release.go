package wal

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/drystone-store/drystone/raft"
)

// Release removes the segments that have only entries before first. The caller has a durable
// snapshot that includes them. Their files may be recycled, and the newest segment always stays.
// Unused files are removed first, because one between removed and remaining segments would look
// like a rest of a longer log. If they cannot be removed yet (see tidy), nothing is.
func (l *Log) Release(first raft.Index) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	if l.own == 0 && len(l.unused) > 0 {
		return nil
	}
	changed, err := l.removeTorn()
	if err != nil {
		return err
	}
	for len(l.segments) > 1 && l.segments[0].max < first {
		if err := unlessMissing(l.recycle(&l.segments[0])); err != nil {
			return fmt.Errorf("recycle compacted segment %s: %w", l.segments[0].name, err)
		}
		l.segments = append(l.segments[:0], l.segments[1:]...)
		changed = true
	}
	tidied, err := l.tidy()
	if err != nil {
		return err
	}
	if !changed && !tidied {
		return nil
	}
	l.terms.trim(l.base())
	l.countBytes()
	if err := l.dir.Sync(); err != nil {
		return l.fail("release segments", err)
	}
	return nil
}

// tidy removes unused files, and cuts the unused ends of segments that are far from full. It does
// nothing before this process has begun a segment, because only that segment says where the older
// ones end.
func (l *Log) tidy() (changed bool, err error) {
	if l.own == 0 {
		return false, nil
	}
	if changed, err = l.removeTorn(); err != nil {
		return changed, err
	}
	for i := range l.segments[:len(l.segments)-1] {
		s := &l.segments[i]
		if s.size-sectorEnd(s.end, sectorBytes) <= s.size/4 {
			continue
		}
		if err := unlessMissing(l.shorten(s)); err != nil {
			return changed, fmt.Errorf("truncate segment %s: %w", s.name, err)
		}
	}
	return changed, nil
}

func (l *Log) removeTorn() (changed bool, err error) {
	for len(l.unused) > 0 {
		if err := l.dir.Remove(l.unused[0]); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return changed, fmt.Errorf("remove torn segment: %w", err)
		}
		l.unused = l.unused[1:]
		changed = true
	}
	return changed, nil
}

// shorten cuts the unused end of a segment. That need not be durable, because a reader stops where
// the next segment tells it to. It cuts at the end of a sector, even if a group ends before:
// otherwise the file system would write the last sector again.
func (l *Log) shorten(s *segment) error {
	file, err := l.dir.Open(s.name)
	if err != nil {
		return err
	}
	defer file.Close()
	size := sectorEnd(s.end, sectorBytes)
	if err := file.Truncate(size); err != nil {
		return err
	}
	s.size = size
	return nil
}
