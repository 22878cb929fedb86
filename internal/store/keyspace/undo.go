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
// Each container has the epoch in which it was created or last forked. If that is not before the
// open checkpoint, a rollback drops or replaces the container as a whole.

const maxUndoBytes, undoRecordBytes = 256 << 10, 80

// undoLog belongs to all databases.
type undoLog struct {
	epoch    uint64 // rises with each Checkpoint and each Freeze
	since    uint64 // the epoch of the innermost open checkpoint, or 0
	frozenAt uint64 // the epoch of the last Freeze; frozen databases share all older objects

	records []undoRecord
	oldRows []byte
	bytes   int // that the records keep in memory
	sums    []savedSums
	aside   map[*undoRows]*asideRows
}

// undoRecord reverts one change. The other fields are the arguments of revert, so that frequent
// changes need no closure.
type undoRecord struct {
	revert     func(*undoRecord)
	epoch      uint64 // of the container, before the change
	target     any
	key, value string
	a, b       uint64
}

// needs reports whether a change to a container of an epoch needs a record.
func (u *undoLog) needs(epoch uint64) bool { return epoch < u.since }

func (u *undoLog) isFull() bool { return u.bytes >= maxUndoBytes }

// add appends a record that keeps so many bytes of old data. The caller sets its arguments.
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

// asideRows has the first old value of each row that has changed under one checkpoint.
type asideRows struct {
	epoch, since uint64 // of the undoLog
	old, created persistent.Packed
}

// setAside keeps an old row once the records are full, and reports whether it could. With a fork, a
// command that changes one row in each page would double the data. A command does this under only
// one checkpoint for each map, so that it keeps no row twice.
func (m *undoRows) setAside(key string, old []byte, found bool) bool {
	u := m.undo
	a := u.aside[m]
	if a == nil {
		if a = (&asideRows{epoch: u.epoch, since: u.since}); u.aside == nil {
			u.aside = map[*undoRows]*asideRows{}
		}
		u.aside[m] = a
		u.add(m.epoch, maxUndoBytes, func(*undoRecord) { a.restore(m) }) // no later row gets a record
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
			m.fork() // so that the index drops the newer pages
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

// recordKey makes a rollback restore one key, whose value takes so many bytes.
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
