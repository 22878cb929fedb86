package wal

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// A log whose directory was deleted writes on into a file that no start will find. When that file
// is full, the log cannot begin another, and discards its writes, which has the same effect. If it
// waited instead, its node could not vote, and the cluster could not back up its last copy.

// discardBytes is the room that such a log reports. It is enough for the entries in flight, and
// bounds those that a follower holds in memory while it cannot save a snapshot.
const discardBytes = 32 << 20

// writeOrDiscard is write, for a log whose prepared files or whose directory may be deleted.
func (l *Log) writeOrDiscard(buf []byte) error {
	err := l.write(buf)
	if errors.Is(err, disk.ErrDeleted) {
		err = l.write(buf) // without the spare
	}
	if !errors.Is(err, disk.ErrDirDeleted) {
		return err
	}
	newest := &l.segments[len(l.segments)-1]
	if size, unknown := l.sizeOf(newest.name); size > 0 || unknown != nil {
		return err // it lies among another node's data, where a start could still find it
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

// Outdated returns the names of the segments that lack discarded writes, and MarkName if the mark
// is missing or is not the newest. It reads the mark through dir, which must not wait for a file
// descriptor, because Append waits meanwhile.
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

// Reconcile forgets the prepared files that are gone. It sets aside the segments that another
// process has put into the directory, because a start would find a gap after them.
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
