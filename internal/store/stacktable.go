package store

import (
	"iter"

	"github.com/drystone-store/drystone/internal/persistent"
)

// stackTable holds the stacks. Lists and snapshots need their names in an ordered map that can be
// forked. But among a million names, nearly every step of a search in that map misses the CPU's
// cache. So operations find their stack through a hash index, and the copy of a stack that a
// snapshot shares replaces it in an arena.
type stackTable struct {
	numbers persistent.Map[string, int] // by name
	arena   persistent.Arena[*stack]
	anchors anchors
	// index is shared by all forks, and is right only for the newest. It is never ranged over.
	// It is nil in a View.
	index map[string]*stack

	undoable bool     // a rollback may follow
	changed  []string // the names that were set or deleted while the table was undoable
}

// Get returns the stack with a name, and whether there is one.
func (t *stackTable) Get(name string) (*stack, bool) {
	if t.index == nil {
		return t.search(name)
	}
	k, found := t.index[name]
	return k, found
}

// search is Get without the index.
func (t *stackTable) search(name string) (*stack, bool) {
	number, found := t.numbers.Get(name)
	if !found {
		return nil, false
	}
	return t.arena.Get(number), true
}

// From yields the stacks whose names are at least from, in the order of their names.
func (t *stackTable) From(from string) iter.Seq2[string, *stack] {
	return func(yield func(string, *stack) bool) {
		for name, number := range t.numbers.From(from) {
			if !yield(name, t.arena.Get(number)) {
				return
			}
		}
	}
}

// fork makes t a fork of itself. A copy of t from before may only be read, but not with Get.
func (t *stackTable) fork() {
	t.numbers, t.arena, t.anchors.Packed = t.numbers.Fork(), t.arena.Fork(), t.anchors.Fork()
}

// add adds a stack with a new name.
func (t *stackTable) add(k *stack) {
	k.number = t.arena.Add(k)
	t.numbers.Set(k.name, k.number)
	t.anchors.add(k.name)
	t.index[k.name] = k
	t.note(k.name)
}

// replace puts the copy of a stack in its place.
func (t *stackTable) replace(k *stack) {
	t.arena.Set(k.number, k)
	t.index[k.name] = k
	t.note(k.name)
}

func (t *stackTable) remove(k *stack) {
	t.arena.Remove(k.number)
	t.numbers.Delete(k.name)
	t.anchors.remove(k.name)
	delete(t.index, k.name)
	t.note(k.name)
}

// clear removes all stacks. The old index is left to an undo.
func (t *stackTable) clear() {
	*t = stackTable{index: map[string]*stack{}, undoable: t.undoable, changed: t.changed}
}

func (t *stackTable) note(name string) {
	if t.undoable {
		t.changed = append(t.changed, name)
	}
}

// undo makes the index right for before, from which t was forked while it was undoable.
func (t *stackTable) undo(before *stackTable) {
	for _, name := range t.changed[len(before.changed):] {
		if k, found := before.search(name); found {
			before.index[k.name] = k
		} else {
			delete(before.index, name)
		}
	}
}

// commit notes that no rollback follows.
func (t *stackTable) commit() {
	clear(t.changed)
	t.undoable, t.changed = false, t.changed[:0]
}
