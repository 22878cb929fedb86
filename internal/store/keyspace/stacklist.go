package keyspace

import (
	"iter"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// End is an end of a stack.
type End uint8

// The ends of a stack.
const (
	Top End = iota
	Bottom
)

// Valid reports whether the end is Top or Bottom.
func (end End) Valid() bool { return end == Top || end == Bottom }

// List is the items of one stack. Both ends push and pop in O(1). Only an Editor changes it.
type List struct {
	epoch    uint64 // see stacks.epoch
	name     string
	number   int // in stackTable.arena; it differs between replicas
	nameHash uint64
	items    persistent.Deque[string]             // top is the top
	returns  persistent.Map[string, returnedItem] // by slot
	bytes    uint64                               // of the items, as Bytes counts
	sum      uint64                               // of the hashes of the items
	delays   *delays                              // nil without delayed items
	listTraits
}

// listTraits is what a list has from cluster version 4 on.
type listTraits struct {
	seed      uint64 // of the hashes of its items: the nameHash of its first name
	changedAt uint64 // the op of its last change; 0 if that was before cluster version 4
	expires   uint64 // log time, ms; 0: never
	transient bool
}

// Name returns the name of the stack.
func (l *List) Name() string { return l.name }

// Size returns the number of items.
func (l *List) Size() uint64 { return uint64(l.items.Len() + l.returns.Len()) }

// Slots returns how many of the items have returned into slots (stackslots.go).
func (l *List) Slots() int { return l.returns.Len() }

// Expires returns the stack's deadline, or 0.
func (l *List) Expires() uint64 { return l.expires }

// Transient reports whether the Redis protocol has created the stack, and so deletes it when it
// empties it.
func (l *List) Transient() bool { return l.transient }

// At returns the item at an end of a list that is not empty.
func (l *List) At(end End) string {
	if _, item, found := l.returnedAt(end); found {
		return item.value
	}
	if end == Top {
		return l.items.At(l.items.Len() - 1)
	}
	return l.items.At(0)
}

// Walk yields the items from an end, after skipping offset of them.
func (l *List) Walk(end End, offset uint64) iter.Seq[string] {
	return func(yield func(string) bool) {
		switch {
		case offset >= l.Size():
		case end == Top:
			l.fromTop(offset)(yield)
		default:
			for i := offset; i < l.Size() && yield(l.Above(i)); i++ {
			}
		}
	}
}

// Above returns the item above so many others.
func (l *List) Above(height uint64) (item string) {
	if l.returns.Len() == 0 {
		return l.items.At(int(height))
	}
	for item = range l.fromTop(l.Size() - 1 - height) {
		break
	}
	return item
}

// hash covers the name, the items and their positions: those of an emptied stack too, for they
// decide about the hash of what is pushed next.
func (l *List) hash() uint64 {
	h := statemachine.Mix(statemachine.Mix(l.nameHash, uint64(l.items.Lo())), uint64(l.items.Hi()))
	if l.changedAt > 0 {
		h = statemachine.Mix(statemachine.Mix(statemachine.Mix(h, l.seed), l.changedAt), l.flags())
	}
	if l.delays != nil {
		h = statemachine.Mix(h, l.delays.sum)
	}
	return statemachine.Mix(h, l.sum)
}

// itemHash covers one item, with its stack and its position.
func (l *List) itemHash(position int64, value string) uint64 {
	return statemachine.HashString(statemachine.Mix(l.seed, uint64(position)), value)
}

func (l *List) add(item string, end End) {
	if end == Top {
		l.sum += l.itemHash(l.items.Hi(), item)
		l.items.PushTop(item)
	} else {
		l.items.PushBottom(item)
		l.sum += l.itemHash(l.items.Lo(), item)
	}
	l.bytes += uint64(len(item)) + itemBytes
}

// pop takes the item at an end off a deque that is not empty.
func (l *List) pop(end End) string {
	var item string
	if end == Top {
		item = l.items.PopTop()
		l.sum -= l.itemHash(l.items.Hi(), item)
	} else {
		at := l.items.Lo()
		item = l.items.PopBottom()
		l.sum -= l.itemHash(at, item)
	}
	l.bytes -= uint64(len(item)) + itemBytes
	return item
}

// outermost is the position of the item at an end of a deque that is not empty.
func (l *List) outermost(end End) uint64 {
	if end == Top {
		return uint64(l.items.Hi() - 1)
	}
	return uint64(l.items.Lo())
}

// fork returns a copy that may be changed. l may only be read from now on.
func (l *List) fork(epoch uint64) *List {
	fork := *l
	fork.epoch, fork.items, fork.returns = epoch, l.items.Fork(), l.returns.Fork()
	fork.delays = l.delays.fork()
	return &fork
}

// flags returns the deadline and transient in one number.
func (t *listTraits) flags() uint64 {
	if t.transient {
		return t.expires<<1 | 1
	}
	return t.expires << 1
}

func (t *listTraits) write(w *codec.Writer) {
	w.Uint64(t.seed)
	w.Uvarint(t.changedAt)
	w.Uvarint(t.flags())
}

func (t *listTraits) read(r *codec.Reader) {
	seed, changedAt, flags := r.Uint64(), r.Uvarint(), r.Uvarint()
	if changedAt == 0 && (seed != t.seed || flags != 0) {
		r.Fail(errContradiction)
	}
	*t = listTraits{seed, changedAt, flags >> 1, flags&1 != 0}
}
