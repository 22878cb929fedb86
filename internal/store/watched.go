package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/persistent"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// WATCH needs the op of each name's last change. A key has its revision, and a stack changedAt.
// Absent names cannot have a row each, so they share a fixed number of buckets, by their hashes.
// Two names in one bucket may make an EXEC fail needlessly, which is harmless.

const (
	deletionBuckets = 1 << 16
	allNames        = deletionBuckets // the bucket of a Flush that has deleted too many names to list
	deletionSeed    = 0x64656c        // "del"
)

// deletions has, for each bucket, the op at which one of its names was last deleted or decided.
type deletions struct {
	ops  persistent.Map[uint64, uint64]
	hash uint64 // its part of the store's hash
}

func bucketOf(name string) uint64 {
	return statemachine.HashString(deletionSeed, name) % deletionBuckets
}

// track records that the command is changing a stack.
func (s *Store) track(k *stack) {
	if s.version >= RedisSince {
		k.changedAt, s.tracked = s.op, true
	}
}

// bury records that the command has deleted or decided a name.
func (s *Store) bury(name string) {
	if s.version >= RedisSince {
		s.setDeletion(bucketOf(name), s.op)
	}
}

func (s *Store) setDeletion(bucket, op uint64) {
	d, seed := &s.deletions, statemachine.Mix(deletionSeed, bucket)
	change := statemachine.Mix(seed, op)
	if old, found := d.ops.Get(bucket); found {
		change -= statemachine.Mix(seed, old)
	}
	d.ops.Set(bucket, op)
	d.hash, s.hash, s.tracked = d.hash+change, s.hash+change, true
}

// changedSince reports whether a name has changed after an op. Expiry counts as a change, even
// before the name is removed.
func (s *Store) changedSince(name string, op uint64) bool {
	if row, found := s.keys.Get(name); found {
		k := readKey(row)
		return k.revision > op || s.expired(k.expires)
	}
	if k, found := s.stacks.Get(name); found {
		return k.changedAt > op || s.expired(k.expires)
	}
	own, _ := s.deletions.ops.Get(bucketOf(name))
	all, _ := s.deletions.ops.Get(allNames)
	return max(own, all) > op
}

func (d *deletions) write(w *codec.Writer) {
	w.Uvarint(uint64(d.ops.Len()))
	for bucket, op := range d.ops.All() {
		w.Uvarint(bucket)
		w.Uvarint(op)
	}
}

func (s *Store) readDeletions(r *codec.Reader) {
	for left, next := r.Uvarint(), uint64(0); left > 0 && r.Err() == nil; left-- {
		bucket, op := r.Uvarint(), r.Uvarint()
		if bucket < next || bucket > allNames {
			r.Fail(errContradiction)
			return
		}
		s.setDeletion(bucket, op)
		next = bucket + 1
	}
}
