package wal

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// A spare is a file that is prepared to become the next segment. Filling each spare with zeros
// doubles the bytes that the log writes. The file of a released segment can be reused without
// zeros: its blocks are allocated, and its old write groups become invalid once it has a new name,
// with a new generation and salt.
//
// But Prepare makes a new spare as soon as the log has used the last one, so a spare nearly always
// exists when a segment is released. The log therefore keeps one released segment in reserve, as
// the "next spare". That file has the name spareTemp, which no version of drystone reads and every
// version may delete.

// recycleFreeSegments is how many segments must fit in the free space, beyond KeepFreeBytes, for
// the log to keep a released segment for reuse while it already has a spare.
const recycleFreeSegments = 4

// recycle disposes of the file of s, the log's oldest segment. It keeps the file for reuse, as the
// spare or the next spare, or else removes it. After a crash before the directory is synced, only
// the newest of the released segments can reappear.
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

// useNextSpare turns the released segment that the log keeps for reuse into the spare, which is the
// file for the next segment, unless there is a spare already. If the disk is short of space, it
// removes the released segment instead.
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
// when any write has found the disk full. The log's own check of the free space is not enough,
// because it misses a user's quota, and the space that a snapshot needs.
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
