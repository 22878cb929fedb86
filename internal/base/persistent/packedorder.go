package persistent

import (
	"iter"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// This file has the methods of Packed that find keys by their order.

// First returns the lowest key without a search, or nil if there is none. It is valid until the
// next change.
func (m *Packed) First() []byte {
	for _, p := range btree.All(&m.pages) {
		if len(p.records) > 0 {
			k, _, _ := split(p.records)
			return k
		}
	}
	return nil
}

// LocateFrom returns the lowest key ≥ from, or nil. It is valid until the next change. Like Locate,
// it remembers the place, so that a key which is then set below the result needs no search.
func (m *Packed) LocateFrom(from string) []byte {
	if at := m.placeOf(from); at.page != nil && at.at < len(at.page.records) {
		k, _, _ := split(at.page.records[at.at:])
		return k
	}
	return m.firstFrom(from)
}

// LocateNext returns the lowest key ≥ from with its value, which is valid until the next change.
// Like Locate, it remembers the place of that key, so that a Delete of it needs no search. Do not
// call it on a map that was forked.
func (m *Packed) LocateNext(from string) (key string, value []byte, found bool) {
	var at place
	m.search(from, &at)
	if at.page == nil {
		return "", nil, false
	}
	if at.at == len(at.page.records) {
		at = m.startOfNextPage(at.first)
	}
	if at.page == nil {
		return "", nil, false
	}
	k, value, rest := split(at.page.records[at.at:])
	at.key = string(k)
	at.end = len(at.page.records) - len(rest)
	at.valueAt = at.end - len(value)
	m.sought = at
	return at.key, value, true
}

// startOfNextPage returns the place before the first record that follows the page with the key
// first. Its page is nil if there is no such record.
func (m *Packed) startOfNextPage(first string) place {
	for next, p := range btree.From(&m.pages, first) {
		if next != first && len(p.records) > 0 {
			return place{first: next, page: p}
		}
	}
	return place{}
}

func (m *Packed) firstFrom(from string) []byte {
	for k := range m.From(from) {
		return k
	}
	return nil
}

// All yields every key with its value, in ascending order. Both are valid until the next change.
func (m *Packed) All() iter.Seq2[[]byte, []byte] { return m.From("") }

// From yields the keys ≥ from with their values, in ascending order.
func (m *Packed) From(from string) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		first, p, found := m.pageOf(from)
		if !found {
			return
		}
		at := p.find(from).at
		for _, p := range btree.From(&m.pages, first) {
			for rest := p.records[at:]; len(rest) > 0; {
				k, v, next := split(rest)
				if !yield(k, v) {
					return
				}
				rest = next
			}
			at = 0
		}
	}
}

// Before returns the highest key below k, with its value. Both are valid until the next change.
func (m *Packed) Before(k string) (key, value []byte, found bool) {
	for _, p := range btree.BackwardFrom(&m.pages, k) {
		rest := p.records[:p.find(k).at]
		if len(rest) == 0 {
			continue
		}
		for len(rest) > 0 {
			key, value, rest = split(rest)
		}
		return key, value, true
	}
	return nil, nil, false
}
