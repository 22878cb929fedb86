package storage

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
)

// oldIdentity is a copy of the identity that Recover replaces, until it is in the archive.
const oldIdentity = "identity.old"

// Archive is where Recover keeps the old files of a directory. It is an interface because a
// disk.Dir has no subdirectories.
type Archive interface {
	// Prepare makes the archive empty, and keeps elsewhere what it held.
	Prepare() error
	// Move moves a file of the directory into the archive, durably.
	Move(name, newName string) error
}

// Recover makes a stopped node's directory a restored one, with the data that ReadStopped found in
// it. Replacing the identity is the commit point. After a crash before that, the directory is the
// old member's. After a later crash it gives an *UnfinishedError: call FinishRecovery.
func Recover(dir disk.Dir, s *Stopped, archive Archive) (Origin, error) {
	if id, err := LoadIdentity(dir); err == nil && id.Restored() && s.Damage == nil {
		return id.Origin, dir.Sync() // an earlier call may have been killed before its last sync
	}
	origin, err := saveSource(dir, s.Source)
	if err != nil {
		return origin, err
	}
	old, err := readFile(dir, identityName, identityMax)
	if err == nil {
		err = replaceFile(dir, oldIdentity, old)
	} else if errors.Is(err, fs.ErrNotExist) || disk.IsUnreadable(err) {
		err = nil
	}
	if err == nil {
		err = archive.Prepare()
	}
	if err == nil {
		err = SaveIdentity(dir, Identity{Node: s.Node, Origin: origin, Unfinished: unfinishedRecover})
	}
	if err != nil {
		return origin, err
	}
	return origin, FinishRecovery(dir, archive)
}

// recoveredName is an empty file that tells a recovered directory from a restored one. The archive
// cannot: a user may move it away, or leave it behind when emptying the directory.
const recoveredName = "identity.recovered"

// IsRecovered reports whether Recover has made a directory. Releases up to 0.13 left no such trace.
func IsRecovered(dir disk.Dir) (bool, error) {
	names, err := dir.List()
	return slices.Contains(names, recoveredName), err
}

// FinishRecovery moves the old files into the archive, and marks the directory as complete.
func FinishRecovery(dir disk.Dir, archive Archive) error {
	id, err := LoadIdentity(dir)
	if err != nil {
		return err
	}
	assert(id.Unfinished == unfinishedRecover, "storage: only a recovery that began is finished")
	names, err := dir.List()
	if err != nil {
		return err
	}
	for _, name := range names {
		if wal.IsFile(name) || snapshot.IsFile(name) || name == oldIdentity || name == RepairName {
			if err := archive.Move(name, strings.TrimSuffix(name, ".old")); err != nil {
				return err
			}
		}
	}
	if err := replaceFile(dir, recoveredName, nil); err != nil {
		return err
	}
	id.Unfinished = ""
	return SaveIdentity(dir, id)
}
