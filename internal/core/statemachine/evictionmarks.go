package statemachine

import (
	"cmp"
	"slices"
)

// evictionMark records that results of one boot's requests were evicted from the kept table
// (kept.go) before their retention ended. A retry of such a request must not be taken for a new
// request, which would execute the write twice.
type evictionMark struct {
	node, boot uint64
	serial     uint64 // the highest serial that was evicted
	storedAt   uint64 // log time of the newest evicted result; the mark expires with it
}

func (m evictionMark) hash() uint64 {
	return Mix(Mix(Mix(Mix(mixB, m.node), m.boot), m.serial), m.storedAt)
}

func compareMarks(a, b evictionMark) int {
	return cmp.Or(cmp.Compare(a.node, b.node), cmp.Compare(a.boot, b.boot))
}

// evictionMarks has at most one mark for each boot, in ascending order. It is empty unless the
// deduplication table was full within the retention.
type evictionMarks []evictionMark

func (t evictionMarks) search(id nodeRequest) (int, bool) {
	return slices.BinarySearchFunc(t, evictionMark{node: id.node, boot: id.boot}, compareMarks)
}

// covers reports whether the result of a request may have been evicted early.
func (t evictionMarks) covers(id nodeRequest) bool {
	at, found := t.search(id)
	return found && id.serial <= t[at].serial
}

// add records that a row is being evicted. Rows are evicted oldest first.
func (t *evictionMarks) add(row *keptRow) {
	at, found := t.search(row.id)
	if !found {
		*t = slices.Insert(*t, at, evictionMark{node: row.id.node, boot: row.id.boot})
	}
	m := &(*t)[at]
	m.serial, m.storedAt = max(m.serial, row.id.serial), row.storedAt
}

// evict removes the marks that have expired.
func (t *evictionMarks) evict(logTime, retentionMs uint64) {
	*t = slices.DeleteFunc(*t, func(m evictionMark) bool {
		return expired(m.storedAt, logTime, retentionMs)
	})
}

func (t evictionMarks) write(w *replyWriter) {
	w.Uvarint(uint64(len(t)))
	for _, m := range t {
		w.Uvarint(m.node)
		w.Uvarint(m.boot)
		w.Uvarint(m.serial)
		w.Uvarint(m.storedAt)
	}
}

func (s *State) readEvictionMarks(r *replyReader) {
	for count := r.Uvarint(); count > 0 && r.Err() == nil; count-- {
		m := evictionMark{r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()}
		n := len(s.evicted)
		if n > 0 && compareMarks(s.evicted[n-1], m) >= 0 || !s.before(0, 0, m.storedAt) {
			r.Fail(errContradiction)
			return
		}
		s.evicted = append(s.evicted, m)
	}
}
