package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// Three prepared files of zeros are kept beside the log. The spare is the next segment, so that the
// log does not wait when it needs one. The reserve becomes a segment only when the disk is full. It
// has room for writes that were under way, and for what the cluster needs to go on, such as a vote
// or a leader's first entry.
//
// The restart file is a second, small reserve, which Room does not count. A process cannot write
// into the rest of an earlier process's segment, and can free that rest only once it has begun a
// segment of its own. After the reserve has become a segment, the restart file makes that possible.

// Room returns how many bytes the log can write without more room on the disk.
func (l *Log) Room() int64 { return l.room.Load() }

func (l *Log) countRoom() {
	room := l.spare + l.reserve
	if s := l.current(); s != nil && !s.grows {
		room += s.limit - s.end
	}
	if l.isDirDeleted {
		room += max(0, discardBytes-l.segments[len(l.segments)-1].discarded)
	}
	l.room.Store(room)
}

// rollOntoReady makes a prepared file the next segment, with room for a group of need bytes: the
// spare, the reserve, or else the restart file.
func (l *Log) rollOntoReady(need int64) (*segment, disk.File, error) {
	s := l.newSegment()
	switch {
	case need <= l.spare:
		return l.takeReady(s, spareName, &l.spare)
	case need <= l.reserve:
		return l.takeReady(s, reserveName, &l.reserve)
	case need <= l.restart:
		return l.takeReady(s, restartName, &l.restart)
	}
	return nil, nil, &disk.FullError{Err: fmt.Errorf("the disk is full, and a write of %d bytes "+
		"does not fit in the %d bytes preallocated for the log: %w", need, max(l.spare, l.reserve),
		syscall.ENOSPC)}
}

// Rolled says whether a segment was begun since the last Prepare. If so, call Prepare again.
func (l *Log) Rolled() bool { return l.rolled.Load() }

// Prepare makes the prepared files that are missing, and frees room that earlier
// processes left. It may take long, and can run during Append. After a *disk.FullError the log
// works without them. After any other error the disk cannot be trusted, and the caller should stop.
func (l *Log) Prepare() error {
	l.mu.Lock()
	if l.err == nil && l.own == 0 && l.reserve < l.options.ReserveBytes && l.reserve+l.restart > 0 {
		// The rest of the reserve is in the last segment. Without it, the node may accept no write
		// that would begin a segment. Any error but a full disk becomes l.err.
		if err := l.write(slices.Clone(noHeader[:])); err != nil {
			_ = l.fail("begin a segment", err)
		}
	}
	err := l.err
	if err == nil {
		_, err = l.tidy()
	}
	if err == nil {
		err = l.useNextSpare()
	}
	if err != nil || l.preparing {
		l.mu.Unlock()
		return err
	}
	l.preparing = true
	l.rolled.Store(false)
	l.mu.Unlock()

	if err = l.makeReserve(); err == nil {
		err = l.makeSpare()
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.preparing = false
	l.isDirDeleted = errors.Is(err, disk.ErrDirDeleted)
	l.countRoom()
	if err != nil {
		return fmt.Errorf("prepare segment: %w", disk.Full(err))
	}
	return nil
}

// reserveLeast is the smallest useful reserve, enough for one or two starts of a node.
const reserveLeast = 64 << 10

// makeReserve makes the restart file and the reserve. It makes a smaller reserve if the disk has no
// room for a whole one, and still returns the error.
func (l *Log) makeReserve() error {
	size := l.options.ReserveBytes
	err := l.makeReady(reserveTemp, restartName, &l.restart, min(size/8, 4*reserveLeast))
	if err != nil && !disk.IsFull(disk.Full(err)) {
		return err
	}
	err = l.makeReady(reserveTemp, reserveName, &l.reserve, size)
	for smaller := err; disk.IsFull(disk.Full(smaller)) && size >= 2*reserveLeast; {
		size = l.smallerReserve(size)
		smaller = l.makeReady(reserveTemp, reserveName, &l.reserve, size)
		if smaller != nil && !disk.IsFull(disk.Full(smaller)) {
			return smaller
		}
	}
	return err
}

// smallerReserve returns the size to try after one that did not fit. If it only halved the size,
// each restart could lose half of the reserve to other programs.
func (l *Log) smallerReserve(size int64) int64 {
	free, err := l.dir.Free()
	if err != nil || free >= size { // a user's quota does not show in the free space
		return size / 2
	}
	return max(size/2, free-free%reserveLeast)
}

// makeSpare makes a smaller spare if the disk has no room for a whole one, so that the log can use
// the disk up to the end.
func (l *Log) makeSpare() error {
	l.mu.Lock()
	there := l.spare > 0
	l.mu.Unlock()
	if there {
		return nil
	}
	size := l.options.SegmentBytes
	if keep := l.options.KeepFreeBytes; keep > 0 {
		if free, err := l.dir.Free(); err == nil && free-size < keep {
			return nil // the next segment grows as it is written
		}
	}
	for {
		err := l.makeReady(spareTemp, spareName, &l.spare, size)
		if size /= 4; !disk.IsFull(disk.Full(err)) || size < firstBytes {
			return err
		}
	}
}

// makeReady makes a file of zeros with this name, unless there is one of at least this size.
func (l *Log) makeReady(temp, name string, ready *int64, size int64) error {
	l.mu.Lock()
	there := *ready >= size
	l.mu.Unlock()
	if there {
		return nil
	}
	if err := l.dir.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	file, err := createZeroed(l.dir, temp, size)
	if err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if *ready >= size { // Release was faster
		if temp == spareTemp && size == l.options.SegmentBytes && l.hasSpaceToRecycle() {
			l.nextSpare = size
			return nil
		}
		return l.dir.Remove(temp)
	}
	if err := l.dir.Rename(temp, name); err != nil {
		return err
	}
	*ready = size
	return nil
}

// GiveWay frees some room on a disk that has too little for a start. It takes it from the prepared
// files, and only as much as a start needs, because other programs may use what is free. It returns
// false if there is nothing to free. No log must be open in dir.
func GiveWay(dir disk.Dir) (bool, error) {
	for _, name := range []string{spareTemp, reserveTemp, spareName, reserveName, restartName} {
		err := shrink(dir, name)
		if err == nil {
			return true, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return false, fmt.Errorf("shrink a preallocated log file to free disk space for startup: %w",
				err)
		}
	}
	return false, nil
}

func shrink(dir disk.Dir, name string) error {
	file, err := dir.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err == nil && size >= 2*reserveLeast {
		return file.Truncate(size - reserveLeast)
	}
	return errors.Join(err, dir.Remove(name))
}

// findReady looks for the prepared files that an earlier process left. It removes the next
// spare, which cannot be told from a spare that was being filled with zeros.
func (l *Log) findReady() (err error) {
	if l.spare, err = l.sizeOf(spareName); err == nil {
		l.reserve, err = l.sizeOf(reserveName)
	}
	if err == nil {
		l.restart, err = l.sizeOf(restartName)
	}
	if err == nil {
		l.nextSpare, err = l.sizeOf(spareTemp)
	}
	if err != nil {
		return err
	}
	return l.dropNextSpare()
}

func (l *Log) sizeOf(name string) (int64, error) {
	file, err := l.dir.OpenRead(name)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("open spare segment: %w", err)
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return 0, fmt.Errorf("open spare segment: %w", err)
	}
	return size, nil
}
