// Package recovery turns a backup, or the files of a surviving node, into a restored directory: a
// data directory that belongs to no cluster yet, and with which a new cluster begins. Package
// storage has the formats and the order of the writes. This package adds paths, locks and
// subdirectories.
//
// A recovery keeps every readable log entry, committed or not. From a damaged directory it keeps
// the newest valid snapshot and the entries after it, up to the first damage.
//
// The new cluster can have any node IDs, either Raft engine, and any number of nodes. What becomes
// of each of its other founders depends on its directory (internal/core/members/origin.go:
// CheckOrigin):
//
//   - An empty node copies the data. Until it has the data, it does not campaign, answer reads or
//     count towards a write's majority, and it votes only for a node that has the data.
//   - A node with the same restored data, which is the same cluster's log up to the same entry,
//     replays its own copy.
//   - A node with other restored data, or of another service, keeps the cluster from forming.
//   - A member of the old cluster is refused, and the old cluster is not disturbed. So is a node of
//     release 0.2 or older, which cannot start on a restored directory either.
package recovery

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// CheckTarget returns the error that Restore would return for the current contents of path: a
// *storage.NotEmptyError, or an error if path is not a directory. It changes nothing.
func CheckTarget(path string) error {
	dir, err := disk.Existing(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return storage.CheckEmpty(dir)
}

// Restore writes a restored directory at path, which must be missing or without files.
// Subdirectories, such as the lost+found of a mount point, do not count. The errors are those of
// CheckTarget, of the source and of the disk, and a *disk.LockedError. After an error nothing new
// is left at path. After a crash no node starts there, and Restore can be called again.
func Restore(path string, src storage.Source) (origin storage.Origin, err error) {
	if err := CheckTarget(path); err != nil {
		return origin, err
	}
	created := missingPaths(filepath.Join(path, disk.LockName))
	dir, err := disk.OS(path)
	if err != nil {
		return origin, err
	}
	unlock, err := disk.Lock(path)
	if err != nil {
		return origin, err
	}
	defer unlock()
	if origin, err = storage.WriteRestored(dir, src); err != nil {
		for _, p := range created {
			_ = os.Remove(p) // fails for a directory that is not empty
		}
		return origin, err
	}
	return origin, adoptOwner(path)
}

// missingPaths returns path and each of its parent directories, as far as they do not exist,
// deepest first.
func missingPaths(path string) (missing []string) {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		missing = append(missing, path)
	}
	return missing
}

// Open reads the data directory of a stopped node, and changes nothing. No node can start there
// until release is called. Damage is not an error: see storage.Stopped.Damage. The errors are a
// *disk.LockedError, and those of storage.ReadStopped.
func Open(path string) (s *storage.Stopped, release func(), err error) {
	dir, err := disk.Existing(path)
	if err != nil {
		return nil, nil, err
	}
	if release, err = disk.LockShared(path); err != nil {
		return nil, nil, err
	}
	if s, err = storage.ReadStopped(dir); err != nil {
		release()
		return nil, nil, err
	}
	return s, release, nil
}
