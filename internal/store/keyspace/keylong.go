package keyspace

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A row is copied and hashed whole whenever it changes. So from cluster version 5 on, a long value
// is kept beside its key's row, which then has an empty value. APPEND costs only what it adds, and
// EXPIRE and RENAME do not touch the value. Changing a constant here needs a cluster version.
const (
	maxInlineBytes = 1024
	longChunkBytes = 256
	longSeed       = 0x6c6f6e67 // "long"
)

// longValue is a value that only grows at its end. Its bytes never change, so snapshots and
// watchers share them. A draft is the exception: see keydraft.go.
type longValue struct {
	bytes     []byte
	chunkHash uint64 // the hash of all whole chunks; meaningless in a draft
	draft     *draft // nil unless the value is a draft
}

// append returns v extended by more. It writes into the spare capacity of v, so a second append to
// the same v overwrites the result of the first. That is safe only if the first was rolled back.
func (v longValue) append(more []byte) longValue {
	hashed := v.hashedBytes()
	v.bytes = append(v.bytes, more...)
	if v.draft != nil {
		return v
	}
	return v.hashChunks(hashed)
}

// hashChunks returns v with chunkHash brought up to date. hashed is the number of bytes that
// chunkHash already covers.
func (v longValue) hashChunks(hashed int) longValue {
	for ; hashed < v.hashedBytes(); hashed += longChunkBytes {
		v.chunkHash = statemachine.HashBytes(v.chunkHash, v.bytes[hashed:hashed+longChunkBytes])
	}
	return v
}

func (v longValue) hashedBytes() int { return len(v.bytes) - len(v.bytes)%longChunkBytes }

func (v longValue) hash(name string) uint64 {
	if v.draft != nil {
		return 0
	}
	seed := statemachine.Mix(statemachine.HashString(longSeed, name), v.chunkHash)
	return statemachine.HashBytes(seed, v.bytes[v.hashedBytes():])
}

// setLong adds the long value of a key that has none.
func (c *keys) setLong(e *Editor, name string, v longValue) {
	e.updateChange(v)
	recordKey(c.undo, &c.long, name, 0)
	btree.Set(&c.long.Map, strings.Clone(name), v)
	c.bytes, c.hash, e.tracked = c.bytes+uint64(len(v.bytes)), c.hash+v.hash(name), true
}

// removeLong removes the long value of a key, if it has one.
func (c *keys) removeLong(e *Editor, name string) {
	if v, found := btree.Get(&c.long.Map, name); found {
		e.updateChange(v) // a rollback may have restored an earlier value
		recordKey(c.undo, &c.long, name, len(v.bytes))
		btree.Delete(&c.long.Map, name)
		c.bytes, c.hash = c.bytes-uint64(len(v.bytes)), c.hash-v.hash(name)
	}
}

func writeLongValues(k *Keyspace, w *codec.Writer, _ byte) {
	for name, v := range btree.Drain(&k.keys.long.Map) {
		w.Byte(byte(longRow))
		w.String(name)
		w.Bytes(v.bytes)
	}
}

func readLongValue(e *Editor, r *codec.Reader, name string, _ byte) {
	value := r.Bytes()
	var o Object
	if !e.keys.find(name, &o) || o.Size > 0 || len(value) <= maxInlineBytes {
		r.Fail(errContradiction)
		return
	}
	e.keys.setLong(e, name, longValue{}.append(value))
}
