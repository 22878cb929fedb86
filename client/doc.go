// Package client is the Go client of drystone. It speaks HTTP and uses only the standard library.
//
//	c, err := client.New(client.Options{Endpoints: []string{"127.0.0.1:12380"}})
//	…
//	defer c.Close()
//	_, err = c.Push(ctx, "jobs", [][]byte{[]byte("one")}, client.PushOptions{})
//	job, err := c.Pop(ctx, "jobs", client.PopOptions{})
//
// Besides stacks there are keys (Put, Get, Incr, Watch), write-once decisions (Decide), and
// transactions over all of them (Txn).
//
// # Retries and deduplication
//
// The network may lose the response to a write that took effect. So every write has an identity,
// by which the cluster deduplicates it: the first copy is executed, and every duplicate gets the
// stored reply. The client can therefore retry a write on any node, until it has a response or the
// call times out. There are four kinds of identity:
//
//   - An idempotency key that the client generates. This is the default. The cluster drops the
//     replies to finished writes as new ones arrive, so the number of writes is not limited. If the
//     outcome is unknown, you can retry with Error.RequestID as WriteOptions.Key, for as long as
//     with a key of your own.
//   - An idempotency key of your own, WriteOptions.Key. Derive it from your data, such as an order
//     number, if your program may crash and retry the write after it restarts. The cluster stores
//     the reply for the retention period, ten minutes by default. A later retry is executed as a
//     new write, so the client stops retrying before that period ends.
//   - A sequence number in a Session, WriteOptions.Session. The cluster stores only the replies
//     that the client has not acknowledged.
//   - None, WriteOptions.NoKey. The cluster stores nothing, and the client retries only if the
//     write was certainly not applied.
//
// # Outcomes
//
// A call that fails returns an *Error with the outcome of the request. Test it with errors.Is:
//
//   - ErrNotApplied: the request had no effect, and will have none later. Either it was never sent,
//     or a node rejected it. A failed read always has this outcome.
//   - ErrUnknown: the write may have taken effect, or may do so later. It was sent, and the call
//     ended before a response arrived.
//   - neither: the request was executed, and its result is this error, for example ErrNoSuchStack.
//
// All errors of the package are of type *Error, except those of New and some of Work and Lock.
// An Error has a code, which docs/reference/errors.md and `drystone explain` describe, the cause,
// advice, and the request ID. An empty stack is not an error.
//
// After ErrUnknown you can retry the call with Error.RequestID as its key, or in its session with
// Error.Seq. The write is then executed unless it already was. Or you can resolve the unknown
// outcome with Client.Settle. It returns the request's status (a Fate), with the result if the
// write was applied. Otherwise it fences the request: the cluster records that it must never be
// executed. With an idempotency key, both work for the duration in Error.RepeatWithin.
//
// # Work queues and locks
//
// A popped item is lost if the program crashes before it has processed it. Reserve leases an item
// instead, and Ack deletes it when the work is done. If the lease expires first, the item returns
// to its stack. Client.Work is a whole worker: it calls a function for each job, renews the lease
// meanwhile, and retries failed jobs with backoff. PushDelayed enqueues a job for later.
//
// Client.Lock waits for a lock, and renews it until Unlock. It gives a fencing token, and a context
// that ends before the lock can expire.
//
// # Timeouts and backoff
//
// A call, with all its retries, ends at the deadline of its context or after Options.Timeout,
// whichever comes first. Each attempt sends the remaining time to the node, so that nodes do not
// work on abandoned requests. When all nodes have failed, the client backs off before it tries them
// again: exponentially from 10 ms to 500 ms with jitter, and at least as long as a node's
// Retry-After header demands. That header delays other calls only if the node is overloaded or out
// of service.
//
// A call outlives its context in one case. A proxy may keep a blocked write alive after its caller
// has gone, and the write would take the next item. So if the context of a blocked Pop or Reserve,
// or of a Caller's write, is cancelled, the client spends up to two seconds on fencing the request.
// If the request was already applied, the call fetches its result and succeeds. Otherwise the error
// is ErrNotApplied, or ErrUnknown if the cluster did not respond. A write with NoKey cannot be
// fenced, and a Caller's write under your own Key or Seq is fenced only with CallOptions.Waits.
//
// # Endpoints and failover
//
// Any node accepts any call. One endpoint is enough: the client discovers the others from it, and
// follows membership changes. It skips a failed node for a while, and tries a node that reports
// itself unavailable last. Before it uses a new connection, the client checks the node's cluster
// ID. It sends no request to a node of another cluster, which could not deduplicate a retry. The
// expected ID is Options.Cluster, or else the ID of the first node that responds.
//
// # Reads
//
// Reads are linearizable: on any node, they see every write that completed before they began.
// ReadOptions can allow stale reads, which need no majority.
//
// To keep a copy of keys up to date, call Watch with WatchOptions.List. It yields the keys with
// their values, and then their changes, without a gap. To watch from a read of your own, pass its
// Meta.Op as WatchOptions.After.
package client
