package wal

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// Filling a spare with zeros writes as many bytes as the log itself. The file of a released segment
// needs no zeros: its blocks are allocated, and its old write groups are invalid under the
// generation and salt of a new name. But Prepare makes a new spare as soon as the log has used the
// last one, so a segment is nearly always released while a spare exists. The log therefore keeps
// one released segment as the "next spare". That file has the name spareTemp, which no version of
// drystone reads and every version may delete.

// recycleFreeSegments is how many segments must fit in the free space, beyond KeepFreeBytes, for
// the log to keep a next spare.
const recycleFreeSegments = 4

// recycle takes the oldest segment out of the log. Its file becomes the spare or the next spare, or
// is removed. After a crash before the directory is synced, only the newest of the released
// segments can reappear.
func (l *Log) recycle(s *segment) error {
	name, ready := spareName, &l.spare
	if l.spare > 0 {
		name, ready = spareTemp, &l.nextSpare
	}
	keep := *ready == 0 && s.size == l.options.SegmentBytes && !s.suspect
	if keep && name == spareTemp {
		// While Prepare runs, it may be writing zeros to a file of this name.
		keep = !l.preparing && l.hasSpaceToRecycle()
	}
	if !keep {
		return l.dir.Remove(s.name)
	}
	err := l.dir.Rename(s.name, name)
	if disk.IsFull(disk.Full(err)) {
		return l.dir.Remove(s.name) // the disk is full, so free the space instead
	}
	if err == nil {
		*ready = s.size
	}
	return err
}

func (l *Log) hasSpaceToRecycle() bool {
	free, err := l.dir.Free()
	return err != nil ||
		free-l.options.KeepFreeBytes >= recycleFreeSegments*l.options.SegmentBytes
}

// useNextSpare renames the next spare to the spare, if there is no spare. If the disk is short of
// space, it removes the next spare instead.
func (l *Log) useNextSpare() error {
	switch {
	case l.nextSpare == 0:
		return nil
	case !l.hasSpaceToRecycle():
		return l.dropNextSpare()
	case l.spare > 0:
		return nil
	}
	err := l.dir.Rename(spareTemp, spareName)
	if errors.Is(err, fs.ErrNotExist) || disk.IsFull(disk.Full(err)) {
		return l.dropNextSpare()
	}
	if err != nil {
		return fmt.Errorf("reuse a released segment: %w", err)
	}
	l.spare, l.nextSpare = l.nextSpare, 0
	return nil
}

// DropNextSpare removes the released segment that the log keeps for reuse, if there is one. Call it
// when any write has found the disk full: the free space does not show a user's quota, nor how much
// a snapshot needs.
func (l *Log) DropNextSpare() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	return l.dropNextSpare()
}

func (l *Log) dropNextSpare() error {
	if l.nextSpare == 0 {
		return nil
	}
	if err := unlessMissing(l.dir.Remove(spareTemp)); err != nil {
		return fmt.Errorf("remove a released segment: %w", err)
	}
	l.nextSpare = 0
	return nil
}
