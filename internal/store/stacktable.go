package store

import (
	"iter"

	"github.com/drystone-store/drystone/internal/persistent"
)

// stackTable holds the stacks. Lists and snapshots need them in an ordered map that can be forked.
// But among a million names, nearly every step of a search in that map misses the CPU's cache, so
// operations find their stack through a hash index.
type stackTable struct {
	ordered persistent.Map[string, *stack]
	// index is shared by all forks, and is right only for the newest. It is never ranged over.
	index map[string]*stack

	undoable bool     // a rollback may follow
	changed  []string // the names that were set or deleted while the table was undoable
}

// Get returns the stack with a name, and whether there is one.
func (t *stackTable) Get(name string) (*stack, bool) {
	k, found := t.index[name]
	return k, found
}

// From yields the stacks whose names are at least from, in the order of their names.
func (t *stackTable) From(from string) iter.Seq2[string, *stack] { return t.ordered.From(from) }

// set adds a stack, in place of the one with its name.
func (t *stackTable) set(k *stack) {
	t.ordered.Set(k.name, k)
	t.index[k.name] = k
	t.note(k.name)
}

func (t *stackTable) remove(k *stack) {
	t.ordered.Delete(k.name)
	delete(t.index, k.name)
	t.note(k.name)
}

func (t *stackTable) note(name string) {
	if t.undoable {
		t.changed = append(t.changed, name)
	}
}

// undo makes the index right for before, from which t was forked while it was undoable.
func (t *stackTable) undo(before *stackTable) {
	for _, name := range t.changed[len(before.changed):] {
		if k, found := before.ordered.Get(name); found {
			t.index[k.name] = k
		} else {
			delete(t.index, name)
		}
	}
}

// commit notes that no rollback follows.
func (t *stackTable) commit() {
	clear(t.changed)
	t.undoable, t.changed = false, t.changed[:0]
}
