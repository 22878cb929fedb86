package keyspace

import (
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/base/persistent/deque"
)

// This file stores values by number, in a container that forks in constant time. Package
// persistent has the rules of forks, and explains why the operations are functions.

// arenaPageValues is how many values of an arena share a page, which is copied as a whole.
const arenaPageValues = 64

// arena stores each value under a number that it assigns. It reuses the numbers of removed values.
// Replacing a value touches much less memory than in a B-tree with as many keys. The zero arena is
// empty and ready to use.
type arena[V any] struct {
	pages btree.Map[int, *arenaPage[V]] // the key is a value's number / arenaPageValues
	next  int                           // the lowest number that was never used
	free  deque.Deque[int]              // the numbers of removed values
	epoch uint64
}

type arenaPage[V any] struct {
	epoch  uint64 // only the arena with this epoch may change the page; others copy it first
	values [arenaPageValues]V
}

// forkArena returns an arena with the same content that may be changed; a may only be read from now
// on. It takes constant time.
func forkArena[V any](a *arena[V]) arena[V] {
	return arena[V]{
		pages: btree.Fork(&a.pages), next: a.next, free: deque.Fork(&a.free), epoch: a.epoch + 1,
	}
}

// addToArena adds a value, and returns its number.
func addToArena[V any](a *arena[V], v V) (number int) {
	if deque.Len(&a.free) > 0 {
		number = deque.PopTop(&a.free)
	} else {
		number, a.next = a.next, a.next+1
	}
	setInArena(a, number, v)
	return number
}

// getFromArena returns the value stored under number, which must be in use.
func getFromArena[V any](a *arena[V], number int) V {
	p, _ := btree.Get(&a.pages, number/arenaPageValues)
	return p.values[number%arenaPageValues]
}

// setInArena replaces the value stored under number, which must be in use.
func setInArena[V any](a *arena[V], number int, v V) {
	p, found := btree.Get(&a.pages, number/arenaPageValues)
	if !found || p.epoch != a.epoch {
		own := &arenaPage[V]{epoch: a.epoch}
		if found {
			own.values = p.values
		}
		btree.Set(&a.pages, number/arenaPageValues, own)
		p = own
	}
	p.values[number%arenaPageValues] = v
}

// removeFromArena removes the value stored under number, which must be in use.
func removeFromArena[V any](a *arena[V], number int) {
	var zero V
	setInArena(a, number, zero)
	deque.PushTop(&a.free, number)
}
