package storage

import (
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/raft"
)

// Scrub reads the files of an open store from the disk, and returns a *disk.DamageError for the
// first that is damaged or missing. It can run at any time. It reads the large files through dir,
// which is the store's directory and may pace the reads.
//
// A running node still has the contents of its files in memory. To replace damaged files, it calls
// Seal, saves a snapshot that includes the sealed log, and calls DropOld.
func (s *Store) Scrub(dir disk.Dir) error {
	dir.Uncache(identityName)
	if _, err := LoadIdentity(dir); err != nil {
		return disk.Missing(identityName, err)
	}
	if err := s.log.Verify(dir); err != nil {
		return err
	}
	for _, info := range s.listSnapshots() {
		dir.Uncache(info.Name)
		err := snapshot.Verify(dir, info)
		// Ignore the error if the snapshot was released meanwhile.
		if err != nil && slices.Contains(s.listSnapshots(), info) {
			return disk.Missing(info.Name, err)
		}
	}
	return nil
}

func (s *Store) listSnapshots() []snapshot.Info {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.snapshots)
}

// Seal begins a new segment, so that the log's present files can be dropped after the next
// snapshot. See wal.Log.Seal.
func (s *Store) Seal() (raft.Index, error) { return s.log.Seal() }

// DropOld removes all segments and snapshots that the newest snapshot makes unnecessary, including
// those that Release would keep for lagging followers or as a fallback.
func (s *Store) DropOld() error {
	base, err := s.newest()
	if err != nil {
		return nil // without a snapshot, every segment is still needed
	}
	if err := s.log.Release(base.Index + 1); err != nil {
		return err
	}
	return s.removeOld(base, false)
}
