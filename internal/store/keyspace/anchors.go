package keyspace

import (
	"encoding/binary"
	"strings"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A cursor of SCAN is the hash of the name at which the next page begins, and every node must find
// that name at once. An index of all names would double the memory of small keys. So from cluster
// version 5 on, a page ends only before an anchor: a name whose cursor is a multiple of anchorGap.
// Only the anchors are indexed. In a small store any name will do, because a search is cheap.
//
// A Scan can be a step of a write, which every replica must execute alike. So changing one of these
// constants needs a cluster version.
const (
	anchorGap = 16
	// maxSmallScan is the number of names up to which a page may begin at any name.
	maxSmallScan = 1024
	// maxSearched limits how many names NameOfCursor examines for a cursor that is not an anchor.
	maxSearched = 4 * maxSmallScan
)

// CursorOf returns the number that stands for a name in Redis's SCAN. It is never 0, and has at
// most 53 bits, so a float64 holds it exactly.
func CursorOf(name string) uint64 {
	const cursorSeed, cursorBits = 0x637572, 53 // "cur"
	return max(1, statemachine.HashString(cursorSeed, name)>>(64-cursorBits))
}

func isAnchor(cursor uint64) bool { return cursor%anchorGap == 0 }

// anchors indexes the anchors of one type: the names at which a page of SCAN may begin. Each key is
// a cursor followed by its name. The index can be rebuilt from the names, so it is neither hashed
// nor written to snapshots.
type anchors struct{ undoRows }

func cursorKey(cursor uint64) string { return string(binary.BigEndian.AppendUint64(nil, cursor)) }

func (a *anchors) add(name string) {
	if cursor := CursorOf(name); isAnchor(cursor) {
		a.Set(cursorKey(cursor)+name, nil)
	}
}

func (a *anchors) remove(name string) {
	if cursor := CursorOf(name); isAnchor(cursor) {
		a.Delete(cursorKey(cursor) + name)
	}
}

// find returns the name with a cursor, or "".
func (a *anchors) find(cursor uint64) string {
	key := cursorKey(cursor)
	for found := range a.From(key) {
		if string(found[:len(key)]) == key {
			return string(found[len(key):])
		}
		break
	}
	return ""
}

// NameOfCursor returns the name that has the given cursor and prefix, or "" if that name is gone.
// If it has to search, it passes the cost of each step to spend, and gives up with ok false if
// spend returns false.
func (e *Editor) NameOfCursor(cursor uint64, prefix string, spend func(cost int) bool) (
	name string, ok bool,
) {
	indexed, searched := e.Rules.ScanAnchors, 0
	if indexed && isAnchor(cursor) {
		for _, c := range e.all() {
			name = max(name, c.shared().anchors.find(cursor))
		}
		if !strings.HasPrefix(name, prefix) {
			return "", true
		}
		return name, true
	}
	for n := range e.Names(prefix, "") {
		if !spend(TouchCost + len(n.Name)) {
			return "", false
		}
		if CursorOf(n.Name) == cursor {
			return n.Name, true
		}
		if searched++; indexed && searched == maxSearched {
			break
		}
	}
	return "", true
}

// MayBeginPage reports whether a page of SCAN may begin at name, which requires that every node can
// find the name by its cursor.
func (e *Editor) MayBeginPage(name string) bool {
	all, _ := e.Count()
	return !e.Rules.ScanAnchors || isAnchor(CursorOf(name)) || all <= maxSmallScan
}
