package keyspace

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// WATCH needs the op of each name's last change. An object that can change stores that op itself.
// Deleted names cannot have a row each, so they are hashed into a fixed number of buckets, and each
// bucket stores the op of its last deletion. Two names in one bucket may make an EXEC fail
// needlessly, which is harmless.

const (
	deletionBuckets = 1 << 16
	// allNames is an extra bucket that applies to every name. A Flush sets it if it deletes too many
	// names to record each.
	allNames     = deletionBuckets
	deletionSeed = 0x64656c // "del"
)

func bucketOf(name string) uint64 {
	return statemachine.HashString(deletionSeed, name) % deletionBuckets
}

// track sets changedAt, the op of an object's last change, to the op of the current command.
func (e *Editor) track(changedAt *uint64) {
	if e.Rules.TracksChanges {
		*changedAt, e.tracked = e.Op, true
	}
}

// bury records for WATCH that the command has deleted a name, or has stored a Decision under it.
func (e *Editor) bury(name string) {
	if e.Rules.TracksChanges {
		e.setDeletion(bucketOf(name), e.Op)
	}
}

func (e *Editor) setDeletion(bucket, op uint64) {
	seed := statemachine.Mix(deletionSeed, bucket)
	e.deletionsHash, e.tracked = e.deletionsHash+statemachine.Mix(seed, op), true
	if old, found := e.deletions.swap(e.undo, bucket, op); found {
		e.deletionsHash -= statemachine.Mix(seed, old)
	}
}

// ChangedSince reports whether a name has changed after an op. Expiry counts as a change, even
// before the name is removed.
func (e *Editor) ChangedSince(name string, op uint64) bool {
	var o Object
	if e.stored(name, &o) && !o.Permanent {
		return o.changedAt > op || e.Expired(o.Expires)
	}
	return max(e.deletions.get(bucketOf(name)), e.deletions.get(allNames)) > op
}

func (k *Keyspace) writeDeletions(w *codec.Writer) {
	w.Uvarint(uint64(k.deletions.length))
	for bucket, op := range k.deletions.all {
		w.Uvarint(bucket)
		w.Uvarint(op)
	}
}

func (e *Editor) readDeletions(r *codec.Reader) {
	for left, next := r.Uvarint(), uint64(0); left > 0 && r.Err() == nil; left-- {
		bucket, op := r.Uvarint(), r.Uvarint()
		if bucket < next || bucket > maxDeletionRow {
			r.Fail(errContradiction)
			return
		}
		e.setDeletion(bucket, op)
		next = bucket + 1
	}
}
