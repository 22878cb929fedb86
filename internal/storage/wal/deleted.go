package wal

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// If its directory is deleted, the log keeps writing to its open segment, which no restart will
// find. When that segment is full, the log cannot create another, so it discards further writes:
// they would be lost at a restart either way. If the log blocked instead, its node could not vote,
// and the cluster could not back up its last copy of the data.

// discardBytes is how many bytes a log whose directory was deleted discards before it reports that
// it has no space. That is enough for the entries in flight. The limit bounds the entries that a
// follower holds in memory while it cannot save a snapshot.
const discardBytes = 32 << 20

// writeOrDiscard calls write, and handles files that another process has deleted. It retries once
// if a prepared file is gone, and discards buf if the directory is gone.
func (l *Log) writeOrDiscard(buf []byte) error {
	err := l.write(buf)
	if errors.Is(err, disk.ErrDeleted) {
		err = l.write(buf) // the file prepared for the next segment is gone; retry without it
	}
	if !errors.Is(err, disk.ErrDirDeleted) {
		return err
	}
	newest := &l.segments[len(l.segments)-1]
	if size, unknown := l.sizeOf(newest.name); size > 0 || unknown != nil {
		// Do not discard the write. The newest segment may still exist, in a directory that another
		// node's data has taken over, and a restart could find it there.
		return err
	}
	newest.limit = newest.end
	newest.discarded += sectorEnd(int64(len(buf)), sectorBytes)
	l.isDirDeleted = true
	l.spare = 0
	l.reserve = 0
	l.restart = 0
	l.countRoom()
	return nil
}

// Outdated returns the names of the log's files that lack some of its writes: each segment with
// discarded writes, and MarkName if the mark on disk is missing or is not the newest. It reads the
// mark through dir. dir must not wait for a free file descriptor, because Outdated holds the lock
// that Append needs.
func (l *Log) Outdated(dir disk.Dir) (names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	mark, err := ReadMark(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && mark != l.mark {
		names = append(names, MarkName)
	}
	for _, s := range l.segments {
		if s.discarded > 0 {
			names = append(names, s.name)
		}
	}
	return names
}

// Reconcile adapts the log to changes that another process has made in its directory. It forgets
// the deleted files that were prepared for future segments. It sets aside any segment that is not
// this log's, because a restart would find a gap after that segment.
func (l *Log) Reconcile() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	prepared := []struct {
		name string
		size *int64
	}{
		{spareName, &l.spare}, {reserveName, &l.reserve}, {restartName, &l.restart},
		{spareTemp, &l.nextSpare},
	}
	for _, p := range prepared {
		if size, err := l.sizeOf(p.name); err == nil && size != *p.size {
			*p.size = 0
		}
	}
	l.countRoom()
	names, err := l.dir.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		isOwn := slices.Contains(l.unused, name) ||
			slices.ContainsFunc(l.segments, func(s segment) bool { return s.name == name })
		if _, _, isSegment := parseSegmentName(name); !isSegment || isOwn {
			continue
		}
		if err := l.dir.SetAside(name); err != nil {
			return err
		}
	}
	return nil
}
