package storage

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"sync"
	"sync/atomic"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// Options are the settings of a Store.
type Options struct {
	SegmentBytes   int64        // of the log; 0: wal.SegmentBytesDefault
	KeepFreeBytes  int64        // see wal.Options
	ReserveBytes   int64        // of the log, for a full disk; see wal.Options
	InitialMembers raft.Members // what the log begins with, before its first entry
	Salt           uint64       // see wal.Options; random, another at each start

	verify func(disk.Dir, snapshot.Info) (raft.SnapshotMeta, error) // reads a snapshot; nil: verify
}

// Restored is what a start found.
type Restored struct {
	Raft     raft.Restored
	Snapshot func() (io.ReadCloser, error) // the content of Raft.Snapshot; nil if there is none
	Torn     string                        // what was cut or passed over, in words; "" if nothing
}

// Store is a node's log and its snapshots. Only one goroutine at a time may call Write, and only
// one Release. All other methods can be called at any time.
type Store struct {
	dir disk.Dir
	log *wal.Log

	exported  atomic.Int64 // see ExportedBytes
	exporting atomic.Int32 // the calls of Export that are running

	mu        sync.Mutex
	snapshots []snapshot.Info // durable, newest first
	base      snapshot.Info   // the newest that fits the log: a start restores it; zero: none
	installed snapshot.Info   // the last that an Append has named, until OpenInstalled opens it
	parts     []snapshot.Info // received in part, for a sender to continue
}

// ErrNoSnapshot says that there is no snapshot yet.
var ErrNoSnapshot = fmt.Errorf("no snapshot: %w", fs.ErrNotExist)

// Open reads the log and the snapshots in a directory. It writes nothing before it has found all of
// them valid. Errors: *disk.DamageError, *ForeignError, and those of the disk.
func Open(dir disk.Dir, id Identity, o Options) (*Store, Restored, error) {
	if err := wal.Settle(dir); err != nil {
		return nil, Restored{}, err
	}
	s, r, err := read(dir, id, o, nil)
	if err != nil {
		return nil, Restored{}, err
	}
	if err = snapshot.Clean(dir); err == nil {
		err = s.log.Start()
	}
	if err == nil {
		err = s.remove(r.damaged)
	}
	if err == nil {
		err = s.findParts()
	}
	if err != nil {
		s.log.Close()
		return nil, Restored{}, err
	}
	return s, r.Restored, nil
}

// reading is the result of read.
type reading struct {
	Restored
	log     wal.Recovered
	damaged []snapshot.Info // newer snapshots, which are not needed
}

// read reads a directory and changes nothing.
func read(dir disk.Dir, id Identity, o Options, visit func(wal.Record)) (*Store, reading, error) {
	options := wal.Options{
		SegmentBytes: o.SegmentBytes, ReserveBytes: o.ReserveBytes, Node: id.Node, Salt: o.Salt,
		KeepFreeBytes: o.KeepFreeBytes,
		Boot:          id.Boot, Begun: id.Version == 1 && id.Cluster != "",
	}
	if id.Cluster != "" {
		if n, err := hex.Decode(options.Cluster[:], []byte(id.Cluster)); err != nil || n != 16 {
			return nil, reading{}, damaged(0, "the cluster ID is not 32 hexadecimal digits")
		}
	}
	snapshots, err := snapshot.List(dir)
	if err != nil {
		return nil, reading{}, err
	}
	log, found, err := wal.Read(dir, options, visit)
	var foreign *wal.ForeignError
	if errors.As(err, &foreign) {
		err = &ForeignError{Detail: "contains the log of another " +
			"node or cluster: " + foreign.Error(), File: foreign.File}
	}
	if err != nil {
		return nil, reading{}, err
	}
	s := &Store{dir: dir, log: log, snapshots: snapshots}
	r, err := s.restore(found, o)
	return s, r, err
}

