package persistent

// arenaPageValues is how many values of an Arena share a page, which is copied as a whole.
const arenaPageValues = 64

// Arena holds values under numbers that it assigns, and reuses. Replacing a value touches much less
// memory than in a Map with as many keys. The zero Arena is empty and ready.
type Arena[V any] struct {
	pages Map[int, *arenaPage[V]] // by number / arenaPageValues
	next  int                     // the lowest number that was never used
	free  Deque[int]              // the numbers of removed values
	epoch uint64
}

type arenaPage[V any] struct {
	epoch  uint64 // of the arena that may change it
	values [arenaPageValues]V
}

// Fork returns an arena with the same content that may be changed; a may only be read from now on.
// It takes constant time.
func (a *Arena[V]) Fork() Arena[V] {
	return Arena[V]{pages: a.pages.Fork(), next: a.next, free: a.free.Fork(), epoch: a.epoch + 1}
}

// Add adds a value, and returns its number.
func (a *Arena[V]) Add(v V) (number int) {
	if a.free.Len() > 0 {
		number = a.free.PopTop()
	} else {
		number, a.next = a.next, a.next+1
	}
	a.Set(number, v)
	return number
}

// Get returns the value with a number that is in use.
func (a *Arena[V]) Get(number int) V {
	p, _ := a.pages.Get(number / arenaPageValues)
	return p.values[number%arenaPageValues]
}

// Set replaces the value with a number that is in use.
func (a *Arena[V]) Set(number int, v V) {
	p, found := a.pages.Get(number / arenaPageValues)
	if !found || p.epoch != a.epoch {
		own := &arenaPage[V]{epoch: a.epoch}
		if found {
			own.values = p.values
		}
		a.pages.Set(number/arenaPageValues, own)
		p = own
	}
	p.values[number%arenaPageValues] = v
}

// Remove removes the value with a number that is in use.
func (a *Arena[V]) Remove(number int) {
	var zero V
	a.Set(number, zero)
	a.free.PushTop(number)
}
