package storage

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"iter"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// Source is the data of a cluster, without any node's identity or vote: a snapshot, and the log
// entries that follow it. Reading and writing it needs no state machine.
type Source struct {
	Cluster string // the ID of the cluster that the data comes from
	Service string // the name of the application that wrote it; "": not known

	// Snapshot describes Content. If the data begins with entry 1, the snapshot's index is 0, Content
	// is nil, and Snapshot.Members is the cluster's first configuration. Otherwise Snapshot.Members is
	// not used.
	Snapshot raft.SnapshotMeta
	Content  func() (io.ReadCloser, error)

	// Entries yields the entries after the snapshot, of every kind and without a gap. It stops after
	// the first error. It is nil if there are no entries.
	Entries iter.Seq2[raft.Entry, error]
}

// Stopped is the content of a stopped node's data directory.
type Stopped struct {
	Source
	Node uint64        // 0 in a restored directory that no node has used
	Last raft.Position // the last entry of Source; without entries, the end of its snapshot

	// Damage is the reason why a node would not start on the directory, or nil. If it is set, Source
	// has the data that is still readable, which may be nothing.
	Damage *disk.DamageError
}

// ErrNoData means that a directory is empty, or that its node has never been part of a cluster.
var ErrNoData = errors.New("the directory holds no data of a cluster")

// ReadStopped reads the directory of a node that is not running, and changes nothing. It includes
// the entries that the node did not know to be committed: their writes may have been acknowledged.
// The errors are ErrNoData, *UnfinishedError, a *ForeignError for the directory of a newer release,
// and those of the disk.
func ReadStopped(dir disk.Dir) (*Stopped, error) {
	id, err := examine(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoData
	}
	s := &Stopped{Source: Source{Cluster: id.Cluster, Service: ReadService(dir)}, Node: id.Node}
	if err == nil {
		err = s.read(dir, id)
	}
	var foreign *ForeignError
	var unreadable *fs.PathError
	switch {
	case errors.As(err, &foreign) && foreign.Newer:
		return nil, err
	case errors.As(err, &unreadable) && disk.IsUnreadable(err):
		name := unreadable.Path[strings.LastIndexByte(unreadable.Path, '/')+1:]
		err = &disk.DamageError{File: name, Detail: "the disk cannot read the file"}
	}
	if s.Damage, err = damageOf(err); err != nil {
		return nil, err
	}
	if s.Damage != nil {
		return s, s.salvage(dir, id)
	}
	return s, nil
}

// read fills s from the directory, which it reads the way a starting node does.
func (s *Stopped) read(dir disk.Dir, id Identity) error {
	if id.Cluster == "" && id.Origin.IsZero() {
		return ErrNoData
	}
	if id.Cluster != "" {
		store, r, err := read(dir, id, Options{}, nil)
		if err != nil {
			return err
		}
		s.take(dir, id, store.base, r.Raft.Entries)
	}
	if id.Origin.IsZero() || s.Last.Index > 0 {
		return nil
	}
	if id.Cluster != "" && !HasRestored(dir) {
		return nil // a member that has yet to copy the restored data from the leader
	}
	src, err := OpenRestored(dir)
	if err == nil {
		err = verifyRestored(dir)
	}
	if err != nil {
		return err
	}
	if src.Cluster = id.Cluster; id.Cluster == "" {
		src.Cluster = id.Origin.Cluster
	}
	s.Source, s.Last = src, id.Origin.Position()
	return nil
}

// take fills s.Source with the snapshot base, which may be zero, and with the entries after it. It
// skips any entries that base includes.
func (s *Stopped) take(dir disk.Dir, id Identity, base snapshot.Info, entries []raft.Entry) {
	s.Last = raft.Position{Index: base.Index, Term: base.Term}
	s.Snapshot = raft.SnapshotMeta{LastIncludedIndex: base.Index, LastIncludedTerm: base.Term}
	s.Content = nil
	if base.Index > 0 {
		s.Content = func() (io.ReadCloser, error) {
			_, content, err := snapshot.Open(dir, base)
			return content, err
		}
	} else {
		for _, p := range id.Peers {
			s.Snapshot.Members.Voters = append(s.Snapshot.Members.Voters, raft.NodeID(p.Node))
		}
	}
	for len(entries) > 0 && entries[0].Index <= base.Index {
		entries = entries[1:]
	}
	if n := len(entries); n > 0 {
		s.Last = raft.Position{Index: entries[n-1].Index, Term: entries[n-1].Term}
	}
	s.Entries = func(yield func(raft.Entry, error) bool) {
		for _, e := range entries {
			if !yield(e, nil) {
				return
			}
		}
	}
}

// salvage sets the source to the newest state that can be rebuilt from a damaged directory: a valid
// snapshot, or the empty state, and the entries that follow it without a gap.
func (s *Stopped) salvage(dir disk.Dir, id Identity) error {
	log, err := wal.Salvage(dir)
	if err != nil {
		return err
	}
	if id.Incarnation == "" {
		id = guessIdentity(dir, log.Node)
	}
	if s.Cluster == "" && log.Cluster != [16]byte{} {
		s.Cluster, s.Node = hex.EncodeToString(log.Cluster[:]), log.Node
	}
	snapshots, err := snapshot.List(dir)
	if err != nil {
		return err
	}
	snapshots = slices.DeleteFunc(snapshots, func(info snapshot.Info) bool {
		return snapshot.Verify(dir, info) != nil
	})
	s.take(dir, id, snapshot.Info{}, nil)
	for _, base := range append(snapshots, snapshot.Info{}) {
		for _, run := range append(log.Runs, nil) {
			if run != nil && !continues(run, base) {
				continue
			}
			other := *s
			other.take(dir, id, base, run)
			if other.Last.Term > s.Last.Term ||
				other.Last.Term == s.Last.Term && other.Last.Index > s.Last.Index {
				*s = other
			}
		}
	}
	return nil
}

// continues reports whether run, a sequence of consecutive entries, can follow the snapshot base.
// It must contain the snapshot's last entry, or begin right after that entry.
func continues(run []raft.Entry, base snapshot.Info) bool {
	first := run[0].Index
	if first > base.Index {
		return first == base.Index+1 && run[0].Term >= base.Term
	}
	at := base.Index - first
	return at < raft.Index(len(run)) && run[at].Term == base.Term
}

// guessIdentity extracts the founders' IDs from a damaged identity file, as far as they are
// legible, and returns them as Peers. If none is legible, Peers has only the given node. Replaying
// the log from entry 1 needs these IDs as the first configuration.
func guessIdentity(dir disk.Dir, node uint64) (id Identity) {
	text, _ := readFile(dir, identityName, identityMax)
	_, peers, _ := strings.Cut(string(text), `"peers"`)
	for _, field := range strings.Split(peers, `"node":`)[1:] {
		var p PeerIdentity
		number, _, _ := strings.Cut(field, ",")
		if json.Unmarshal([]byte(number), &p.Node) == nil && p.Node > 0 &&
			(len(id.Peers) == 0 || p.Node > id.Peers[len(id.Peers)-1].Node) {
			id.Peers = append(id.Peers, p)
		}
	}
	if len(id.Peers) == 0 {
		id.Peers = []PeerIdentity{{Node: max(1, node)}}
	}
	return id
}
