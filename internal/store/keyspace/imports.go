package keyspace

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// MaxImports limits the number of import records, which do not count towards the quota. At the
// limit, the oldest finished record is dropped, or the oldest of all if none is finished. Changing
// it needs a cluster version.
const MaxImports = 16_384

// importsTag precedes the records of imports in a snapshot, after the scripts.
const importsTag Type = 22

// ImportRecord is the state of the imports of one input.
type ImportRecord struct {
	Progress   string // encoded by package importer; usually "" once an import has finished
	ChangedAt  uint64 // the op of the record's last change
	FinishedAt uint64 // the op at which an import last finished, or 0
}

// age returns the record's sort key for eviction: finished imports come first, oldest change first.
func (r *ImportRecord) age() uint64 {
	if r.Progress == "" || r.FinishedAt == r.ChangedAt {
		return r.ChangedAt
	}
	return r.ChangedAt | 1<<63
}

// imports holds the import records, which all databases share. Each change forks the maps, so a
// copy of the struct never changes.
type imports struct {
	byID  btree.Map[string, ImportRecord]
	byAge btree.Map[uint64, string]
	floor uint64 // the highest ChangedAt of a dropped record
	sum   uint64 // the sum of the records' hashes
}

// Import returns the record with an ID. If there is none, it returns the zero record and the op
// droppedUntil. A record may have existed and been dropped if its last change was at or before that
// op.
func (d *Databases) Import(id string) (r ImportRecord, droppedUntil uint64) {
	if r, found := btree.Get(&d.imports.byID, id); found {
		return r, 0
	}
	return r, d.imports.floor
}

// SetImport stores a record with the command's op as ChangedAt. A command may call it once.
func (e *Editor) SetImport(id string, r ImportRecord) {
	s := &e.imports
	s.byID, s.byAge = btree.Fork(&s.byID), btree.Fork(&s.byAge)
	if _, found := btree.Get(&s.byID, id); found {
		s.remove(id)
	} else if btree.Len(&s.byID) >= MaxImports {
		_, oldest, _ := btree.Min(&s.byAge)
		s.floor = max(s.floor, s.remove(oldest).ChangedAt)
	}
	// A node that restores a snapshot with imports sets tracked, so set it here too.
	r.ChangedAt, e.byNumber[0].tracked = e.Op, true
	s.add(strings.Clone(id), r)
}

// flushImports drops all records.
func (e *Editor) flushImports() {
	if btree.Len(&e.imports.byID) > 0 {
		e.imports = imports{floor: e.Op}
	}
}

func (s *imports) add(id string, r ImportRecord) {
	btree.Set(&s.byID, id, r)
	btree.Set(&s.byAge, r.age(), id)
	s.sum += r.hash(id)
}

func (s *imports) remove(id string) ImportRecord {
	r, _ := btree.Get(&s.byID, id)
	btree.Delete(&s.byID, id)
	btree.Delete(&s.byAge, r.age())
	s.sum -= r.hash(id)
	return r
}

func (r *ImportRecord) hash(id string) uint64 {
	const seed = 0x696d70 // "imp"
	h := statemachine.Mix(statemachine.Mix(seed, r.ChangedAt), r.FinishedAt)
	return statemachine.HashString(statemachine.HashString(h, id), r.Progress)
}

func (s *imports) hash() uint64 { return s.sum + s.floor }

func (s *imports) used() bool { return btree.Len(&s.byID) > 0 || s.floor > 0 }

func (s *imports) write(w *codec.Writer) {
	if !s.used() {
		return
	}
	w.Byte(byte(importsTag))
	w.Uvarint(s.floor)
	w.Uvarint(uint64(btree.Len(&s.byID)))
	for id, r := range btree.All(&s.byID) {
		w.String(id)
		w.String(r.Progress)
		w.Uvarint(r.ChangedAt)
		w.Uvarint(r.FinishedAt)
	}
}

func (s *imports) read(r *codec.Reader) {
	s.floor = r.Uvarint()
	for left, last := r.Uvarint(), ""; left > 0 && r.Err() == nil; left-- {
		id, record := r.String(), ImportRecord{r.String(), r.Uvarint(), r.Uvarint()}
		if s.add(id, record); id <= last || btree.Len(&s.byAge) != btree.Len(&s.byID) {
			r.Fail(errContradiction)
		}
		last = id
	}
}
