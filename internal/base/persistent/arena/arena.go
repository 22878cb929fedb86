// Package arena stores values by number, in a container that forks in constant time. Package
// persistent has the rules of forks, and explains why the operations are functions.
package arena

import (
	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/base/persistent/deque"
)

// pageValues is how many values of an Arena share a page, which is copied as a whole.
const pageValues = 64

// Arena stores each value under a number that it assigns. It reuses the numbers of removed values.
// Replacing a value touches much less memory than in a B-tree with as many keys. The zero Arena is
// empty and ready to use.
type Arena[V any] struct {
	pages btree.Map[int, *page[V]] // the key is a value's number / pageValues
	next  int                      // the lowest number that was never used
	free  deque.Deque[int]         // the numbers of removed values
	epoch uint64
}

type page[V any] struct {
	epoch  uint64 // only the arena with this epoch may change the page; others copy it first
	values [pageValues]V
}

// Fork returns an arena with the same content that may be changed; a may only be read from now on.
// It takes constant time.
func Fork[V any](a *Arena[V]) Arena[V] {
	return Arena[V]{
		pages: btree.Fork(&a.pages), next: a.next, free: deque.Fork(&a.free), epoch: a.epoch + 1,
	}
}

// Add adds a value, and returns its number.
func Add[V any](a *Arena[V], v V) (number int) {
	if deque.Len(&a.free) > 0 {
		number = deque.PopTop(&a.free)
	} else {
		number, a.next = a.next, a.next+1
	}
	Set(a, number, v)
	return number
}

// Get returns the value stored under number, which must be in use.
func Get[V any](a *Arena[V], number int) V {
	p, _ := btree.Get(&a.pages, number/pageValues)
	return p.values[number%pageValues]
}

// Set replaces the value stored under number, which must be in use.
func Set[V any](a *Arena[V], number int, v V) {
	p, found := btree.Get(&a.pages, number/pageValues)
	if !found || p.epoch != a.epoch {
		own := &page[V]{epoch: a.epoch}
		if found {
			own.values = p.values
		}
		btree.Set(&a.pages, number/pageValues, own)
		p = own
	}
	p.values[number%pageValues] = v
}

// Remove removes the value stored under number, which must be in use.
func Remove[V any](a *Arena[V], number int) {
	var zero V
	Set(a, number, zero)
	deque.PushTop(&a.free, number)
}
