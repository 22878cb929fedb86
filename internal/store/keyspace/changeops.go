package keyspace

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// WATCH needs the op of each name's last change. Each object that can change has that op.
// Absent names cannot have a row each, so they share a fixed number of buckets, by their hashes.
// Two names in one bucket may make an EXEC fail needlessly, which is harmless.

const (
	deletionBuckets = 1 << 16
	allNames        = deletionBuckets // the bucket of a Flush that has deleted too many names to list
	deletionSeed    = 0x64656c        // "del"
)

// deletions has, for each bucket, the op at which one of its names was last deleted or decided.
type deletions = undoMap[uint64, uint64]

func bucketOf(name string) uint64 {
	return statemachine.HashString(deletionSeed, name) % deletionBuckets
}

// track sets an object's op of its last change to that of the command.
func (e *Editor) track(changedAt *uint64) {
	if e.Version >= api.BoundedSince {
		*changedAt, e.tracked = e.Op, true
	}
}

// bury records that the command has deleted a name, or has made it permanent.
func (e *Editor) bury(name string) {
	if e.Version >= api.BoundedSince {
		e.setDeletion(bucketOf(name), e.Op)
	}
}

func (e *Editor) setDeletion(bucket, op uint64) {
	d, u, seed := &e.deletions, e.undo, statemachine.Mix(deletionSeed, bucket)
	if u.isFull() {
		saveMap(u, d)
	}
	e.deletionsHash, e.tracked = e.deletionsHash+statemachine.Mix(seed, op), true
	revert := func(r *undoRecord) { btree.Delete(&r.target.(*deletions).Map, r.a) }
	old, found := btree.Swap(&d.Map, bucket, op)
	if found {
		e.deletionsHash -= statemachine.Mix(seed, old)
		revert = func(r *undoRecord) { btree.Set(&r.target.(*deletions).Map, r.a, r.b) }
	}
	if u.needs(d.epoch) {
		r := u.add(d.epoch, 0, revert)
		r.target, r.a, r.b = d, bucket, old
	}
}

// ChangedSince reports whether a name has changed after an op. Expiry counts as a change, even
// before the name is removed.
func (e *Editor) ChangedSince(name string, op uint64) bool {
	var o Object
	if e.stored(name, &o) && !o.Permanent {
		return o.changedAt > op || e.Expired(o.Expires)
	}
	own, _ := btree.Get(&e.deletions.Map, bucketOf(name))
	all, _ := btree.Get(&e.deletions.Map, allNames)
	return max(own, all) > op
}

func (k *Keyspace) writeDeletions(w *codec.Writer) {
	w.Uvarint(uint64(btree.Len(&k.deletions.Map)))
	for bucket, op := range btree.All(&k.deletions.Map) {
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
