package keyspace

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/persistent"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// While a checkpoint is open, the data changes in place, and each change leaves a record of the old
// value. Once the records have reached maxUndoBytes, a container is forked before its next change,
// and needs no more records. So a small command copies nothing but the values that it overwrites,
// and a large one keeps at most one old copy of each page. Nothing replicated depends on which of
// the two ways is taken. Small rows have a third way, which needs less memory: see setAside.
//
// An epoch is a counter that rises with each checkpoint and each Freeze. Each container, such as a
// map or a List, stores the epoch in which it was created or last forked. If that was since the
// open checkpoint began, its changes need no records: a rollback drops or replaces the container as
// a whole.

const maxUndoBytes, undoRecordBytes = 256 << 10, 80

// undoLog holds the records that a rollback needs. All databases share one.
type undoLog struct {
	epoch    uint64 // rises with each Checkpoint and each Freeze
	since    uint64 // the epoch of the innermost open checkpoint, or 0
	frozenAt uint64 // the epoch of the last Freeze; frozen databases share all older objects

	records []undoRecord
	oldRows []byte
	bytes   int // the memory that the records hold
	sums    []savedSums
	aside   map[*undoRows]*asideRows
}

// undoRecord reverts one change. The other fields are the arguments of revert, so that frequent
// changes need no closure.
type undoRecord struct {
	revert     func(*undoRecord)
	epoch      uint64 // the container's epoch before the change
	target     any
	key, value string
	a, b       uint64
}

// needs reports whether a change to a container with the given epoch needs an undo record. It does
// if the container is older than the innermost open checkpoint.
func (u *undoLog) needs(epoch uint64) bool { return epoch < u.since }

func (u *undoLog) isFull() bool { return u.bytes >= maxUndoBytes }

// add appends a record for a container with the given epoch. bytes is the size of the old data that
// the record holds. The caller sets the record's arguments.
func (u *undoLog) add(epoch uint64, bytes int, revert func(*undoRecord)) *undoRecord {
	u.bytes += undoRecordBytes + bytes
	u.records = append(u.records, undoRecord{})
	r := &u.records[len(u.records)-1]
	r.revert, r.epoch = revert, epoch
	return r
}

// undoRows is a persistent.Packed whose changes can be rolled back.
type undoRows struct {
	persistent.Packed
	undo  *undoLog
	epoch uint64
}

// Set gives a key a copy of a value.
func (m *undoRows) Set(key string, value []byte) {
	m.record(key)
	m.Packed.Set(key, value)
}

// Delete removes a key.
func (m *undoRows) Delete(key string) {
	m.record(key)
	m.Packed.Delete(key)
}

func (m *undoRows) record(key string) {
	u := m.undo
	if !u.needs(m.epoch) {
		return
	}
	old, found := m.Locate(key)
	if u.bytes+len(old) >= maxUndoBytes {
		if len(old) > maxUndoBytes/4 || !m.setAside(key, old, found) {
			m.save()
		}
		return
	}
	r := u.add(m.epoch, len(key)+len(old), deleteRow)
	if r.target, r.key = m, key; found {
		r.revert, r.a, r.b = restoreRow, uint64(len(u.oldRows)), uint64(len(old))
		u.oldRows = append(u.oldRows, old...)
	}
}

// asideRows holds the original value of each row that setAside has saved under one checkpoint, and
// the keys of the rows that did not exist.
type asideRows struct {
	epoch, since uint64 // the undoLog's values when the first row was set aside
	old, created persistent.Packed
}

// setAside saves the old value of a row in an asideRows once the undo log is full, and reports
// whether it could. The alternative is to fork the map, but then a command that changes one row in
// each page would copy every page, and double the data. For each map, a command sets rows aside
// under only one checkpoint, so that no row is saved twice.
func (m *undoRows) setAside(key string, old []byte, found bool) bool {
	u := m.undo
	a := u.aside[m]
	if a == nil {
		if a = (&asideRows{epoch: u.epoch, since: u.since}); u.aside == nil {
			u.aside = map[*undoRows]*asideRows{}
		}
		u.aside[m] = a
		// This record counts as maxUndoBytes, so the log stays full, and no later row gets its own
		// record.
		u.add(m.epoch, maxUndoBytes, func(*undoRecord) { a.restore(m) })
	} else if a.epoch != u.epoch || a.since != u.since {
		return false
	}
	_, isKept := a.old.Locate(key)
	switch _, isNew := a.created.Locate(key); {
	case isKept || isNew:
	case found:
		a.old.Set(key, old)
	default:
		a.created.Set(key, nil)
	}
	return true
}

func (a *asideRows) restore(m *undoRows) {
	for key := range a.created.All() {
		m.Delete(string(key))
	}
	for key, value := range a.old.All() {
		m.Set(string(key), value)
	}
}

func deleteRow(r *undoRecord) { r.target.(*undoRows).Delete(r.key) }

func restoreRow(r *undoRecord) {
	m := r.target.(*undoRows)
	m.Set(r.key, m.undo.oldRows[r.a:][:r.b])
}

// save makes a rollback restore the whole map.
func (m *undoRows) save() {
	if u := m.undo; u.needs(m.epoch) {
		old := *m
		u.add(m.epoch, 0, func(*undoRecord) {
			*m = old
			m.fork() // makes the map's hash index forget the pages that were rolled back
		})
		m.fork()
		m.epoch = u.epoch
	}
}

func (m *undoRows) fork() { m.Packed = m.Fork() }

func (m *undoRows) clear() {
	m.save()
	m.Packed = persistent.Packed{}
}

// undoMap is a btree.Map whose changes can be rolled back, if recordKey or saveMap precedes each.
type undoMap[V any] struct {
	btree.Map[string, V]
	epoch uint64
}

// recordKey makes a rollback restore one key of m. bytes is the size of the key's current value.
func recordKey[V any](u *undoLog, m *undoMap[V], key string, bytes int) {
	if u.isFull() {
		saveMap(u, m)
	} else if u.needs(m.epoch) {
		old, found := btree.Get(&m.Map, key)
		u.add(m.epoch, bytes, func(*undoRecord) {
			if found {
				btree.Set(&m.Map, strings.Clone(key), old)
			} else {
				btree.Delete(&m.Map, key)
			}
		})
	}
}

// saveMap makes a rollback restore the whole map.
func saveMap[V any](u *undoLog, m *undoMap[V]) {
	if u.needs(m.epoch) {
		old := *m
		u.add(m.epoch, 0, func(*undoRecord) { *m = old })
		m.Map, m.epoch = btree.Fork(&m.Map), u.epoch
	}
}

func clearMap[V any](u *undoLog, m *undoMap[V]) {
	saveMap(u, m)
	m.Map = btree.Map[string, V]{}
}
