// Package client is the Go client of drystone, a fault-tolerant, replicated store of stacks and
// keys, which also serves job queues and locks.
//
// Each task links to the declaration that has its example. A name in parentheses selects one of
// several examples there.
//
//   - Enqueue a job, and run a worker: [Jobs]
//   - Delay a job: [Jobs.Enqueue]
//   - Enqueue many jobs at once: [Jobs.EnqueueMany]
//   - Look up or cancel a unique job: [Jobs.Get], [Jobs.Cancel]
//   - Run a periodic job: [Client.Repeat], [Every], [Daily], [Weekly]
//   - Chain jobs, wait for several, and read their results: [Jobs.EnqueueWhen]
//   - Choose the time of a retry, or give up: [RetryAfter], [GiveUp]
//   - Wait out another service's rate limit: [Jobs.Work] (RateLimit)
//   - Stop a worker gracefully: [Jobs.Work] (GracefulStop)
//   - Pass a request ID or a trace context to a job: [Jobs.Work] (RequestID)
//   - Enqueue dead letters again: [Client.RequeueAll]
//   - Test a job's function without a store: [IsGiveUp]
//   - Use jobs that are not JSON: [Client.Work], [Client.PushUnique]
//   - Hold a lock: [Client.Lock]
//   - Follow a key through outages, or elect a leader: [Client.Watch], [Client.WatchHolder]
//   - Find out whether a failed write took effect: [Error], [Client.Settle]
//   - Deduplicate writes in a session: [Session]
//   - Configure the client and its logging: [OptionsFromEnv], [Options]
//
// # Connecting
//
// The client speaks HTTP, and needs no modules but golang.org/x/sys and golang.org/x/text. [New]
// returns a [Client], which finds the other nodes and retries calls through a failover.
// [OptionsFromEnv] reads its options from the environment.
//
//	c, err := client.New(client.Options{Endpoints: []string{"127.0.0.1:12380"}})
//	…
//	defer c.Close()
//
// # Jobs
//
// [NewJobs] returns a queue whose jobs are one Go type. [Jobs.Enqueue] adds a job, optionally with
// a delay and a unique name. [Jobs.Work] is a whole worker: it calls your function for each job,
// oldest first, and retries failed jobs with backoff.
//
//	type Mail struct{ To string }
//
//	mails := client.NewJobs[Mail](c, "mails")
//	_, err = mails.Enqueue(ctx, Mail{To: "anna"}, client.EnqueueOptions{Unique: "welcome-anna"})
//	…
//	err = mails.Work(ctx, func(ctx context.Context, m Mail, job *client.Job) error {
//		return send(ctx, m.To)
//	}, client.WorkOptions{})
//
// [Jobs.Get] returns the state of a unique job, and [Jobs.Cancel] deletes it while it is delayed.
// [Jobs.EnqueueMany] adds many jobs in few requests. [Client.Repeat] runs a periodic job, on a
// schedule such as [Every] or [Daily].
//
// With [EnqueueOptions.Group], customers or accounts take turns, and each can have a limit or a
// strict order. [Client.ListGroups] finds a group's backlog, and [Client.CancelGroup] deletes it.
//
// In a pipeline, [Jobs.EnqueueOnAck] adds the next job with the acknowledgement of the running one,
// and so exactly once. [Jobs.EnqueueWhen] adds a pending job, which waits until other jobs have
// delivered its parts with [Jobs.Arrive]. [Jobs.History] shows what a job waits for, and what its
// runs have returned. [Options.Wrap] traces or times every job.
//
// The worker holds a lease on each job, and renews it while the function runs. If the program
// crashes, the lease expires and the job returns to its queue, so a job can run more than once.
// Return [RetryAfter] to choose the time of the retry, or [GiveUp] if a retry cannot help. The job
// then becomes a dead letter, which [Client.ListDead] shows and [Client.RequeueJob] enqueues again.
//
// The documentation of jobs uses these terms:
//
//   - The job function is the function that you pass to Work.
//   - A delivery is one lease of a job to a worker. A job that is returned uncounted goes back to
//     its queue, and that delivery does not count towards [WorkOptions.MaxDeliveries].
//   - A worker drains when it takes no more jobs, and waits for the running ones.
//   - A kept name is a unique name that [EnqueueOptions.Keep] holds, even after its job has ended.
//   - A job group is the jobs of a queue that have the same [EnqueueOptions.Group]. A parked job
//     waits outside the queue's stack for its group's turn.
//
// For tests, package drystonetest/storetest runs the real store in the test's process, with a clock
// that the test moves.
//
// # Locks
//
// [Client.Lock] waits for a lock, and renews it until [Lock.Unlock]. Do the work under
// [Lock.Context], which ends before the lock can expire. [Lock.Token] is a fencing token, with
// which another system can reject the late write of an earlier holder.
//
//	lock, err := c.Lock(ctx, "migrate", client.LockOptions{})
//	…
//	defer lock.Unlock()
//	err = migrate(lock.Context(), lock.Token)
//
// # Errors
//
// A call that fails returns an [*Error] with the outcome of the request. Test it with [errors.Is]:
//
//   - [ErrNotApplied]: the request had no effect, and will have none later. Either it was never
//     sent, or a node rejected it. A failed read always has this outcome.
//   - [ErrUnknown]: the write may have taken effect, or may do so later. It was sent, and the call
//     ended before a response arrived.
//   - neither: the request was executed, and its result is this error, for example
//     [ErrNoSuchStack].
//
// All errors of the package are of type [*Error], except those of [New] and [OptionsFromEnv], and
// some of [Client.Work], [Client.Repeat] and [Client.Lock]. An Error has a code, which
// docs/reference/errors.md and `drystone explain` describe, the cause, advice, and the request ID.
// An empty stack is not an error.
//
// # Stacks
//
// A queue is a stack, which is a named list of values. For jobs that are not JSON, use
// [Client.Push], [Client.PushDelayed], [Client.PushUnique] and [Client.Work], which also takes jobs
// from several stacks by priority.
//
// To write your own worker, lease an item with [Client.Reserve], and delete it with [Client.Ack]
// when the work is done. [Client.Pop] takes an item without a lease, so that item is lost if the
// program crashes before it has processed it.
//
// # Keys, decisions and transactions
//
// Besides stacks there are keys ([Client.Put], [Client.Get], [Client.Incr], [Client.Watch]),
// write-once decisions ([Client.Decide]), and transactions over all of them ([Client.Txn]). A
// stored [Key] is unrelated to the idempotency keys of the next section, which [NewKey] generates.
//
// # Retries and deduplication
//
// The network may lose the response to a write that took effect. So every write has an identity, by
// which the cluster deduplicates it: the first copy is executed, and every duplicate gets the
// stored reply. The client can therefore retry a write on any node, until it has a response or the
// call times out. There are four kinds of identity:
//
//   - An idempotency key that the client generates. This is the default. The cluster drops the
//     replies to finished writes as new ones arrive, so the number of writes is not limited. If the
//     outcome is unknown, you can retry with [Error.RequestID] as [WriteOptions.Key], for as long
//     as with a key of your own.
//   - An idempotency key of your own, [WriteOptions.Key]. Derive it from your data, such as an
//     order number, if your program may crash and retry the write after it restarts. The cluster
//     stores the reply for the retention period, ten minutes by default. A later retry is executed
//     as a new write, so the client stops retrying before that period ends.
//   - A sequence number in a [Session], [WriteOptions.Session]. The cluster stores only the replies
//     that the client has not acknowledged.
//   - None, [WriteOptions.NoKey]. The cluster stores nothing, and the client retries only if the
//     write was certainly not applied.
//
// # Resolving an unknown outcome
//
// If you still want the write after [ErrUnknown], retry the call with [Error.RequestID] as its key,
// or in its session with [Error.Seq]. The write is then executed unless it already was. Otherwise
// call [Client.Settle], which reports whether the write was applied, and prevents it if it was not.
// With an idempotency key, both work for the duration in [Error.RepeatWithin].
//
// Five calls deal with the cluster's record of a write. The first three return its status as a
// [Fate], which includes the result if the write was applied. The last two free stored replies.
//
//   - [Client.Request] reads the status, and changes nothing. A write that is absent or pending may
//     still be applied later; see [Fate.Final].
//   - [Client.Fence] makes the outcome final. Unless the write was already applied, the cluster
//     records that it must never be executed. Fence is itself a write.
//   - [Client.Settle] calls Request, and then Fence unless the write is applied or fenced. It is
//     the usual choice.
//   - [Client.Forget] removes the stored reply of one write. A retry with the same idempotency key
//     is then executed as a new write.
//   - [Client.FreeReplies] removes the large replies to this client's finished writes with
//     generated keys. A late duplicate is still rejected. [Client.Close] calls it by default.
//
// # Timeouts and backoff
//
// A call, with all its retries, ends at the deadline of its context or after [Options.Timeout],
// whichever comes first. Each attempt sends the remaining time to the node, so that nodes do not
// work on abandoned requests. When all nodes have failed, the client backs off before it tries them
// again: exponentially from 10 ms to 500 ms with jitter, and at least as long as a node's
// Retry-After header demands. That header delays other calls only if the node is overloaded or out
// of service.
//
// After a refusal, the client begins no attempt that has too little time left to learn its outcome.
//
// A call outlives its context in one case. A proxy may keep a blocked write alive after its caller
// has gone, and the write would take the next item. So if the context of a blocked [Client.Pop] or
// [Client.Reserve], or of a [Caller]'s write, is cancelled, the client spends up to two seconds on
// fencing the request. If the request was already applied, the call fetches its result and
// succeeds. Otherwise the error is [ErrNotApplied], or [ErrUnknown] if the cluster did not respond.
// A write with NoKey cannot be fenced, and a [Caller]'s write under your own Key or Seq is fenced
// only with [CallOptions.Waits].
//
// # Hedging
//
// Each attempt of a call gets a share of the call's time, such as a third with three endpoints. If
// an attempt shows no sign of life for its share, the client begins another at the next endpoint.
// For a read, or a write with an idempotency key or a sequence number, the first attempt stays
// open, and the first answer counts. The second attempt is called a hedge. So a call that needs up
// to half of its timeout succeeds, whether the link, the disks or a lookup make it slow.
//
// Signs of life delay the hedge, but prevent it only if the transfer will finish in time. A
// membership change, and an operation that is sent with a [Caller], are never open at two nodes.
//
// Hedges have a budget, so that they do not prolong an overload. While the budget is empty, a call
// leaves a node only if that node does not answer a probe. A renewal or a fence still gets one
// hedge.
//
// # Endpoints and failover
//
// Any node accepts any call. One endpoint is enough: the client discovers the others from it. It
// follows membership changes within a minute, busy or idle, and at once when all endpoints fail.
// Each address of a DNS name counts as an endpoint. The client skips a failed node for a while, and
// tries a node that reports itself unavailable last. Before it uses a new connection, the client
// checks the node's cluster ID. It sends no request to a node of another cluster, which could not
// deduplicate a retry. The expected ID is [Options.Cluster], or else the ID of the first node that
// responds.
//
// A response that is not a node's, such as a proxy's 404, is retried if a node has answered at that
// endpoint before. If a call fails at several nodes, its error has the cause that must be fixed
// first: a lost majority, for example, and not the one node that is quarantined.
//
// # Reads
//
// Reads are linearizable: on any node, they see every write that completed before they began.
// [ReadOptions] can allow stale reads, which need no majority.
//
// To keep a copy of keys up to date, call [Client.Watch] with [WatchOptions.List]. It yields the
// keys with their values, and then their changes, without a gap. To watch from a read of your own,
// pass its [Meta.Op] as [WatchOptions.After].
//
// # Goroutines
//
// [Client.Work], a held [Lock] and an open [Session] do work in the background. The call that ends
// that work also waits for its goroutines. A timer refreshes the list of members, until
// [Client.Close] or until the client is garbage collected.
package client
