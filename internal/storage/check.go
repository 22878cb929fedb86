package storage

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// Report is what a start would find in a directory.
type Report struct {
	Identity  Identity
	Nameless  bool // the identity is missing or damaged
	Verdict   wal.Verdict
	Snapshots []Checked // newest first
	// Redundant is set if the verdict is corrupt only for snapshots that a start can do without.
	Redundant bool
}

// Checked is a snapshot that was read from end to end.
type Checked struct {
	snapshot.Info
	Damage *disk.DamageError // nil: it is valid
}

// Check reads a directory as a start does, with the same code, and changes nothing. The verdict is
// corrupt if a start would refuse the directory, or if any snapshot is damaged: a snapshot gets its
// name only when it is durable, so it is never torn. It is a torn tail if a start would cut off the
// log's last write. Check passes the log's records and bad places to visit. The error comes from
// the disk.
func Check(dir disk.Dir, visit func(wal.Record)) (Report, error) {
	id, err := examine(dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = damaged(0, "the file is missing")
	}
	if err == nil && id.Restored() {
		err = verifyRestored(dir)
	}
	out := Report{Identity: id, Nameless: id.Incarnation == ""}
	damage, err := damageOf(err)
	if err != nil {
		return out, err
	}
	if damage != nil {
		kind := "damage"
		if damage.File == identityName {
			kind = identityName
		}
		visit(wal.Record{File: damage.File, Offset: damage.Offset, Kind: kind})
	}
	if err := out.checkSnapshots(dir); err != nil {
		return out, err
	}
	_, r, err := read(dir, id, Options{verify: out.verify}, visit)
	found, err := damageOf(err)
	if err != nil {
		return out, err
	}
	if found != nil && (damage == nil || *found != *damage) {
		visit(wal.Record{File: found.File, Offset: found.Offset, Kind: "damage"})
	}
	if damage == nil {
		damage = found
	}
	out.Verdict = wal.Verdict{Class: wal.Clean}
	torn := r.log.Torn
	if torn != nil {
		visit(wal.Record{File: torn.File, Offset: torn.Offset, Length: torn.Cut, Kind: "torn"})
	}
	bad := slices.IndexFunc(out.Snapshots, func(c Checked) bool { return c.Damage != nil })
	if damage == nil && bad >= 0 {
		damage, out.Redundant = out.Snapshots[bad].Damage, true
	}
	switch {
	case damage != nil:
		out.Verdict = wal.Verdict{Class: wal.Corrupt, File: damage.File, Offset: damage.Offset,
			Detail: damage.Detail}
	case torn != nil:
		out.Verdict = wal.Verdict{Class: wal.TornTail, File: torn.File, Offset: torn.Offset,
			Detail: torn.String()}
	}
	return out, nil
}

// damageOf returns err as damage if a start refuses the directory because of it, or as an error of
// the disk.
func damageOf(err error) (*disk.DamageError, error) {
	var damage *disk.DamageError
	var foreign *ForeignError
	switch {
	case errors.As(err, &damage):
		return damage, nil
	case errors.As(err, &foreign):
		return &disk.DamageError{File: foreign.File, Detail: foreign.Detail}, nil
	}
	return nil, err
}

// checkSnapshots reads every snapshot file.
func (r *Report) checkSnapshots(dir disk.Dir) error {
	all, err := snapshot.List(dir)
	if err != nil {
		return err
	}
	for _, info := range all {
		c := Checked{Info: info}
		if err := snapshot.Verify(dir, info); err != nil && !errors.As(err, &c.Damage) {
			return err
		}
		r.Snapshots = append(r.Snapshots, c)
	}
	return nil
}

func (r *Report) find(info snapshot.Info) *Checked {
	for i := range r.Snapshots {
		if r.Snapshots[i].Info == info {
			return &r.Snapshots[i]
		}
	}
	panic("storage: a snapshot appeared while the directory was read")
}

// verify uses the result of checkSnapshots instead of reading the snapshot again.
func (r *Report) verify(dir disk.Dir, info snapshot.Info) (raft.SnapshotMeta, error) {
	if c := r.find(info); c.Damage != nil {
		return raft.SnapshotMeta{}, c.Damage
	}
	meta, content, err := snapshot.Open(dir, info)
	if err != nil {
		return meta, err
	}
	return meta, content.Close()
}
