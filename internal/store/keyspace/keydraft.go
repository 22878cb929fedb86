package keyspace

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// Snapshots and watchers share a long value, so a change within it needs a copy. From cluster
// version api.DraftsSince on, that copy is a draft until the end of the request: nothing shares it
// yet, so later changes are made in place. At the end of the request the draft is sealed: it is
// hashed, once, and becomes an ordinary long value. Watchers get one change for a draft, which has
// its last value.

// draft marks a longValue that the current request has copied.
type draft struct {
	database int
	name     string
	epoch    uint64 // the undoLog's epoch when the copy was made
	change   int    // the index of the draft's Put in journal.changes, or a constant below
}

const (
	changeNotNoted    = -1 // the draft has not been stored yet
	changeNotObserved = -2 // its change has no observer
)

// Patch overwrites a part of a key's value: Bytes replaces the bytes from Offset on.
type Patch struct {
	Offset int
	Bytes  []byte
}

// CanPatch reports whether Editor.Patch can be used on o. That requires a key with a long value,
// and a cluster version that has drafts.
func (e *Editor) CanPatch(o *Object) bool {
	return e.Rules.CopiesOnce && o.Type == Key && o.CopyBytes < len(o.Value)
}

// PatchCopyBytes returns how many bytes Editor.Patch would copy or append to give the value of o
// the given length. It does not count the patches themselves.
func (e *Editor) PatchCopyBytes(o *Object, length int) int {
	if e.keys.get(o.Name).long.draft == nil {
		return length
	}
	return length - len(o.Value)
}

// Patch pads a key's value with zeros until it has the given length, and then applies the patches
// in order. They must lie within that length. It may change the bytes of o.Value.
func (e *Editor) Patch(o *Object, length int, patches ...Patch) {
	k := e.keys.get(o.Name)
	v := &k.long
	if v.draft == nil {
		v.draft = &draft{e.selected, o.Name, e.undo.epoch, changeNotNoted}
		v.bytes = v.bytes[:len(v.bytes):len(v.bytes)] // so that append makes the only copy
		if length == len(v.bytes) {
			v.bytes = bytes.Clone(v.bytes)
		}
		e.drafts = append(e.drafts, v.draft)
	}
	v.bytes = append(v.bytes, make([]byte, length-len(v.bytes))...)
	for _, p := range patches {
		target := v.bytes[p.Offset:][:len(p.Bytes)]
		if e.undo.needs(v.draft.epoch) {
			old := bytes.Clone(target)
			e.undo.add(v.draft.epoch, len(old), func(*undoRecord) { copy(target, old) })
		}
		copy(target, p.Bytes)
	}
	k.value = v.bytes
	e.keys.set(e, o.Name, &k)
}

// noteLong records the Put of a long value. For a draft, only the first Put is recorded.
func (e *Editor) noteLong(name string, v longValue) {
	d := v.draft
	if d != nil && d.change != changeNotNoted {
		e.events++ // count an event anyway, so that JournalBytes covers this write's undo record
		return
	}
	index := len(e.changes)
	e.note(Put, name, v.bytes)
	if d == nil {
		return
	}
	d.change = changeNotObserved
	if len(e.changes) > index {
		d.change = index
	}
}

// updateChange sets the value in a draft's recorded Change to the draft's current bytes.
func (e *Editor) updateChange(v longValue) {
	if v.draft != nil && v.draft.change >= 0 {
		e.changes[v.draft.change].Value = v.bytes
	}
}

// sealed returns v as an ordinary long value. If v is a draft, it computes the hash.
func (v longValue) sealed() longValue {
	if v.draft == nil {
		return v
	}
	return longValue{bytes: v.bytes}.hashChunks(0)
}

// sealDrafts turns the request's drafts into ordinary, hashed long values. No checkpoint may be
// open.
func (e *Editor) sealDrafts() {
	defer e.Select(e.selected)
	for _, d := range e.drafts {
		e.Select(d.database)
		if v, _ := btree.Get(&e.keys.long.Map, d.name); v.draft == d {
			e.keys.removeLong(e, d.name)
			e.keys.setLong(e, d.name, v.sealed())
		}
	}
	e.drafts = emptied(e.drafts)
}
