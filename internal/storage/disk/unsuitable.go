package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// Some shared folders and network file systems lack these two features, which a node needs.
var (
	ErrNoLocks   = errors.New("its file system does not support file locks")
	ErrNoDirSync = errors.New("its file system cannot sync a directory")
)

// isUnsupported reports whether an error of flock or fsync means that the file system lacks it.
func isUnsupported(err error) bool {
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL) ||
		errors.Is(err, syscall.ENOLCK)
}

// Flock calls flock(2) on a file. The error wraps ErrNoLocks if the file system has no locks.
func Flock(f *os.File, how int) error {
	err := retryInterrupted(func() error { return syscall.Flock(int(f.Fd()), how) })
	if isUnsupported(err) {
		return fmt.Errorf("%w (%w)", ErrNoLocks, err)
	}
	return err
}

// syncOpenDir syncs a directory. The error wraps ErrNoDirSync if the file system cannot do that.
func syncOpenDir(dir *os.File) error {
	err := dir.Sync()
	if isUnsupported(err) {
		return fmt.Errorf("%w (%w)", ErrNoDirSync, err)
	}
	return err
}

// LacksInodes reports whether the file system of path has no free inodes, which causes the same
// error as a full disk. path need not exist.
func LacksInodes(path string) bool {
	for {
		var s syscall.Statfs_t
		err := retryInterrupted(func() error { return syscall.Statfs(path, &s) })
		if err != syscall.ENOENT || path == filepath.Dir(path) {
			return err == nil && s.Files > 0 && s.Ffree == 0 // btrfs reports 0 inodes in total
		}
		path = filepath.Dir(path)
	}
}
