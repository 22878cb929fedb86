package store

import (
	"strings"

	"github.com/drystone-store/drystone/internal/persistent"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// What a stack and an item count in Bytes besides name and value: about what they take.
const (
	stackBytes = 256
	itemBytes  = 32
)

// Seeds that set the hashes of names apart from others, and from those of another type.
const (
	hashSeed     = 0x73746f7265 // "store"
	keySeed      = 0x6b6579     // "key"
	decisionSeed = 0x646563     // "dec"
	leaseSeed    = 0x6c6561     // "lea"
	returnedSeed = 0x726574     // "ret"
)

// stack is one stack of the keyspace. It belongs to the Store with the same epoch, and is copied
// before a change when a snapshot shares it.
type stack struct {
	epoch    uint64
	name     string
	number   int // in stackTable.arena; it differs between replicas
	nameHash uint64
	items    persistent.Deque[string]             // top is the top
	returns  persistent.Map[string, returnedItem] // by slot
	bytes    uint64                               // of the items, as Bytes counts
	sum      uint64                               // of the hashes of the items
	stackTraits
}

// stackTraits is what a stack has from cluster version 4 on.
type stackTraits struct {
	seed      uint64 // of the hashes of its items: the nameHash of its first name
	changedAt uint64 // the op of its last change; 0 if that was before cluster version 4
	expires   uint64 // log time, ms; 0: never
	transient bool   // the Redis protocol has created it, and deletes it when it empties it
}

// size returns the number of items.
func (k *stack) size() uint64 { return uint64(k.items.Len() + k.returns.Len()) }

// hash covers the name, the items and their positions: those of an emptied stack too, for they
// decide about the hash of what is pushed next.
func (k *stack) hash() uint64 {
	h := statemachine.Mix(statemachine.Mix(k.nameHash, uint64(k.items.Lo())), uint64(k.items.Hi()))
	if k.changedAt > 0 {
		h = statemachine.Mix(statemachine.Mix(h, k.seed), k.changedAt)
		h = statemachine.Mix(h, k.expires<<1|mark(1, k.transient))
	}
	return statemachine.Mix(h, k.sum)
}

// itemHash covers one item, with its stack and its position.
func (k *stack) itemHash(position int64, value string) uint64 {
	return statemachine.HashString(statemachine.Mix(k.seed, uint64(position)), value)
}

// push adds a value, of which it keeps a copy.
func (k *stack) push(value []byte, end End) {
	k.add(string(value), end)
}

func (k *stack) add(item string, end End) {
	if end == Top {
		k.sum += k.itemHash(k.items.Hi(), item)
		k.items.PushTop(item)
	} else {
		k.items.PushBottom(item)
		k.sum += k.itemHash(k.items.Lo(), item)
	}
	k.bytes += uint64(len(item)) + itemBytes
}

// pop takes the item at an end off a stack that is not empty.
func (k *stack) pop(end End) string {
	var item string
	if end == Top {
		item = k.items.PopTop()
		k.sum -= k.itemHash(k.items.Hi(), item)
	} else {
		at := k.items.Lo()
		item = k.items.PopBottom()
		k.sum -= k.itemHash(at, item)
	}
	k.bytes -= uint64(len(item)) + itemBytes
	return item
}

// outermost is the position of the item at an end of a stack that is not empty.
func (k *stack) outermost(end End) uint64 {
	if end == Top {
		return uint64(k.items.Hi() - 1)
	}
	return uint64(k.items.Lo())
}

// end returns the item at an end of a stack that is not empty.
func (k *stack) end(end End) string {
	if _, item, found := k.returnedAt(end); found {
		return item.value
	}
	if end == Top {
		return k.items.At(k.items.Len() - 1)
	}
	return k.items.At(0)
}

// stack returns the stack with a name, unless it has expired.
func (s *Store) stack(name string) (*stack, bool) {
	k, found := s.stacks.Get(name)
	if !found || s.expired(k.expires) {
		return nil, false
	}
	return k, true
}

// create adds an empty stack.
func (s *Store) create(name string) *stack {
	s.vacate(name)
	k := &stack{}
	k.seed = statemachine.HashString(hashSeed, name)
	s.attach(name, k)
	return k
}

// attach adds a stack under a free name. No snapshot may share the struct.
func (s *Store) attach(name string, k *stack) {
	k.epoch, k.name, k.nameHash = s.epoch, strings.Clone(name), statemachine.HashString(hashSeed, name)
	s.track(k)
	s.stacks.add(k)
	s.bytes += uint64(len(name)) + stackBytes
	s.schedule(Stack, name, k.expires, 1)
	s.changed(k)
}

// drop deletes a stack with its leases. Only those take time: the sums of its items go with it.
func (s *Store) drop(k *stack) {
	s.forget(&s.leases, k.name)
	s.forget(&s.returned, k.name)
	s.stacks.remove(k)
	s.bytes -= uint64(len(k.name)) + stackBytes
	s.schedule(Stack, k.name, k.expires, -1)
	s.countStack(k, -1)
	s.bury(k.name)
}

// change returns a stack to be changed, with its row out of bytes and hash until changed.
func (s *Store) change(k *stack) *stack {
	s.countStack(k, -1)
	if k.epoch != s.epoch {
		k = k.fork(s.epoch)
		s.stacks.replace(k)
	}
	s.track(k)
	return k
}

// fork returns a copy that may be changed. k may only be read from now on.
func (k *stack) fork(epoch uint64) *stack {
	fork := *k
	fork.epoch, fork.items, fork.returns = epoch, k.items.Fork(), k.returns.Fork()
	return &fork
}

// changed takes a stack's row back into bytes and hash.
func (s *Store) changed(k *stack) { s.countStack(k, 1) }

// countStack takes a stack into the store's sums, or with -1 out of them.
func (s *Store) countStack(k *stack, times int) {
	s.bytes += uint64(times) * k.bytes
	s.hash += uint64(times) * k.hash()
	s.returns += times * k.returns.Len()
	s.filled += times * int(min(k.size(), 1))
}

// setExpiry sets the deadline of a stack that is being changed.
func (s *Store) setExpiry(k *stack, expires uint64) {
	s.schedule(Stack, k.name, k.expires, -1)
	k.expires = expires
	s.schedule(Stack, k.name, k.expires, 1)
}