// Write makes appends durable, all with one sync. A snapshot that one of them names must be durable
// already.
//
// After a *disk.FullError the store is as before, and the same Write can be tried again. If it is
// not, the next start may still find it. Any other error is final: all later calls return it.
func (s *Store) Write(appends []raft.Append) error {
	for i := range appends {
		if m := appends[i].Snapshot; m != nil {
			assert(s.find(*m) >= 0, "storage: a snapshot is saved before the log begins with it")
		}
	}
	if err := s.log.Append(appends); err != nil {
		return err
	}
	for i := range appends {
		if m := appends[i].Snapshot; m != nil {
			s.mu.Lock()
			s.base = s.snapshots[s.findLocked(*m)]
			s.installed = s.base
			s.mu.Unlock()
		}
	}
	return nil
}

func (s *Store) find(m raft.SnapshotMeta) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.findLocked(m)
}

func (s *Store) findLocked(m raft.SnapshotMeta) int {
	for i, info := range s.snapshots {
		if info.Index == m.LastIncludedIndex && info.Term == m.LastIncludedTerm {
			return i
		}
	}
	return -1
}

// Prepare makes a spare log segment if none is ready. See wal.Log.Prepare.
func (s *Store) Prepare() error { return s.log.Prepare() }

// DropNextSpare frees the space of a segment that is kept for reuse. See wal.Log.DropNextSpare.
func (s *Store) DropNextSpare() error { return s.log.DropNextSpare() }

// Rolled says whether the log began a segment since the last Prepare: only then is another due.
func (s *Store) Rolled() bool { return s.log.Rolled() }

// Room is how many bytes the log can take without asking the disk for more.
func (s *Store) Room() int64 { return s.log.Room() }

// Free returns how many bytes the disk has room for, as far as the system knows.
func (s *Store) Free() (int64, error) { return s.dir.Free() }

// SaveSnapshot makes a snapshot durable, the node's own or a received one, and returns its size in
// bytes. A start uses it only if it fits the log: the log has the entry at its index, or an Append
// has named the snapshot.
func (s *Store) SaveSnapshot(meta raft.SnapshotMeta, content io.WriterTo) (int64, error) {
	assert(meta.LastIncludedIndex > 0, "storage: a snapshot includes an entry")
	info, err := snapshot.Save(s.dir, meta, content)
	if err != nil {
		return 0, err
	}
	s.saved(info)
	return info.Bytes, nil
}

// saved notes a snapshot that is durable and complete.
func (s *Store) saved(info snapshot.Info) {
	covered := s.covers(info)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.insert(info)
	if covered && info.Index > s.base.Index {
		s.base = info
	}
}

// insert keeps snapshots newest first.
func (s *Store) insert(info snapshot.Info) {
	at := 0
	for at < len(s.snapshots) && s.snapshots[at].Name > info.Name {
		at++
	}
	if at < len(s.snapshots) && s.snapshots[at].Name == info.Name {
		s.snapshots[at] = info
		return
	}
	s.snapshots = append(s.snapshots[:at], append([]snapshot.Info{info}, s.snapshots[at:]...)...)
}

// covers says whether a snapshot fits the log: the log has the last entry of the snapshot, or
// begins right after it. A snapshot has only committed entries, so a log that fits can continue
// from it (§5.4.3). One that does not fit was received, and the consensus engine has not decided
// about it yet.
func (s *Store) covers(info snapshot.Info) bool {
	last, _ := s.log.Last()
	if info.Index < s.log.Base() || info.Index > last {
		return false
	}
	term, known := s.log.Term(info.Index)
	return !known || term == info.Term
}

// Release removes log segments that have only entries before first, and snapshots that are not
// needed any more. The newest one that fits the log stays, and the one before it as long as the log
// reaches back to it.
func (s *Store) Release(first raft.Index) error {
	s.mu.Lock()
	base := s.base
	s.mu.Unlock()
	assert(first <= base.Index+1, "storage: only what a durable snapshot includes is released")
	if err := s.log.Release(first); err != nil {
		return err
	}
	return s.removeOld(base, true)
}

