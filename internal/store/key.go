package store

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// key is a value under a name. Its row is revision and expires as varints, and the value unless
// that is a longValue.
type key struct {
	revision uint64 // the op that changed it last
	expires  uint64 // log time, ms; 0: never
	value    []byte
	long     longValue // empty unless value is its bytes
}

// inlineBytes returns how much of the value is copied when the key is stored again.
func (k *key) inlineBytes() int { return len(k.value) - len(k.long.bytes) }

func (s *Store) key(name string) (k key, found bool) {
	row, found := s.keys.Get(name)
	if !found {
		return key{}, false
	}
	if k = s.keyOf(name, row); s.expired(k.expires) {
		return key{}, false
	}
	return k, true
}

// keyOf is readKey with the key's long value, if it has one.
func (s *Store) keyOf(name string, row []byte) key {
	k := readKey(row)
	if len(k.value) == 0 {
		if long, found := s.long.Get(name); found {
			k.value, k.long = long.bytes, long
		}
	}
	return k
}

// readKey reads a row, which the value is a part of.
func readKey(row []byte) (k key) {
	revision, n := binary.Uvarint(row)
	expires, m := binary.Uvarint(row[n:])
	return key{revision: revision, expires: expires, value: row[n+m:]}
}

func (s *Store) setKey(ctx *statemachine.Context, name string, k key) {
	s.vacate(name)
	if s.version >= longSince && k.inlineBytes() > maxInlineBytes {
		k.long = longValue{}.append(k.value)
		s.cost += len(k.value)
	}
	row := binary.AppendUvarint(s.row[:0], k.revision)
	row = binary.AppendUvarint(row, k.expires)
	if k.long.bytes == nil {
		s.note(ctx.Op, Put, name, s.history.copyOf(k.value))
		row = append(row, k.value...)
		s.set(&s.keys, name, row)
	} else {
		s.note(ctx.Op, Put, name, k.long.bytes)
		s.set(&s.keys, name, row)
		s.setLong(name, k.long)
	}
	if cap(row) <= replyKept {
		s.row = row
	}
}

// GetKey asks for a key's value (Reply.Values) and revision.
type GetKey struct{ Key string }

func (GetKey) query() {}

// Record is its encoding.
func (q *GetKey) Record(r *codec.Record) { r.String(&q.Key) }

// Fields are what callers say.
func (q *GetKey) Fields() []operation.Field { return []operation.Field{fieldName(&q.Key)} }

func (s *Store) getKey(_ *statemachine.Context, q GetKey) Reply {
	if !validName(q.Key) {
		return Reply{Code: BadRequest}
	}
	k, found := s.key(q.Key)
	if !found {
		return Reply{Code: s.missing(q.Key, NoSuchKey)}
	}
	return Reply{Revision: k.revision, Values: [][]byte{k.value}}
}
