package api

// Wait makes a write or a read block at its node until the machine is ready for it
// (statemachine.Waiter). It is local to that node: no part of it reaches the log or a peer.
type Wait struct {
	// Names are the names under which the machine offers what the request waits for. An offer under
	// any of them wakes it, in order of arrival within each name. If one request for a name is not
	// ready, the node assumes that no other request finds anything under that name.
	//
	// Without names, any change of the state may make the request ready. Requests with equal bytes
	// then share a queue, and only the first of each queue is checked after a change.
	Names []string

	// AtMostMs is how long the request may wait. After that it is refused with CodeMustWait. But
	// unless Strict is set, a write with an idempotency key or in a session is executed then, ready
	// or not, so that its answer is final.
	AtMostMs uint64
	// TimeoutMs bounds each step apart from the waiting: a readiness check, a read, or an attempt
	// through the log. It must be at least 1.
	TimeoutMs uint64

	// Strict makes TimeoutMs the timeout of the whole request, and never executes a request that is
	// not ready. No attempt starts after AtMostMs, so the difference is the time that the last
	// attempt has to finish. A request that was not served gets CodeMustWait when TimeoutMs has
	// passed, also if its node had no leader to ask. Its idempotency key stays unused.
	Strict bool

	// AbortOnCancel makes cancellation answer a write at once even if an attempt is on its way to
	// the log; its outcome is then unknown. Otherwise that attempt is awaited, because a client that
	// has only half-closed its connection still wants the answer.
	AbortOnCancel bool

	// Admit, if not nil, runs before each attempt of a write that has slept. It returns the code
	// with which to refuse the write, or "" to let it into the log.
	//
	// It runs in the node's loop and must not block. It may call ask with one MachineQuery. If ask
	// returns nil, the node ignores the result, runs the query as a linearizable read, and calls
	// Admit again; ask then returns the reply.
	Admit func(ask func(query []byte) (reply []byte)) Code
}