// GiveWay removes files that a start does not need, when the disk is full: the snapshot before the
// newest, and parts of snapshots that no peer is sending now.
func (s *Store) GiveWay() error {
	s.mu.Lock()
	base := s.base
	s.mu.Unlock()
	return s.removeOld(base, false)
}

// removeOld removes old snapshots. With spare it keeps one before the newest, if the log reaches
// back to it.
func (s *Store) removeOld(base snapshot.Info, spare bool) error {
	s.mu.Lock()
	var keep, old []snapshot.Info
	more := spare
	for _, info := range s.snapshots {
		switch {
		case info.Index >= base.Index:
			keep = append(keep, info) // the base, and what waits for the engine's decision
		case more && info.Index >= s.log.Base():
			keep, more = append(keep, info), false
		case info.Name == s.installed.Name:
			keep = append(keep, info)
		default:
			old = append(old, info)
		}
	}
	s.snapshots = keep
	passed := base.Index
	if !spare {
		passed = math.MaxUint64
	}
	old = append(old, s.staleParts(passed)...)
	s.mu.Unlock()
	return s.remove(old)
}

func (s *Store) remove(old []snapshot.Info) error {
	if len(old) == 0 {
		return nil
	}
	for _, info := range old {
		if err := snapshot.Remove(s.dir, info); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := s.dir.Sync(); err != nil {
		return fmt.Errorf("remove snapshots: %w", err)
	}
	return nil
}

// OpenSnapshot opens the newest snapshot that fits the log. It can be read until it is closed. The
// error is ErrNoSnapshot if there is none.
func (s *Store) OpenSnapshot() (raft.SnapshotMeta, io.ReadCloser, error) {
	for {
		base, err := s.newest()
		if err != nil {
			return raft.SnapshotMeta{}, nil, err
		}
		meta, content, err := snapshot.Open(s.dir, base)
		if !s.overtaken(base, err) {
			return meta, content, err
		}
	}
}

func (s *Store) newest() (snapshot.Info, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.base.Name == "" {
		return snapshot.Info{}, ErrNoSnapshot
	}
	return s.base, nil
}

// overtaken says whether a snapshot was removed because there is a newer one.
func (s *Store) overtaken(info snapshot.Info, err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Is(err, fs.ErrNotExist) && s.base != info && s.base.Index >= info.Index
}

// OpenInstalled opens the snapshot that an Append has named, to restore the state machine from it.
// If it was removed because a later Append has named a newer one, it opens that. It never opens a
// received snapshot that no Append has named, even if it fits the log: the state machine would get
// ahead of the entries that the consensus engine has handed out.
func (s *Store) OpenInstalled(meta raft.SnapshotMeta) (raft.SnapshotMeta, io.ReadCloser, error) {
	for {
		s.mu.Lock()
		info := s.installed
		if at := s.findLocked(meta); at >= 0 {
			info = s.snapshots[at]
		}
		s.mu.Unlock()
		found, content, err := snapshot.Open(s.dir, info)

		s.mu.Lock()
		replaced := errors.Is(err, fs.ErrNotExist) && s.installed.Index > info.Index &&
			s.findLocked(meta) < 0
		if err == nil && info.Name == s.installed.Name {
			s.installed = snapshot.Info{}
		}
		s.mu.Unlock()
		if !replaced {
			return found, content, err
		}
	}
}

// Bytes is the length of the log on disk, without snapshots and spares.
func (s *Store) Bytes() uint64 { return s.log.Bytes() }

// MarkEnd records that the whole log is durable, at a clean stop. See wal.Log.MarkEnd.
func (s *Store) MarkEnd() error { return s.log.MarkEnd() }

// Close gives the files back. Everything written is durable already.
func (s *Store) Close() error { return s.log.Close() }

func assert(ok bool, msg string) {
	if !ok {
		panic(msg)
	}
}
