// Package host is the deterministic core of a node. It makes all of the node's decisions, but does
// no I/O, starts no goroutine and reads no clock. Equal inputs give equal outputs.
//
// # What it is for
//
// Raft and the state machine are not yet a node. Something must decide when a received snapshot may
// replace the state, which log files may be deleted, what a full disk still allows, and
// when a blocked request runs. A mistake in any of these loses data or blocks a client for ever,
// and shows only under rare combinations of faults. So these decisions are made here. Package node
// carries them out with goroutines, files and sockets, and the simulator carries out the same
// decisions in virtual time.
//
// A Host exists only for a member whose log is open. Package membership decides how a node gets
// that far, and which peers it accepts.
//
// # Terms
//
//	loop       the role that owns the Host, and through it the replica and Raft
//	writer     the role that makes log entries durable; Writer decides for it
//	applier    the role that owns the replicated state; Applier and Snapshots decide for it
//	ticket     the number by which a client's request is matched with its answer
//	waiter     a request that the host answers in several steps, usually because it may block
//	attempt    one proposal of a blocking write, or one run of a blocking read
//	offer      the state machine's notice that an entry made items available under a name
//	drain      the start of a shutdown: new requests are refused, and leadership is handed over
//
// # The flow
//
// The loop collects what has happened in Events, passes them to Handle, and drains Ready:
//
//	h.Handle(now, &events)
//	for fx, more := h.Ready(now); more; fx, more = h.Ready(now) {
//		send(fx.Send, fx.Forward)            // at once, in parallel with the write
//		write(fx.Append)                     // comes back as Events.Persisted
//		apply(fx.Restore, fx.Apply)          // comes back as Events.Applied
//		query(fx.Queries)                    // after Apply; see OwnRead
//		answer(fx.Answers, fx.ReadAnswers)
//	}
//	sleep(h.Sleep())                         // until an event, a tick, or the time that it gives
//
// The loop never waits for a disk, a peer or the state machine, so heartbeats leave in time. Work
// that takes long is returned in Effects.Background, and its continuation comes back in
// Events.Calls.
//
// # Blocking requests
//
// A write or read with an api.Wait blocks until the state machine is ready for it. It waits at the
// node that received it, and nothing waits in the log (docs/adr/0013-waiting.md).
//
//  1. The request joins a wait queue for each name that it waits for, such as a stack's. Without
//     names, it joins the queue of requests with the same command. It joins before it reads the
//     state, so it cannot miss an entry.
//  2. It finds out whether it is ready, by a readiness check (api.WaitQuery) or by an attempt. If
//     it is not, it sleeps, and records the index up to which it has seen the log.
//  3. An offer of n items wakes the first n sleeping requests of that name. In the queue of a
//     command, any entry wakes the first request, which checks this node's state for the whole
//     queue. So the cost of an entry does not grow with the number of identical requests.
//     Reads take nothing, so an offer wakes all that wait on its name.
//  4. A woken request makes an attempt. The state machine refuses a write (api.Request.Try) or a
//     read (api.TryQuery) that is no longer ready. The request then sleeps again in its old place,
//     unless an entry that it has not seen wakes it at once.
//  5. A woken request that leaves without taking its item wakes the next request in the queue.
//
// A reserve need not wait for the offer of a push that its own node has accepted. It makes an early
// attempt right behind the push, which saves the job one commit.
//
// A write with an idempotency key or in a session is also woken when an entry decides its outcome:
// another request with the same ID was applied, the ID was fenced, or the session ended. A restored
// snapshot wakes all sleeping requests, because it does not record what its entries offered.
//
// # Time
//
// Raft counts ticks. The host and the replica get monotonic milliseconds with each input, and all
// their deadlines are in that time. Deadlines are checked at each tick, so an answer may be up to
// one tick late. The wall clock comes in with a tick (Events.Calendar), and is only passed on to
// the replica. The state machine has a clock of its own: see package statemachine.
//
// # How to read it
//
//	host, events                      inputs and effects; drain and shutdown
//	callers, waiting, queue           clients' requests; the steps of a waiter; the wait queues
//	early                             the attempt of a reserve right behind its push
//	writer, applier                   group commit; applying entries and answering queries
//	snapshots, shipper, catchup       when to take, send and compact behind a snapshot
//	priority                          which snapshot transfer gives way to which
//	guard, backlog, space             messages that must not reach Raft; a full disk
//	calls, forwarding, comparison     calls between nodes; forwarded reads; hash checks
//	admin, execution                  operators' requests: relayed to the leader, and executed there
//	change, upkeep                    the steps of a change of members; those that a leader begins
//	nonvoters, timeout                the problems of non-voters; a forced election timeout
//
// # Where to look
//
//   - Blocking a request (waiting.go: wait), and ending its wait on a node that is cut off
//     (waiting.go: endWaitsIfCutOff).
//   - Waking blocked requests after an entry (queue.go: offer).
//   - Releasing the messages that waited for a disk write (writer.go: Wrote).
//   - Comparing the states of the store's nodes (comparison.go: judgeHashes).
//   - Starting a snapshot (snapshots.go: Begin), and making writes wait for it
//     (snapshots.go: ShouldDelayWrites).
//   - Dropping new entries on a slow follower (guard.go: mustDelayEntries).
//   - Retaining the log for a follower that receives a snapshot (catchup.go: compact).
//   - Changing the members (change.go: beginChange), and promoting a learner
//     (upkeep.go: tendMembers).
//   - Turning restored data into a new cluster's log (replay.go: Replay).
package host
