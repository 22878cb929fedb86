package store

import (
	"cmp"
	"encoding/binary"
	"iter"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Scan asks for names of all types, in their order. Reply.Values has those that match, and
// Reply.Next the name at which the next Scan begins, or "" at the end.
type Scan struct {
	noFields
	Prefix         string
	From           string // the first name to look at
	Cursor         uint64 // without From: its CursorOf; if no name has that, the scan begins anew
	Pattern        []byte // see matchGlob
	Strings, Lists bool   // which types match
	Count          uint64 // names to look at, at least; 0: all
}

// Record is its encoding.
func (c *Scan) Record(r *codec.Record) {
	r.String(&c.Prefix)
	r.String(&c.From)
	r.Uvarint(&c.Cursor)
	r.Bytes(&c.Pattern)
	r.Bool(&c.Strings)
	r.Bool(&c.Lists)
	r.Uvarint(&c.Count)
}

// Names returns the names that it touches.
func (c *Scan) Names() []string { return []string{c.Prefix} }

// Narrow limits the scan to the names with a prefix.
func (c *Scan) Narrow(prefix string) { c.Prefix = operation.Narrow(c.Prefix, prefix) }

func (s *Store) scan(_ *statemachine.Context, q Scan) (r Reply) {
	prefix := q.Prefix
	if literal := literalPrefix(q.Pattern); strings.HasPrefix(literal, prefix) {
		prefix = literal
	}
	if q.From == "" && q.Cursor != 0 {
		var ok bool
		if q.From, ok = s.nameOfCursor(q.Cursor, prefix); !ok {
			return Reply{Code: TooCostly}
		}
	}
	seen := uint64(0)
	for n := range s.names(prefix, q.From) {
		if seen++; seen > q.Count && q.Count > 0 && s.mayBeginPage(n.name) {
			r.Next = n.name
			break
		}
		matches, steps := matchGlob(q.Pattern, n.name)
		if !s.spend(touchCost + len(n.name) + steps) {
			return Reply{Code: TooCostly}
		}
		wanted := n.of == Stack && q.Lists || n.of > Stack && q.Strings
		if matches && wanted && !s.emit(&r, n.name) {
			return Reply{Code: ResultsTooLarge}
		}
	}
	return r
}

// Count asks how many names with a prefix exist (Reply.Size). Without a prefix, Reply.Reserved is
// how many of them have a deadline.
type Count struct {
	noFields
	Prefix string
}

// Record is its encoding.
func (c *Count) Record(r *codec.Record) { r.String(&c.Prefix) }

// Names returns the names that it touches.
func (c *Count) Names() []string { return []string{c.Prefix} }

// Narrow limits the count to the names with a prefix.
func (c *Count) Narrow(prefix string) { c.Prefix = operation.Narrow(c.Prefix, prefix) }

// countsDueSince is the cluster version from which on a Count without a prefix never walks all
// names. Its cost matters in a write.
const countsDueSince = 5

func (s *Store) countNames(_ *statemachine.Context, q Count) (r Reply) {
	if q.Prefix == "" {
		r.Reserved = uint64(s.due.Len() - s.leases.Len())
		if !s.expired(s.Due()) || s.version >= countsDueSince {
			return s.countUnexpired(r)
		}
	}
	for n := range s.names(q.Prefix, "") {
		if !s.spend(touchCost + len(n.name)) {
			return Reply{Code: TooCostly}
		}
		r.Size += mark(1, n.of != 0)
	}
	return r
}

// countUnexpired sets Reply.Size to the number of names. It looks only at those that have expired
// and await their removal.
func (s *Store) countUnexpired(r Reply) Reply {
	r.Size = uint64(s.keys.Len() + s.decisions.Len() + s.filled)
	for due := range s.due.All() {
		if !s.expired(binary.BigEndian.Uint64(due)) {
			break
		}
		if !s.spend(touchCost + len(due)) {
			return Reply{Code: TooCostly}
		}
		if of := Type(due[8]); of == Key {
			r.Size--
		} else if k, _ := s.stacks.Get(string(due[9:])); of == Stack && k.size() > 0 {
			r.Size--
		}
	}
	return r
}

// typedName is a name with its type, which is 0 if the name is absent under Redis's rules.
type typedName struct {
	name string
	of   Type
}

// maxMerged is how many names are merged at a time.
const maxMerged = 256

// names yields the names with a prefix, of all types, in order from a name on.
func (s *Store) names(prefix, from string) iter.Seq[typedName] {
	return func(yield func(typedName) bool) {
		var merged []typedName
		for from, count := max(prefix, from), 16; ; count = min(2*count, maxMerged) {
			merged = s.appendNames(merged[:0], from, count)
			slices.SortFunc(merged, func(a, b typedName) int { return cmp.Compare(a.name, b.name) })
			for _, n := range merged[:min(count, len(merged))] {
				if !strings.HasPrefix(n.name, prefix) || !yield(n) {
					return
				}
			}
			if len(merged) < count {
				return
			}
			from = merged[count-1].name + "\x00"
		}
	}
}

// appendNames appends the first count names of each type, from a name on.
func (s *Store) appendNames(names []typedName, from string, count int) []typedName {
	left := count
	add := func(name string, of Type, present bool) (more bool) {
		names = append(names, typedName{name, Type(mark(uint64(of), present))})
		left--
		return left > 0
	}
	s.stacks.From(from)(func(name string, k *stack) bool {
		return add(name, Stack, k.size() > 0 && !s.expired(k.expires))
	})
	left = count
	s.keys.From(from)(func(name, row []byte) bool {
		return add(string(name), Key, !s.expired(readKey(row).expires))
	})
	left = count
	s.decisions.From(from)(func(name, _ []byte) bool { return add(string(name), Decision, true) })
	return names
}
