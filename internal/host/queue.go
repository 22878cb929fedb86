package host

import (
	"cmp"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// waitQueues holds the blocked requests of this node, and decides which of them an applied entry
// wakes. The zero value is empty.
//
// A request with names is in the queue of each name, and an offer of n items wakes the first n
// sleepers. A request without names is in the queue of its command, and after any entry the first
// sleeper checks for the whole queue whether the command is ready.
type waitQueues struct {
	byKey    map[queueKey]*waitQueue // no queue is empty
	commands []*waitQueue            // the queues of commands, oldest first

	// byID has the requests with an idempotency key or in a session, by sessionOrKey. A request and
	// its duplicates may wait at the same time.
	byID  map[api.RequestID][]*waiter
	woken []*waiter // since the last call of takeWoken, in order
}

// queueKey identifies a queue: by the name of an offer, or by the bytes of a command or query.
type queueKey struct {
	name      string
	isCommand bool
}

// compare orders keys, so that the order of a map never decides which request goes first.
func (k queueKey) compare(other queueKey) int {
	switch {
	case k.isCommand == other.isCommand:
		return cmp.Compare(k.name, other.name)
	case k.isCommand:
		return 1
	}
	return -1
}

// waitQueue has the requests that wait for the same thing, in order of arrival. A request keeps its
// place while it is awake.
type waitQueue struct {
	queueKey
	waiters []*waiter
	offered uint64 // index of the newest entry that made an offer, or of a restored snapshot

	// Only in the queue of a command:
	changed  uint64 // index of the newest applied entry
	blocked  uint64 // newest index at which the command was found not ready
	checking bool   // a waiter is awake on behalf of the queue
}

// join appends w to the queues of names or, without names, to the queue of its command. w is not
// asleep yet: it has to find out first that it is not ready.
func (qs *waitQueues) join(w *waiter, names []string) {
	if qs.byKey == nil {
		qs.byKey, qs.byID = make(map[queueKey]*waitQueue), make(map[api.RequestID][]*waiter)
	}
	if len(names) == 0 {
		qs.enqueue(w, queueKey{name: string(w.command()), isCommand: true})
	}
	for _, name := range names {
		qs.enqueue(w, queueKey{name: name})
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
	case q.waiters[len(q.waiters)-1] == w: // the name is given twice
		return
	}
	q.waiters, w.queues = append(q.waiters, w), append(w.queues, q)
}

// sessionOrKey returns id without its sequence number, which all requests of a session share.
func sessionOrKey(id api.RequestID) api.RequestID {
	id.Seq = 0
	return id
}

// onApplied wakes the requests that newly applied entries concern.
func (qs *waitQueues) onApplied(entries []statemachine.EntryDone) {
	if len(qs.byKey) == 0 || len(entries) == 0 {
		return
	}
	for i := range entries {
		d := &entries[i]
		for _, o := range d.Offers {
			qs.offer(d.Index, o.Name, o.Count)
		}
		for _, id := range d.Settled {
			qs.resolve(d.Index, id)
		}
	}
	for _, q := range qs.commands {
		q.changed = entries[len(entries)-1].Index
		qs.checkIfChanged(q)
	}
}

// onRestored wakes every sleeper for an attempt, because a snapshot does not record what the
// entries up to its index offered or resolved.
func (qs *waitQueues) onRestored(index uint64) {
	for _, key := range slices.SortedFunc(maps.Keys(qs.byKey), queueKey.compare) {
		q := qs.byKey[key]
		if q.offered = max(q.offered, index); q.isCommand {
			q.changed = index
			qs.wakeAll(q)
		} else {
			qs.wakeFirst(q, len(q.waiters))
		}
	}
}

// offer wakes the first count sleepers of a name, for the items that the entry at index offers.
func (qs *waitQueues) offer(index uint64, name string, count int) {
	if q := qs.byKey[queueKey{name: name}]; q != nil && count > 0 {
		q.offered = index
		qs.wakeFirst(q, count)
	}
}

// resolve wakes the requests whose outcome the entry at index has decided: a duplicate was
// executed, the request was fenced, or its session ended (id.Seq is 0).
func (qs *waitQueues) resolve(index uint64, id api.RequestID) {
	for _, w := range qs.byID[sessionOrKey(id)] {
		if id.Seq == 0 || id == w.id() {
			if w.resolvedAt = index; w.step == sleeping {
				qs.wake(w)
			}
		}
	}
}

// checkIfChanged wakes the first sleeper of a command's queue for a readiness check, if the state
// has changed since the command was last found not ready. One check runs at a time.
func (qs *waitQueues) checkIfChanged(q *waitQueue) {
	if q.changed > q.blocked && !q.checking {
		q.checking = qs.wakeFirst(q, 1) > 0
	}
}

// wakeFirst wakes up to count sleepers on behalf of q, and returns how many it woke.
func (qs *waitQueues) wakeFirst(q *waitQueue, count int) (n int) {
	for _, w := range q.waiters {
		if n == count {
			break
		}
		if w.step == sleeping {
			w.wokenBy = q
			qs.wake(w)
			n++
		}
	}
	return n
}

// wakeAll wakes all sleepers of q, each for an attempt of its own.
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

// sleep puts w to sleep: it was not ready as of the entry at index blocked. If an entry from
// w.unseen on has made an offer to w or has resolved it, w is woken again at once.
func (qs *waitQueues) sleep(w *waiter, blocked uint64) {
	w.step = sleeping
	w.dropWakeUp()
	for _, q := range w.queues {
		if w.step == sleeping && max(q.offered, w.resolvedAt) >= w.unseen {
			qs.wake(w)
		}
		if q.isCommand {
			q.blocked = max(q.blocked, blocked)
			qs.checkIfChanged(q)
		}
	}
}

// leave removes w from its queues; took reports whether its attempt was executed. Unless w has used
// the wake-up that it got, the next sleeper gets it. A request with several names may have taken an
// item of another name, so it always passes its wake-up on.
func (qs *waitQueues) leave(w *waiter, took bool) {
	if w.hasID() {
		id := sessionOrKey(w.id())
		if qs.byID[id] = remove(qs.byID[id], w); len(qs.byID[id]) == 0 {
			delete(qs.byID, id)
		}
	}
	wokenBy, used := w.dropWakeUp(), took && len(w.queues) == 1
	for _, q := range w.queues {
		switch q.waiters = remove(q.waiters, w); {
		case len(q.waiters) == 0:
			delete(qs.byKey, q.queueKey)
			if q.isCommand {
				qs.commands = remove(qs.commands, q)
			}
		case q.isCommand:
			qs.checkIfChanged(q)
		case q == wokenBy && !used:
			qs.wakeFirst(q, 1)
		}
	}
	w.queues = nil
}

// dropWakeUp ends w's turn in the queue that woke it, and returns that queue, or nil.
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
