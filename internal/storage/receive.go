package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/raft"
)

// receiveSyncBytes is how much is written between syncs. The log's next sync, of this node or
// another one on the same disk, may have to wait for that much.
const receiveSyncBytes = 1 << 20

// Incoming is a snapshot that another node is sending (§7). It is written to a file of its own.
// What has arrived stays there after Close, or if the process ends, and the next Receive of the
// same snapshot continues. It is for one goroutine.
type Incoming struct {
	store  *Store
	meta   raft.SnapshotMeta
	part   snapshot.Info
	file   disk.File
	size   int64 // of the whole
	have   int64
	synced int64
	sum    uint32 // CRC32C of the bytes that have arrived
	known  bool   // whether have and sum are valid
}

// Receive begins or continues to receive a snapshot with this description and size. The store must
// not have it yet, and only one is received at a time. Parts of older ones are removed.
func (s *Store) Receive(meta raft.SnapshotMeta, size int64) (*Incoming, error) {
	assert(size > 0 && meta.LastIncludedIndex > 0, "storage: a snapshot includes an entry")
	part := snapshot.Part(meta)
	s.mu.Lock()
	stale := s.staleParts(part.Index - 1)
	s.mu.Unlock()
	if err := s.remove(stale); err != nil {
		return nil, fmt.Errorf("receive snapshot: %w", err)
	}
	// Fig13/2: create the file with the first piece; a later try finds it.
	file, err := s.dir.Open(part.Name)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = s.dir.Create(part.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("receive snapshot: %w", disk.Full(err))
	}
	// Release must not remove the part while it is open.
	s.mu.Lock()
	s.parts = slices.DeleteFunc(s.parts, func(p snapshot.Info) bool { return p == part })
	s.mu.Unlock()
	return &Incoming{store: s, meta: meta, part: part, file: file, size: size}, nil
}

// Have returns how many bytes have arrived, and their CRC32C. The first call reads them.
func (in *Incoming) Have() (int64, uint32, error) {
	if in.known {
		return in.have, in.sum, nil
	}
	have, err := in.file.Size()
	if err != nil {
		return 0, 0, in.failed(err)
	}
	if have > in.size {
		return 0, 0, in.Restart() // of another file
	}
	content := io.NewSectionReader(in.file, 0, have)
	buf, sum := make([]byte, 256<<10), uint32(0)
	for rest := have; rest > 0; {
		n, err := io.ReadFull(content, buf[:min(rest, int64(len(buf)))])
		if err != nil {
			return 0, 0, in.failed(err)
		}
		sum = crc32.Update(sum, castagnoli, buf[:n])
		rest -= int64(n)
	}
	in.have, in.sum, in.known = have, sum, true
	return in.have, in.sum, nil
}

// Restart removes what has arrived, because it is of another file.
func (in *Incoming) Restart() error {
	if err := in.file.Truncate(0); err != nil {
		return in.failed(err)
	}
	in.have, in.synced, in.sum, in.known = 0, 0, 0, true
	return nil
}

// Write adds the next piece. All pieces together must not exceed the announced size. After an error
// the part is removed.
func (in *Incoming) Write(b []byte) error {
	assert(in.known, "storage: what there is of a snapshot is known before more is added")
	if int64(len(b)) > in.size-in.have {
		return in.damage("received more bytes than the sender announced")
	}
	// Fig13/3: write the piece at its offset: they come in order, so that is where the last one ended.
	if _, err := in.file.WriteAt(b, in.have); err != nil {
		return in.failed(err)
	}
	in.have += int64(len(b))
	in.sum = crc32.Update(in.sum, castagnoli, b)
	if in.have-in.synced < receiveSyncBytes {
		return nil
	}
	in.synced = in.have
	if err := in.file.Datasync(); err != nil {
		return in.failed(err)
	}
	return nil
}

// Commit checks the whole snapshot, makes it durable and gives it its name. sum is the CRC32C of
// the sender's file. A *disk.DamageError says that a check failed; the part is removed then.
func (in *Incoming) Commit(sum uint32) error {
	switch {
	case in.have != in.size:
		return in.damage(fmt.Sprintf("the snapshot ends after %d of %d bytes", in.have, in.size))
	case in.sum != sum:
		return in.damage("the checksum of the received snapshot differs from the sender's")
	}
	if err := in.file.Datasync(); err != nil {
		return in.failed(err)
	}
	info, err := snapshot.Adopt(in.store.dir, in.meta)
	var damage *disk.DamageError
	if errors.As(err, &damage) {
		in.giveUp()
		return err
	}
	if err != nil {
		return err
	}
	in.part = snapshot.Info{}
	in.store.saved(info)
	return nil
}

// damage removes the part, and returns a *disk.DamageError.
func (in *Incoming) damage(detail string) error {
	err := &disk.DamageError{File: in.part.Name, Offset: in.have, Detail: detail}
	in.giveUp()
	return err
}

// failed removes the part after an error of the disk, because it is not known what the disk holds.
func (in *Incoming) failed(err error) error {
	in.giveUp()
	return fmt.Errorf("receive snapshot: %w", disk.Full(err))
}

func (in *Incoming) giveUp() {
	if in.part.Name == "" {
		return
	}
	// Best effort: what stays is found at the next start, and checked like any other part.
	_ = in.store.dir.Remove(in.part.Name)
	in.part.Name = ""
}

// Close keeps the part for the next Receive, unless it was committed or removed.
func (in *Incoming) Close() error {
	if in.part.Name != "" {
		in.store.mu.Lock()
		in.store.parts = append(in.store.parts, in.part)
		in.store.mu.Unlock()
	}
	return in.file.Close()
}

// findParts finds the parts that an earlier process received. It keeps only the newest, if the log
// has not passed it, because a sender may continue with that one.
func (s *Store) findParts() error {
	parts, err := snapshot.Parts(s.dir)
	if err != nil || len(parts) == 0 {
		return err
	}
	s.parts = parts
	return s.remove(s.staleParts(max(s.base.Index, parts[0].Index-1)))
}

// staleParts removes the parts up to an index from the list, and returns them. s.mu is held.
func (s *Store) staleParts(index raft.Index) (stale []snapshot.Info) {
	s.parts = slices.DeleteFunc(s.parts, func(p snapshot.Info) bool {
		if p.Index <= index {
			stale = append(stale, p)
		}
		return p.Index <= index
	})
	return stale
}
