package storage

import (
	"cmp"
	"errors"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// DamageError names the place where a file is damaged.
type DamageError = disk.DamageError

// Finding is the result of Precheck. Damage and Torn are both nil if the directory is clean.
type Finding struct {
	Damage *disk.DamageError // damage that makes Open fail, and that a repair fixes

	// Torn is an invalid last write, which Open truncates. It was either interrupted, or damaged after
	// it was acknowledged: the directory does not show which. Last is the last entry before it.
	Torn *disk.DamageError
	Last raft.Index

	// Members is the newest configuration that is still readable, as a hint for finding the other
	// nodes. It is zero if there is none, and for a clean directory.
	Members raft.Members
}

// Precheck reads a member's directory as OpenIdentity and Open do, but changes no file. It returns
// an error for any problem that a repair cannot fix; see Diagnose.
//
// With --self-repair, a starting node calls Precheck before Open, and so reads its log and snapshot
// twice.
func Precheck(dir disk.Dir) (Finding, error) { return PrecheckAnd(dir, nil) }

// PrecheckAnd is like Precheck. If the directory is clean and check is not nil, it also calls check
// with the identity and the data that it has read.
func PrecheckAnd(dir disk.Dir, check func(Identity, Restored) error) (f Finding, err error) {
	id, err := examine(dir)
	if err == nil {
		err = wal.Settle(dir)
	}
	if err != nil {
		return Diagnose(dir, err)
	}
	s, r, err := read(dir, id, Options{}, nil)
	if err != nil {
		return Diagnose(dir, err)
	}
	if t := r.log.Torn; t != nil {
		f.Torn = &disk.DamageError{File: t.File, Offset: t.Offset,
			Detail: "the last write is invalid, although this node had acknowledged it"}
		f.Last, _ = s.log.Last()
		f.Members, err = salvageMembers(dir)
	} else if check != nil {
		return Diagnose(dir, check(id, r.Restored))
	}
	return f, err
}

// Diagnose turns the error of a failed start into a Finding, if it is damage to the log, the mark
// or a snapshot. It returns any other error unchanged: a failing disk, a damaged identity, a file
// of another node, or an unknown format.
func Diagnose(dir disk.Dir, failure error) (f Finding, err error) {
	if !errors.As(failure, &f.Damage) || f.Damage.File == identityName || f.Damage.Unknown {
		return Finding{}, failure
	}
	f.Members, err = salvageMembers(dir)
	return f, err
}

// salvageMembers returns the newest configuration that is readable in the log or in the header of a
// snapshot.
func salvageMembers(dir disk.Dir) (newest raft.Members, err error) {
	var at raft.Position
	consider := func(p raft.Position, m raft.Members) {
		if cmp.Or(cmp.Compare(p.Term, at.Term), cmp.Compare(p.Index, at.Index)) > 0 {
			at, newest = p, m
		}
	}
	snapshots, err := snapshot.List(dir)
	if err != nil {
		return newest, err
	}
	for _, info := range snapshots {
		if meta, content, err := snapshot.Open(dir, info); err == nil {
			content.Close()
			consider(raft.Position{Index: info.Index, Term: info.Term}, meta.Members)
		}
	}
	log, err := wal.Salvage(dir)
	if err != nil {
		return newest, err
	}
	for _, run := range log.Runs {
		for _, e := range run {
			if e.Kind != raft.EntryConfig {
				continue
			}
			if m, err := raft.DecodeMembers(e.Data); err == nil {
				consider(raft.Position{Index: e.Index, Term: e.Term}, m)
			}
		}
	}
	return newest, nil
}
