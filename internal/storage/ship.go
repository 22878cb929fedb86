package storage

import (
	"fmt"
	"io"
	"math"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/raft"
)

// Outgoing is the file of a snapshot that is sent to a peer. It can be read until it is closed,
// even if the file is removed meanwhile. ReadAt does not check the content; the receiver does.
type Outgoing struct {
	disk.File
	Meta  raft.SnapshotMeta
	Bytes int64
	info  snapshot.Info
}

// OpenOutgoing opens the newest snapshot that fits the log. The error is ErrNoSnapshot if there is
// none, and a *disk.DamageError if its head is damaged.
func (s *Store) OpenOutgoing() (*Outgoing, error) {
	for {
		base, err := s.newest()
		if err != nil {
			return nil, err
		}
		meta, file, err := snapshot.OpenFile(s.dir, base)
		if s.overtaken(base, err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		size, err := file.Size()
		if err != nil {
			file.Close()
			return nil, fmt.Errorf("open snapshot: %w", err)
		}
		return &Outgoing{File: file, Meta: meta, Bytes: size, info: base}, nil
	}
}

// Export writes a snapshot for one peer to a file that disappears when it is closed.
func (s *Store) Export(to raft.NodeID, meta raft.SnapshotMeta, content io.WriterTo) (
	*Outgoing, error,
) {
	s.exporting.Add(1)
	defer s.exporting.Add(-1)
	file, size, err := snapshot.SaveUnnamed(s.dir, uint64(to), meta, content)
	if err != nil {
		return nil, err
	}
	s.exported.Store(size)
	return &Outgoing{File: file, Meta: meta, Bytes: size}, nil
}

// ExportedBytes returns the size of the last snapshot that Export completed; 0 if there is none.
// While any export runs, its size is unknown, and the result is at least 2 GiB - 1.
func (s *Store) ExportedBytes() int64 {
	if s.exporting.Load() > 0 {
		return max(math.MaxInt32, s.exported.Load())
	}
	return s.exported.Load()
}

// Verify reads a whole snapshot that arrived damaged at a peer. A *disk.DamageError says that it is
// damaged on this node's disk.
func (s *Store) Verify(o *Outgoing) error {
	if o.info.Name == "" {
		return nil // an export is written anew for the next attempt
	}
	return snapshot.Verify(s.dir, o.info)
}

// Holds says whether this store has a snapshot, durable and complete.
func (s *Store) Holds(meta raft.SnapshotMeta) bool { return s.find(meta) >= 0 }

// SnapshotBytes returns the size of the newest snapshot that fits the log; 0 if there is none.
func (s *Store) SnapshotBytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.base.Bytes
}
