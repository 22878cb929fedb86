package failure

import (
	"errors"
	"syscall"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

const chooseLocalDisk = "Choose a directory on a local disk, and not in a shared folder or on a " +
	"network drive."

// UnsuitableDir returns the error for a directory whose file system cannot hold a node's data: it
// has no locks, cannot sync directories, has no free inodes, or is read-only. It returns nil if err
// has another cause.
func UnsuitableDir(dir string, err error) *Error {
	var f *Error
	switch {
	case errors.Is(err, disk.ErrNoLocks):
		f = New("cannot use %s: %v, so two processes could write the same data", dir, disk.ErrNoLocks).
			WithNext(chooseLocalDisk)
	case errors.Is(err, disk.ErrNoDirSync):
		f = New("cannot use %s: %v, so a power cut could lose acknowledged writes", dir,
			disk.ErrNoDirSync).WithNext(chooseLocalDisk)
	case errors.Is(err, syscall.ENOSPC) && disk.LacksInodes(dir):
		f = New("cannot create files in %s: its file system has no free inodes", dir).
			WithNext("Delete other files on that disk, however small, or choose a directory on another " +
				"disk.\n`df -i` shows the inodes.")
	case errors.Is(err, syscall.EROFS):
		f = New("cannot write to %s: its file system is read-only", dir).
			WithNext("Mount it writable, or choose another directory. Under systemd, the unit needs the " +
				"directory in\nReadWritePaths. If the disk became read-only by itself, look for its errors " +
				"in the kernel's log.")
	default:
		return nil
	}
	f.Cause = err
	return f
}

// File returns the error for a failed operation on the data directory dir, or on a file in it. The
// result is UnsuitableDir's error if that applies. Otherwise the message is path, followed by the
// cause. path may also be a phrase, such as "cannot restore into DIR".
func File(dir, path string, err error) *Error {
	if f := UnsuitableDir(dir, err); f != nil {
		return f
	}
	return New("%s: %s", path, words.File(err))
}
