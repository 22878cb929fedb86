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

// oldIdentity is the file in which Recover keeps the replaced identity, until it moves that file
// into the archive.
const oldIdentity = "identity.old"

// Archive is where Recover keeps the old files of a directory. It is an interface because a
// disk.Dir has no subdirectories.
type Archive interface {
	// Prepare creates an empty archive. It moves any earlier archive elsewhere.
	Prepare() error
	// Move moves a file of the directory into the archive, durably.
	Move(name, newName string) error
}

// Recover converts a stopped node's directory to a restored directory, with the data that
// ReadStopped found in it. Replacing the identity is the commit point. After a crash before that
// point, the directory still belongs to the old member. After a later crash, reading the directory
// returns an *UnfinishedError, and the caller must call FinishRecovery.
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

// recoveredName is an empty file that marks a directory as made by a recovery, and not by a
// restore. The subdirectory with the archived files cannot serve as that marker: a user may move it
// away, or leave it behind when emptying the directory.
const recoveredName = "identity.recovered"

// IsRecovered reports whether a directory was made by Recover. It returns false for a recovery by
// release 0.13 or earlier, which wrote no marker.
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
