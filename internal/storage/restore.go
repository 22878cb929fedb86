package storage

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// restore chooses the newest snapshot that fits the log. Newer ones that are damaged are not
// needed. Newer ones that are valid were received from a leader shortly before the crash.
func (s *Store) restore(found wal.Recovered, o Options) (reading, error) {
	if o.verify == nil {
		o.verify = verify
	}
	var said []string
	if found.Torn != nil {
		said = append(said, found.Torn.String())
	}
	if found.New && len(s.snapshots) > 0 {
		// A log begins before the first snapshot is saved.
		return reading{}, &disk.DamageError{File: s.snapshots[0].Name,
			Detail: "the snapshot exists, but its log is missing"}
	}
	out := reading{log: found}
	out.Raft = raft.Restored{Hard: found.Hard, Entries: found.Entries, Commit: found.Commit}
	meta, passed, err := s.choose(o.verify)
	if err != nil {
		return reading{}, err
	}
	var firstDamage error
	for _, p := range passed {
		if p.damage != nil {
			if firstDamage == nil {
				firstDamage = p.damage
			}
			said = append(said, "skipped a snapshot: "+p.damage.Error())
		}
	}
	if s.base.Name == "" {
		if found.PrevIndex > 0 {
			if firstDamage != nil {
				return reading{}, firstDamage
			}
			return reading{}, &disk.DamageError{File: snapshotOf(found), Detail: fmt.Sprintf(
				"the log starts after entry %d, but no snapshot covers the entries up to it", found.PrevIndex)}
		}
		meta = raft.SnapshotMeta{Members: o.InitialMembers}
	} else {
		base := s.base
		out.Snapshot = func() (io.ReadCloser, error) {
			_, r, err := snapshot.Open(s.dir, base)
			return r, err
		}
	}
	out.Raft.Snapshot = meta
	out.Torn = strings.Join(said, "; ")
	// Valid ones stay: the sender knows that they are durable, and may still ask to install them.
	var whole []snapshot.Info
	for _, p := range passed {
		if p.damage == nil {
			whole = append(whole, p.info)
		} else {
			out.damaged = append(out.damaged, p.info)
		}
	}
	s.snapshots = append(whole, s.snapshots[len(passed):]...)
	return out, nil
}

// passedOver is a snapshot that a start doesn't use.
type passedOver struct {
	info   snapshot.Info
	damage error // nil: it is valid, but does not fit the log (yet)
}

// choose sets base to the newest valid snapshot that fits the log.
func (s *Store) choose(
	verify func(disk.Dir, snapshot.Info) (raft.SnapshotMeta, error),
) (raft.SnapshotMeta, []passedOver, error) {
	var passed []passedOver
	for _, info := range s.snapshots {
		meta, err := verify(s.dir, info)
		var damage *disk.DamageError
		switch {
		case err == nil && !s.covers(info):
			passed = append(passed, passedOver{info: info})
		case err == nil:
			s.base = info
			return meta, passed, nil
		case errors.As(err, &damage):
			passed = append(passed, passedOver{info: info, damage: err})
		default:
			return raft.SnapshotMeta{}, nil, err
		}
	}
	return raft.SnapshotMeta{}, passed, nil
}

func verify(dir disk.Dir, info snapshot.Info) (raft.SnapshotMeta, error) {
	meta, r, err := snapshot.Open(dir, info)
	if err != nil {
		return meta, err
	}
	defer r.Close()
	_, err = io.Copy(io.Discard, r)
	return meta, err
}

// snapshotOf returns the name of the snapshot file that the log needs, as far as it is known.
func snapshotOf(found wal.Recovered) string {
	if m := found.Snapshot; m != nil && m.LastIncludedIndex == found.PrevIndex {
		return snapshot.FileName(*m)
	}
	return "snap-*"
}
