package lua

import "reflect"

// maxKeptArenaBytes limits the memory that each arena keeps between runs.
const maxKeptArenaBytes = 16 << 10

// arena allocates objects of one type. A run's first objects come from memory that the arena keeps,
// and later ones from Go's heap. No value outlives its run, so the next run gets the kept memory
// again, zeroed. That memory grows to the size that earlier runs have needed, so a State that runs
// only once keeps none.
type arena[T any] struct {
	kept   []T
	items  []T  // the block that objects are taken from: kept, or later a batch from the heap
	used   int  // how many elements of items are taken
	others int  // how many objects the run has taken from anywhere but the current block
	single bool // each object is allocated alone; see arenas.bypass
}

// arenaBatch is how many items a full arena allocates at once.
const arenaBatch = 16

func (a *arena[T]) one() *T {
	if a.used == len(a.items) {
		a.addBatch(1)
	}
	a.used++
	return &a.items[a.used-1]
}

func (a *arena[T]) take(n int) []T {
	if n > len(a.items)-a.used {
		if n > arenaBatch/4 {
			a.others += n
			return make([]T, n)
		}
		a.addBatch(n)
	}
	a.used += n
	return a.items[a.used-n : a.used : a.used]
}

func (a *arena[T]) addBatch(n int) {
	if !a.single {
		n = arenaBatch
	}
	a.others += a.used
	a.items, a.used = make([]T, n), 0
}

func (a *arena[T]) bypass() { a.items, a.used, a.single = nil, 0, true }

// doubled returns a copy of items with twice the capacity.
func (a *arena[T]) doubled(items []T) []T {
	return append(a.take(max(2, 2*len(items)))[:0], items...)
}

// reset zeroes the kept memory for the next run. If grow is set and the run's objects did not fit,
// it enlarges that memory, up to maxKeptArenaBytes. It does not do so after a run that bypassed the
// arena.
func (a *arena[T]) reset(grow bool) {
	taken := a.used + a.others
	clear(a.kept[:min(taken, len(a.kept))])
	if grow && !a.single && taken > len(a.kept) {
		if limit := maxKeptArenaBytes / int(reflect.TypeFor[T]().Size()); len(a.kept) < limit {
			a.kept = make([]T, min(2*taken, limit))
		}
	}
	a.items, a.used, a.others, a.single = a.kept, 0, 0, false
}

// arenas is the memory that the runs of a State reuse. The zero value allocates from the heap.
type arenas struct {
	reused    bool // at least one run has ended, so the arenas may grow
	functions arena[function]
	upvalues  arena[*Value]
	values    arena[Value] // cells, and the lists of tables
	tables    arena[Table]
	entries   arena[entry]
	buckets   arena[bucket]
	boxes     arena[stringBox]
	bytes     arena[byte]
}

func (a *arenas) reset() {
	a.functions.reset(a.reused)
	a.upvalues.reset(a.reused)
	a.values.reset(a.reused)
	a.tables.reset(a.reused)
	a.entries.reset(a.reused)
	a.buckets.reset(a.reused)
	a.boxes.reset(a.reused)
	a.bytes.reset(a.reused)
	a.reused = true
}

// bypass makes the rest of the run allocate each object separately, so that Go can free it. In an
// arena or a batch, a dead object would stay in memory with everything that it refers to. Buckets
// and bytes hold no references, and still use their arenas.
func (a *arenas) bypass() {
	a.functions.bypass()
	a.upvalues.bypass()
	a.values.bypass()
	a.tables.bypass()
	a.entries.bypass()
	a.boxes.bypass()
}

// Buffer returns n zero bytes that are valid until the run ends. It does not count them against the
// run's limit.
func (s *State) Buffer(n int) []byte { return s.bytes.take(n) }

// String returns text as a value that is valid only during this run. It is faster than the
// package's function String.
func (s *State) String(text string) Value {
	box := s.boxes.one()
	box.text, box.mark = text, newMark
	return Value{ref: box}
}

// StringOf is like String, for a copy of b.
func (s *State) StringOf(b []byte) Value { return s.String(s.texts.Of(b)) }

// searchKey returns text as a temporary value for a table lookup, without allocating. The value is
// valid until the next call of searchKey.
func (s *State) searchKey(text string) Value {
	s.key = stringBox{text: text, mark: newMark}
	return Value{ref: &s.key}
}
