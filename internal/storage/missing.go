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

// JournalPrefix begins the names of the journal of replies, which package diskstate writes.
const JournalPrefix = "replies-"

// ErrOtherData is the error for a directory that a running node must not overwrite.
var ErrOtherData = errors.New("it now holds data that this node has not written")

// Missing returns the names of the files that a restart needs, and that another process has deleted
// or replaced. It reads only the identity and the log's mark file, so it finds no damage: Scrub
// does that. dir is the store's directory.
func (s *Store) Missing(dir *disk.Owned, id Identity) []string {
	base, _ := s.newest()
	names := dir.Missing(func(name string) bool {
		return name == base.Name || HoldsData(name) && !snapshot.IsFile(name)
	})
	names = append(names, s.log.Outdated(dir)...)
	stored, err := LoadIdentity(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && stored.Boot != id.Boot {
		names = append(names, identityName)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// supersedes reports whether stored, an identity from the disk, is this node's own. That is so if
// the running process, whose identity is id, wrote it, or an earlier process of the same
// incarnation did.
func (id Identity) supersedes(stored Identity) bool {
	return stored.Incarnation == id.Incarnation && stored.Cluster == id.Cluster &&
		stored.Boot <= id.Boot && stored.Unfinished == ""
}

// CheckOwner returns nil if a directory belongs to the running node whose identity is id, and
// ErrOtherData if it has another identity. Any other error is from LoadIdentity.
func CheckOwner(dir disk.Dir, id Identity) error {
	stored, err := LoadIdentity(dir)
	if err == nil && !id.supersedes(stored) {
		return ErrOtherData
	}
	return err
}

// CheckReplacement returns nil if a running node may write its files into dir, which has taken the
// path of its original directory. dir must be a copy of the original, or else have no data. A
// directory without data is accepted only if the original is gone. Otherwise the original could
// return to the path without the later writes, as an unmounted disk does at the next boot.
func CheckReplacement(dir, original disk.Dir, id Identity) error {
	if err := CheckOwner(dir, id); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	names, err := dir.List()
	if slices.ContainsFunc(names, HoldsData) {
		return ErrOtherData
	}
	if owner := CheckOwner(original, id); owner != ErrOtherData && !errors.Is(owner, fs.ErrNotExist) {
		return errors.New("the original still exists elsewhere")
	}
	return err
}

// HoldsData reports whether a file is a snapshot, or a segment of the log or of the journal.
func HoldsData(name string) bool {
	return wal.IsSegment(name) || snapshot.IsFile(name) || isJournalSegment(name)
}

// isJournalSegment reports whether name is a segment of the journal of replies. It checks the whole
// name, because an application's own file may have the same prefix. If such a file were deleted,
// the node would report it as missing, and could never rewrite it.
func isJournalSegment(name string) bool {
	number, hasPrefix := strings.CutPrefix(name, JournalPrefix)
	return hasPrefix && len(number) == 16 && strings.Trim(number, "0123456789abcdef") == ""
}

// IsNodeFile reports whether a file in the data directory belongs to the node, and not to the
// application.
func IsNodeFile(name string) bool {
	others := []string{
		disk.LockName, identityName, ServiceName, DatabaseFaultName, RepairName, AsideName,
		"backup-folder", "before-recovery", "restored-state", "restored-log", RestoreMarkName,
		recoveredName,
	}
	return HoldsData(name) || wal.IsFile(name) ||
		slices.Contains(others, strings.TrimSuffix(name, ".tmp"))
}

// Reconcile adapts the log to files that were deleted or added. See wal.Log.Reconcile.
func (s *Store) Reconcile() error { return s.log.Reconcile() }
