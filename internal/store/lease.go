package store

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/codec"
)

// lease is an item that was given out, and returns unless it is acknowledged in time. Its number is
// the op that gave it out.
type lease struct {
	ends       uint64 // log time, ms
	deliveries uint64 // how often the item was given out
	most       uint64 // after so many it is dead; 0: it never is
	end        End    // from which it was taken
	place      int64  // its position there
	value      []byte
}

// Record is the row of a lease.
func (l *lease) Record(r *codec.Record) {
	r.Uvarint(&l.ends)
	r.Uvarint(&l.deliveries)
	r.Uvarint(&l.most)
	r.Byte((*byte)(&l.end))
	r.Varint(&l.place)
	r.Bytes(&l.value)
}

// readLease reads a row, which the value is a part of.
func readLease(row []byte) (l lease, err error) {
	err = codec.Decode(row, &l)
	return l, err
}

func (s *Store) setLease(name string, l *lease) {
	row := codec.Encode(s.row[:0], l)
	s.set(&s.leases, name, row)
	if cap(row) <= replyKept {
		s.row = row
	}
}

// deadSuffix ends the name of the stack for items that were given out too often.
const deadSuffix = ".dead"

// numbered is the name of a row that belongs to a stack, such as a lease. The rows of a stack lie
// side by side, by their numbers.
func numbered(stack string, number uint64) string {
	name := make([]byte, 0, 2+len(stack)+8)
	name = append(binary.BigEndian.AppendUint16(name, uint16(len(stack))), stack...)
	return string(binary.BigEndian.AppendUint64(name, number))
}

// splitNumbered takes such a name apart. ok is false for any other.
func splitNumbered(name string) (stack string, number uint64, ok bool) {
	n := len(name) - 8
	if n < 2 || int(binary.BigEndian.Uint16([]byte(name))) != n-2 {
		return "", 0, false
	}
	return name[2:n], binary.BigEndian.Uint64([]byte(name[n:])), true
}

// deadOf returns the stack for the dead items of another. It creates it, unless the name would be
// too long or stands for something else. ended is the log time at which the item's lease ended.
func (s *Store) deadOf(name string, ended uint64) (k *stack, ok bool) {
	name += deadSuffix
	k, ok = s.stacks.Get(name)
	ok = ok && (k.expires == 0 || k.expires > ended)
	if !ok && validName(name) && !s.taken(name) {
		s.effect.deadStacks += uint64(len(name)) + stackBytes
		return s.create(name), true
	}
	return k, ok
}

// forget removes all rows of a table that belong to a stack.
func (s *Store) forget(t *table, stack string) {
	for _, name := range s.rowsOf(t, stack) {
		s.remove(t, name)
	}
}

// rowsOf returns the names of the rows of a table that belong to a stack.
func (s *Store) rowsOf(t *table, stack string) (names []string) {
	if t.Len() == 0 {
		return nil
	}
	for name := range t.From(numbered(stack, 0)) {
		if of, _, _ := splitNumbered(string(name)); of != stack {
			break
		}
		names = append(names, string(name))
	}
	return names
}

// tally counts a lease of a stack, or with -1 one less.
func (s *Store) tally(stack string, times int) {
	given, _ := s.reserved.Get(stack)
	if given += uint64(times); given > 0 {
		s.reserved.Set(stack, given)
	} else {
		s.reserved.Delete(stack)
	}
}

// readNumbered reads a row of a snapshot that belongs to a stack.
func (s *Store) readNumbered(r *codec.Reader, of Type, name string) {
	row := r.Bytes()
	stack, number, ok := splitNumbered(name)
	k, found := s.stacks.Get(stack)
	if !ok || !found || r.Err() != nil {
		r.Fail(errContradiction)
		return
	}
	t := &s.leases
	if of == returnedRow {
		t = &s.returned
		position := int64(number)
		var b back
		ok = codec.Decode(row, &b) == nil && b.deliveries > 0 && validEnd(b.end) &&
			position >= k.items.Lo() && position < k.items.Hi()
	} else {
		l, err := readLease(row)
		ok = err == nil && l.ends > 0 && l.deliveries > 0 && validEnd(l.end)
	}
	if !ok {
		r.Fail(errContradiction)
		return
	}
	s.set(t, name, row)
}
