package store

import (
	"errors"
	"fmt"
	"io"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/persistent"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// A snapshot stream is: the magic, whose last byte is the version; from version 2 on, the op of the
// last change of a key; the stacks, then the keys, the decisions, and what stacks have besides
// items, each in the order of their names, with type and content; the type 0; and the hash of the
// whole. A store is written in the lowest version that can hold it: version 1 has only stacks,
// from version 3 on each stack ends with the items in its slots, and version 4 has the deletions
// after that op, and each stack's traits after its name. Version 5 has the quota's low-water mark
// after the deletions, and the long values last.
const (
	snapshotMagic   = "drystone store "
	snapshotVersion = 5
)

// typeEnd stands where another thing would have its type.
const typeEnd = 0

// The types of rows that belong to a stack (numbered), and of a key's long value.
const (
	leaseRow    = Decision + 1 + iota
	returnedRow // a back
	longRow
)

// maxPosition is as far as an item can get from position 0, and far from where numbers end.
const maxPosition = 1 << 62

// errContradiction is a snapshot whose parts cannot have been true together.
var errContradiction = errors.New("the snapshot is internally inconsistent")

// frozen is a Store as of one moment. It is immutable and written on any goroutine.
type frozen Store

func (f *frozen) format() byte {
	if f.long.Len() > 0 || f.lowWater > 0 {
		return 5
	}
	if f.tracked {
		return 4
	}
	if f.returns > 0 {
		return 3
	}
	if f.decisions.Len()+f.leases.Len()+f.returned.Len() > 0 || f.history.last > 0 {
		return 2
	}
	return 1
}

// WriteTo writes the snapshot.
func (f *frozen) WriteTo(to io.Writer) (int64, error) {
	w := codec.NewWriter(to)
	w.Write([]byte(snapshotMagic))
	w.Byte(f.format())
	if f.format() > 1 {
		w.Uvarint(f.history.last)
	}
	if f.tracked {
		f.deletions.write(w)
	}
	if f.format() >= 5 {
		w.Uvarint(f.lowWater)
	}
	for name, k := range f.stacks.From("") {
		w.Byte(byte(Stack))
		w.String(name)
		if f.tracked {
			k.stackTraits.write(w)
		}
		w.Uint64(uint64(k.items.Lo()))
		w.Uvarint(uint64(k.items.Len()))
		for item := range k.items.All() {
			w.String(item)
		}
		if f.format() >= 3 {
			k.writeReturns(w)
		}
	}
	writeRows(w, Key, &f.keys)
	writeRows(w, Decision, &f.decisions)
	writeRows(w, leaseRow, &f.leases)
	writeRows(w, returnedRow, &f.returned)
	for name, v := range f.long.All() {
		w.Byte(byte(longRow))
		w.String(name)
		w.Bytes(v.bytes)
	}
	w.Byte(typeEnd)
	w.Uint64((*Store)(f).Hash())
	return w.Flush()
}

func writeRows(w *codec.Writer, of Type, t *table) {
	for name, row := range t.All() {
		w.Byte(byte(of))
		w.Bytes(name)
		w.Bytes(row)
	}
}

// Restore replaces the content by what a snapshot wrote, and reads r to its end. An error leaves
// the content as it was.
func (s *Store) Restore(r io.Reader) error {
	from := codec.NewReader(r)
	fresh := New()
	if err := fresh.read(from); err != nil {
		return fmt.Errorf("restore the store: %w", err)
	}
	fresh.history.restored(&s.history)
	*s = *fresh
	return nil
}

func (s *Store) read(r *codec.Reader) error {
	var magic [len(snapshotMagic)]byte
	r.Full(magic[:])
	if r.Err() == nil && string(magic[:]) != snapshotMagic {
		return fmt.Errorf("the data does not start with a store snapshot's magic bytes: %w",
			codec.ErrMalformed)
	}
	version := r.Byte()
	switch {
	case r.Err() != nil:
	case version > snapshotVersion:
		return fmt.Errorf("snapshot version %d is unknown: %w", version, api.ErrNeedsUpgrade)
	case version == 0:
		return fmt.Errorf("invalid snapshot version 0: %w", codec.ErrMalformed)
	}
	if version > 1 {
		op := r.Uvarint()
		s.history.last = op
		s.hash += hashOfLast(op)
	}
	if s.tracked = version >= 4; s.tracked {
		s.readDeletions(r)
	}
	if version >= 5 {
		s.lowWater = r.Uvarint()
	}
	last, kind := "", Stack
	for r.Err() == nil {
		next := Type(r.Byte())
		if next == typeEnd {
			break
		}
		if next != kind {
			last = ""
		}
		name := r.String()
		switch {
		case next < kind || next > longRow || next > Stack && version == 1 ||
			next == longRow && version < 5:
			r.Fail(codec.ErrMalformed)
		case next == longRow && name > last:
			s.readLong(r, name)
		case next > Decision && name > last:
			s.readNumbered(r, next, name)
		case !validName(name), name <= last, s.taken(name):
			r.Fail(errContradiction)
		case next == Stack:
			s.readStack(r, name, version)
		default:
			s.readRow(r, next, name)
		}
		last, kind = name, next
	}
	if hash := r.Uint64(); r.Err() == nil && hash != s.Hash() {
		r.Fail(errContradiction)
	}
	return r.End()
}

// readRow reads a key or a decision. Their rows begin with varints, two and one.
func (s *Store) readRow(r *codec.Reader, of Type, name string) {
	t, varints := &s.keys, 2
	if of == Decision {
		t, varints = &s.decisions, 1
	}
	row := r.Bytes()
	head := codec.NewDecoder(row)
	for range varints {
		head.Uvarint()
	}
	if head.Err() != nil {
		r.Fail(errContradiction)
		return
	}
	s.set(t, name, row)
}

func (s *Store) readStack(r *codec.Reader, name string, version byte) {
	k := &stack{}
	if k.seed = statemachine.HashString(hashSeed, name); version >= 4 {
		k.stackTraits.read(r)
	}
	lo := int64(r.Uint64())
	if lo < -maxPosition || lo > maxPosition {
		r.Fail(errContradiction)
		return
	}
	k.items = persistent.NewDequeAt[string](lo)
	for left := r.Uvarint(); left > 0 && r.Err() == nil; left-- {
		k.add(r.String(), Top)
	}
	if version >= 3 {
		k.readReturns(r)
	}
	s.attach(name, k)
}

func (t *stackTraits) write(w *codec.Writer) {
	w.Uint64(t.seed)
	w.Uvarint(t.changedAt)
	w.Uvarint(t.expires<<1 | mark(1, t.transient))
}

func (t *stackTraits) read(r *codec.Reader) {
	seed, changedAt, rest := r.Uint64(), r.Uvarint(), r.Uvarint()
	if changedAt == 0 && (seed != t.seed || rest != 0) {
		r.Fail(errContradiction)
	}
	*t = stackTraits{seed, changedAt, rest >> 1, rest&1 != 0}
}
