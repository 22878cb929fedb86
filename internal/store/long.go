package store

import (
	"strings"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// A row is copied and hashed whole whenever it changes. So from cluster version 5 on, a long value
// is kept beside its key's row, which then has an empty value. APPEND costs only what it adds, and
// EXPIRE and RENAME do not touch the value. Changing a constant here needs a cluster version.
const (
	longSince      = 5
	maxInlineBytes = 1024
	longChunkBytes = 256
	longSeed       = 0x6c6f6e67 // "long"
)

// longValue is a value that only grows at its end. Its bytes never change, so snapshots and
// watchers share them.
type longValue struct {
	bytes     []byte
	chunkHash uint64 // of all whole chunks
}

// append returns the value with more bytes. It uses the spare capacity of v, so of two results for
// one v only the later is valid; the earlier must have been rolled back.
func (v longValue) append(more []byte) longValue {
	hashed := v.hashedBytes()
	for v.bytes = append(v.bytes, more...); hashed < v.hashedBytes(); hashed += longChunkBytes {
		v.chunkHash = statemachine.HashBytes(v.chunkHash, v.bytes[hashed:hashed+longChunkBytes])
	}
	return v
}

func (v longValue) hashedBytes() int { return len(v.bytes) - len(v.bytes)%longChunkBytes }

func (v longValue) hash(name string) uint64 {
	seed := statemachine.Mix(statemachine.HashString(longSeed, name), v.chunkHash)
	return statemachine.HashBytes(seed, v.bytes[v.hashedBytes():])
}

// setLong adds the long value of a key that has none.
func (s *Store) setLong(name string, v longValue) {
	s.long.Set(strings.Clone(name), v)
	s.bytes, s.hash, s.tracked = s.bytes+uint64(len(v.bytes)), s.hash+v.hash(name), true
}

// removeLong removes the long value of a key, if it has one.
func (s *Store) removeLong(name string) {
	if v, found := s.long.Get(name); found {
		s.long.Delete(name)
		s.bytes, s.hash = s.bytes-uint64(len(v.bytes)), s.hash-v.hash(name)
	}
}

// readLong reads a long value of a snapshot. Its key's row has been read.
func (s *Store) readLong(r *codec.Reader, name string) {
	value := r.Bytes()
	if row, found := s.keys.Get(name); !found || len(readKey(row).value) > 0 ||
		len(value) <= maxInlineBytes {
		r.Fail(errContradiction)
		return
	}
	s.setLong(name, longValue{}.append(value))
}
