package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Existing returns the Dir at path. Unlike OS, it does not create the directory.
func Existing(path string) (Dir, error) {
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		err = &fs.PathError{Op: "open", Path: path, Err: syscall.ENOTDIR}
	}
	return osDir(path), err
}

// LockShared keeps nodes from starting on the directory at path, and writes nothing, so it works on
// a read-only file system. If a node is running there, it returns a *LockedError.
func LockShared(path string) (unlock func(), err error) {
	f, err := os.Open(filepath.Join(path, LockName))
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}, nil
	} else if err != nil {
		return nil, err
	}
	if err := Flock(f, syscall.LOCK_SH|syscall.LOCK_NB); err != nil {
		defer f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, &LockedError{Path: path, PID: readPID(f)}
		}
		return nil, &fs.PathError{Op: "lock", Path: f.Name(), Err: err}
	}
	return func() { f.Close() }, nil
}

// IsUnreadable reports whether err is EIO, which means that the disk cannot read its data.
func IsUnreadable(err error) bool { return errors.Is(err, syscall.EIO) }
