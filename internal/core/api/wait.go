package api

// Wait makes a write or a read block at its node until the state machine is ready for it
// (statemachine.Traits), as a pop waits until its stack has a value. It is local to that node: no
// part of it reaches the log or a peer.
type Wait struct {
	// Names are the objects, such as stacks, that the request waits on. When the state machine
	// signals that one of them has something to take, the requests that wait on it are woken in order
	// of arrival. If one of those requests is still not ready, the node assumes that the object has
	// nothing for the others either. Reads take nothing, so they are all woken.
	//
	// If Names is empty, any change of the state may make the request ready. Requests with identical
	// commands or queries then share a queue, and after a change only the first request in each queue
	// is checked.
	Names []string
	// Class separates requests that wait for different things under one name, such as for a stack and
	// for a sorted set. An offer, which is the state machine's signal that a name has new items, wakes
	// only the requests of its class.
	Class uint8
	// Group separates writes that do not compete for the items under a name, such as the consumer
	// groups of a stream. An offer of n items wakes n requests of each group. Within a class, either
	// all requests have a Group, or none has.
	Group string
	// Pausable means that new items do not wake this request while the object that it waits on, such
	// as a stack, is paused. If the object limits its deliveries, new items wake the request only if
	// that limit allows another delivery.
	Pausable bool
	// Early lets the write enter the log right behind a write of the same node that feeds it, instead
	// of after that write is applied. Such an attempt can last as long as a stall of the cluster, and
	// its client may leave meanwhile. So set Early only if an item that nobody receives is delivered
	// again.
	Early bool

	// AtMostMs is how long the request may wait. After that it is refused with CodeMustWait. The
	// exception, unless Strict is set, is a write with an idempotency key or in a session: it is
	// executed even though it is not ready, so that a retry gets the same reply.
	AtMostMs uint64
	// TimeoutMs is the timeout of each active step: a readiness check, a read, or an attempt to
	// execute the write through the log. Time in the wait queue does not count. It must be at least
	// 1.
	TimeoutMs uint64

	// Strict makes TimeoutMs the timeout of the whole request, including the wait. A request that is
	// not ready is never executed, and its idempotency key stays unused. No attempt starts after
	// AtMostMs, so the last attempt has at least TimeoutMs - AtMostMs to finish. A request that was
	// not executed fails with CodeMustWait after TimeoutMs, even if the cause was a missing leader.
	Strict bool

	// AbortOnCancel makes a cancelled write return at once, with an unknown outcome, even if it is
	// already on its way to the log. Otherwise the node waits for the write's result, because a
	// client that has only half-closed its connection still wants the reply.
	AbortOnCancel bool
	// GraceMs, if not 0, turns on the behaviour of AbortOnCancel for a write that has slept in a wait
	// queue, or that began more than GraceMs ago.
	GraceMs uint64

	// EndIfCutOff refuses the request with CodeNoLeader if it is blocked at a node whose state has
	// been stale for some seconds, as in a partition. Nothing can wake the request there, so its
	// client should try another node.
	EndIfCutOff bool
	// CutOffMs is how stale the node's state must at least be, in ms, before EndIfCutOff applies.
	CutOffMs uint64

	// Admit, if not nil, runs each time a write that had to wait is about to be sent to the log. It
	// returns the code with which to refuse the write, or "" to let it proceed.
	//
	// Admit runs in the node's event loop and must not block. It may call ask with one query for the
	// state machine. If ask returns nil, the node discards Admit's result, runs the query as a
	// linearizable read, and calls Admit again; this time ask returns the query's reply.
	Admit func(ask func(query []byte) (reply []byte)) Code
	// OnSleep, if not nil, runs each time the request is found not ready. From then until the next
	// call of Admit, no attempt of the request is on its way to the log. OnSleep runs in the node's
	// event loop and must not block.
	OnSleep func()
}
