package host

import (
	"cmp"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// waitQueues holds the blocked requests of this node, and decides which of them an applied entry
// wakes. The zero value is empty.
//
// A request may name the objects that it waits for, such as stacks (api.Wait.Names). It then joins
// one queue per object, and an entry that adds n items to an object wakes the first n sleeping
// requests in that queue. A request that names no object shares a queue with the requests that have
// the same command. After each entry, the first request in such a queue checks whether the command
// is ready, on behalf of the whole queue.
type waitQueues struct {
	byKey    map[queueKey]*waitQueue // no queue is empty
	commands []*waitQueue            // the queues that are keyed by a command, oldest first

	// byID indexes the requests that have an idempotency key or belong to a session; see
	// sessionOrKey. The value is a list, because a request and its duplicates may wait at the same
	// time.
	byID  map[api.RequestID][]*waiter
	woken []*waiter // the requests woken since the last call of takeWoken, in order

	classOffered [2]uint64 // the arguments of the last offerToClass
}

// queueKey identifies a wait queue: by the name that its requests wait for, such as a stack's, or,
// if isCommand is set, by the bytes of the command or query that they share.
type queueKey struct {
	name      string
	isCommand bool
	class     uint8 // see api.Wait.Class
}

// compare orders keys, so that map iteration order never decides which request is woken first.
func (k queueKey) compare(other queueKey) int {
	switch {
	case k.isCommand == other.isCommand:
		return cmp.Or(cmp.Compare(k.name, other.name), cmp.Compare(k.class, other.class))
	case k.isCommand:
		return 1
	}
	return -1
}

// waitQueue holds the blocked requests that wait for the same thing, in order of arrival. A request
// that is woken keeps its place in the queue, in case it has to sleep again.
type waitQueue struct {
	queueKey
	waiters []*waiter
	// A named queue waits on one object, such as a stack. offered is the log index of the last entry
	// that added items to that object. Restoring a snapshot also sets offered, because the snapshot
	// may cover such entries.
	offered uint64
	paused  bool // as of that entry; see api.Wait.Pausable
	// If the last offer was of a limited object, pausable requests and the others are woken apart.
	// offeredApart then takes the place of offered, by waiter.kind.
	limited      bool
	offeredApart [2]uint64
	// allAwake is the index of an entry whose further offers to groups find no sleeping request.
	allAwake uint64

	// These fields are used only if the queue is keyed by a command (isCommand).
	changed  uint64 // index of the newest applied entry
	blocked  uint64 // newest index at which the command was found not ready
	checking bool   // one request has been woken to check readiness for the whole queue
}

// join appends w to the wait queue of each object, such as a stack, in names. If names is empty, w
// joins the queue of requests with the same command. w does not sleep yet: the caller first checks
// whether it is ready.
func (qs *waitQueues) join(w *waiter, names []string, class uint8) {
	if qs.byKey == nil {
		qs.byKey, qs.byID = make(map[queueKey]*waitQueue), make(map[api.RequestID][]*waiter)
	}
	if len(names) == 0 {
		qs.enqueue(w, queueKey{name: string(w.command()), isCommand: true})
	}
	for _, name := range names {
		qs.enqueue(w, queueKey{name: name, class: class})
	}
	if w.hasID() {
		id := sessionOrKey(w.id())
		qs.byID[id] = append(qs.byID[id], w)
	}
}

func (qs *waitQueues) enqueue(w *waiter, key queueKey) {
	q := qs.byKey[key]
	switch {
	case q == nil:
		q = &waitQueue{queueKey: key}
		qs.byKey[key] = q
		if key.isCommand {
			qs.commands = append(qs.commands, q)
		}
	case q.waiters[len(q.waiters)-1] == w: // w is already queued: it lists this name twice
		return
	}
	q.waiters, w.queues = append(q.waiters, w), append(w.queues, q)
}

// sessionOrKey returns id with its sequence number cleared, so that all requests of one session
// have the same key in waitQueues.byID.
func sessionOrKey(id api.RequestID) api.RequestID {
	id.Seq = 0
	return id
}

// onApplied wakes the blocked requests that newly applied entries may have made ready, or whose
// outcome those entries have decided.
func (qs *waitQueues) onApplied(entries []statemachine.EntryDone) {
	if len(qs.byKey) == 0 || len(entries) == 0 {
		return
	}
	for i := range entries {
		d := &entries[i]
		for _, o := range d.Offers {
			qs.offer(d.Index, o)
		}
		for _, id := range d.Resolved {
			qs.resolve(d.Index, id)
		}
	}
	for _, q := range qs.commands {
		q.changed = entries[len(entries)-1].Index
		qs.checkIfChanged(q)
	}
}

// onRestored wakes every blocked request after a snapshot was restored, so that each tries again. A
// snapshot does not record which requests its entries would have woken.
func (qs *waitQueues) onRestored(index uint64) {
	for _, key := range slices.SortedFunc(maps.Keys(qs.byKey), queueKey.compare) {
		q := qs.byKey[key]
		if q.offered = max(q.offered, index); q.isCommand {
			q.changed = index
			qs.wakeAll(q)
		} else {
			q.paused = false
			qs.wakeFirst(q, len(q.waiters))
		}
	}
}

// offer is called when the entry at index has added items to an object, for example by a push to a
// stack. It wakes the first o.Count requests that sleep in that object's wait queue, or all if they
// are reads. Reads that differ in when they are ready need a class without writes.
func (qs *waitQueues) offer(index uint64, o statemachine.Offer) {
	if o.Name == "" && o.Class != 0 {
		qs.offerToClass(index, o.Class)
		return
	}
	q := qs.byKey[queueKey{name: o.Name, class: o.Class}]
	switch {
	case q == nil || o.Count <= 0 && o.Room <= 0:
		return
	case o.Limited:
		qs.offerLimited(q, index, o)
		return
	case q.waiters[0].group() != "":
		qs.wakeEachGroup(q, index, o.Count)
	case q.waiters[0].read == nil:
		q.paused = o.Paused
		q.limited = false
		qs.wakeFirst(q, o.Count)
	case q.offered != index: // one pass serves all offers of an entry
		qs.wakeAll(q)
	}
	q.offered = index
}

// offerLimited handles the offer of an object that has a limit for pausable requests.
func (qs *waitQueues) offerLimited(q *waitQueue, index uint64, o statemachine.Offer) {
	q.paused = o.Paused
	q.limited = true
	for kind, count := range [...]int{unpausableKind: o.Count, pausableKind: o.Room} {
		if count > 0 {
			qs.wakeFirstOfKind(q, kind, count)
			q.offeredApart[kind] = index
		}
	}
}

// wakeFirstOfKind is wakeFirst for the requests of one waiter.kind.
func (qs *waitQueues) wakeFirstOfKind(q *waitQueue, kind, count int) {
	for _, w := range q.waiters {
		if count == 0 {
			break
		}
		if w.step == sleeping && w.kind() == kind {
			w.wokenBy = q
			qs.wake(w)
			count--
		}
	}
}

// The kinds of requests that a limited object wakes apart.
const unpausableKind, pausableKind = 0, 1

func (w *waiter) kind() int {
	if w.Wait != nil && w.Wait.Pausable {
		return pausableKind
	}
	return unpausableKind
}

// offerToClass handles an offer without a name, which wakes all requests of its class.
func (qs *waitQueues) offerToClass(index uint64, class uint8) {
	if qs.classOffered == [2]uint64{index, uint64(class)} {
		return
	}
	qs.classOffered = [2]uint64{index, uint64(class)}
	for _, key := range slices.SortedFunc(maps.Keys(qs.byKey), queueKey.compare) {
		if q := qs.byKey[key]; key.class == class {
			q.offered = index
			qs.wakeAll(q)
		}
	}
}

// wakeEachGroup is wakeFirst for each api.Wait.Group.
func (qs *waitQueues) wakeEachGroup(q *waitQueue, index uint64, count int) {
	if q.allAwake == index {
		return
	}
	woken := map[string]int{}
	for _, w := range q.waiters {
		if w.step == sleeping && woken[w.group()] < count {
			woken[w.group()]++
			w.wokenBy = q
			qs.wake(w)
		}
	}
	if len(woken) == 0 {
		q.allAwake = index
	}
}

// resolve wakes the blocked requests with the given ID, because the entry at index has decided
// their outcome: another request with the same ID was applied, or the ID was fenced so that it can
// never be applied. If id.Seq is 0, a session has ended, and all its requests are woken.
func (qs *waitQueues) resolve(index uint64, id api.RequestID) {
	for _, w := range qs.byID[sessionOrKey(id)] {
		if id.Seq == 0 || id == w.id() {
			if w.resolvedAt = index; w.step == sleeping {
				qs.wake(w)
			}
		}
	}
}

// checkIfChanged handles a queue whose requests all have the same command. If the state has changed
// since that command was last found not ready, it wakes the first sleeping request to check again.
// Only one such check runs per queue at a time.
func (qs *waitQueues) checkIfChanged(q *waitQueue) {
	if q.changed > q.blocked && !q.checking {
		q.checking = qs.wakeFirst(q, 1) > 0
	}
}

// wakeFirst wakes the first count sleeping requests of q, and sets their wokenBy to q. It returns
// how many it woke, which may be fewer than count.
func (qs *waitQueues) wakeFirst(q *waitQueue, count int) int {
	return qs.wakeFirstOf(q, "", count)
}

// wakeFirstOf is wakeFirst for the requests of one group, unless that is "".
func (qs *waitQueues) wakeFirstOf(q *waitQueue, group string, count int) (n int) {
	for _, w := range q.waiters {
		if n == count {
			break
		} else if group != "" && w.group() != group {
			continue
		}
		if w.step == sleeping && !(q.paused && w.Wait.Pausable) {
			w.wokenBy = q
			qs.wake(w)
			n++
		}
	}
	return n
}

// wakeAll wakes all sleeping requests of q, so that each tries to run again. Unlike wakeFirst, it
// does not set their wokenBy.
func (qs *waitQueues) wakeAll(q *waitQueue) {
	for _, w := range q.waiters {
		if w.step == sleeping {
			qs.wake(w)
		}
	}
}

func (qs *waitQueues) wake(w *waiter) {
	w.step = woken
	qs.woken = append(qs.woken, w)
}

// takeWoken returns the requests that were woken since the last call.
func (qs *waitQueues) takeWoken() []*waiter {
	all := qs.woken
	qs.woken = nil
	return all
}

// sleep puts w to sleep; blocked is the log index at which w was found not ready. An entry that w
// has not seen (index w.unseen or later) may already have added an item that w waits for, or
// decided w's outcome. In that case sleep wakes w again at once, so that no wake-up is lost.
func (qs *waitQueues) sleep(w *waiter, blocked uint64) {
	w.step = sleeping
	w.dropWakeUp()
	for _, q := range w.queues {
		if w.step == sleeping && max(q.offered, q.offeredApart[w.kind()], w.resolvedAt) >= w.unseen {
			qs.wake(w)
		}
		if q.isCommand {
			q.blocked = max(q.blocked, blocked)
			qs.checkIfChanged(q)
		}
	}
}

// leave removes w from its wait queues; executed reports whether w's write was executed. If w was
// woken to take an item, such as a value pushed to a stack, and did not take it, leave wakes the
// next sleeping request in that queue. It also does so if w waited on several objects, because w
// may have taken its item from a different object.
func (qs *waitQueues) leave(w *waiter, executed bool) {
	if w.hasID() {
		id := sessionOrKey(w.id())
		if qs.byID[id] = remove(qs.byID[id], w); len(qs.byID[id]) == 0 {
			delete(qs.byID, id)
		}
	}
	wokenBy, used := w.dropWakeUp(), executed && len(w.queues) == 1
	for _, q := range w.queues {
		switch q.waiters = remove(q.waiters, w); {
		case len(q.waiters) == 0:
			delete(qs.byKey, q.queueKey)
			if q.isCommand {
				qs.commands = remove(qs.commands, q)
			}
		case q.isCommand:
			qs.checkIfChanged(q)
		case q == wokenBy && !used && q.limited:
			qs.wakeFirstOfKind(q, w.kind(), 1)
		case q == wokenBy && !used:
			qs.wakeFirstOf(q, w.group(), 1)
		}
	}
	w.queues = nil
}

// dropWakeUp clears w.wokenBy, the queue that woke w, and returns its old value, which may be nil.
// If w was woken to check readiness on behalf of that queue, the queue may now start another check.
func (w *waiter) dropWakeUp() *waitQueue {
	q := w.wokenBy
	if q != nil {
		q.checking, w.wokenBy = false, nil
	}
	return q
}

// remove returns s without x, which it must contain.
func remove[T comparable](s []T, x T) []T {
	at := slices.Index(s, x)
	return slices.Delete(s, at, at+1)
}
