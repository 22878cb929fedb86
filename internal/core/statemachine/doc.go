// Package statemachine applies the log. It wraps a deterministic Machine in a State, which adds
// what every replicated machine needs: exactly-once execution, a replicated clock, cluster-wide
// settings, snapshots, and a hash by which replicas are compared. It does no I/O of its own, starts
// no goroutine and reads no clock. Equal entries give equal states and equal results.
//
// # What it is for
//
// Raft gives every node the same entries in the same order, but a request can be in the log twice:
// a client retries after a timeout, and a node sends a batch again after a change of leader. Only
// the state machine sees both copies in a fixed order, so duplicates are detected here
// (thesis §6.3). For the same reason, every decision that can differ between two moments, such as
// whether a deadline has passed or a table is full, is made here, from replicated data alone.
//
// # Terms
//
//	batch                one node's requests, sent with one sequence number; entries hold batches
//	node session         the batches of one boot of a node, applied in order and once each
//	op                   the sequence number of an executed request
//	deduplication table  stored replies, by idempotency key, by slot, or by number in a session
//	slot                 an idempotency key with a counter; each request replaces the one before
//	client session       requests that a client numbers and acknowledges; it expires by log time
//	scope                the token name that owns a key, a session or a request ID; "" without one
//	retention            how long a stored reply is kept (api.Settings.RequestRetentionMs)
//	fate                 a request's status: applied, refused, fenced, forgotten or absent
//	request fence        a record that stops a request, if not yet executed, from ever executing
//	original             a write without a key or session; its request ID is the key of its retries
//	trial                a first attempt with few steps, so that long commands can take turns
//	offer                a notice of new data under a name, which wakes blocked requests
//	cluster version      the newest rules that all members support; it is raised through the log
//
// # The flow
//
// State.Apply decodes a whole entry before it changes anything. It chooses the Rules of the entry's
// cluster version, advances the clocks, evicts expired replies and sessions, and lets the machine
// handle the deadlines that have passed. It then applies each batch that is next in its node
// session. For each request, applyRequest checks in this order:
//
//  1. Is it a duplicate? Then it gets the stored reply, even after a fence or its deadline.
//  2. Is it fenced?
//  3. Has its deadline passed?
//  4. Is it a blocking write (api.Request.Try) for which the machine is not ready?
//  5. Only in cluster version 4: has the data reached its quota, and may the request add to it?
//  6. Is the deduplication table too full for its reply?
//
// Clients rely on that order when they retry a request. If all answers are no, executeCommand
// passes the command to the machine as the next op:
//
//	State ── Context: op, clocks, settings, limits ──► Machine.Apply
//	State ◄── Outcome: reply or refusal, cost, steps, offers ──┘
//
// The machine only reads the Context. If the command exceeds a limit or the quota, the machine
// undoes it and returns a Refusal, which the State turns into an api.Code. Otherwise the State
// stores the reply under the request's identity. A refusal is never stored, so a refused request
// may be retried. EntryDone returns the results of this node's own batches, and the offers.
//
// A read does not enter the log. State.AnswerWithin passes it to Machine.Query between two entries.
//
// # Time
//
// The state's clock is log time: milliseconds since the cluster began. Leaders stamp it on entries,
// and it never goes back. Deadlines, retention, sessions and expiry in the machine all use it.
// When something is due and no request comes, the leader appends an entry for it. A restart of all
// nodes loses the time since the last entry, so while any deadline is pending, an idle leader also
// appends an entry periodically.
//
// The wall clock (Context.Now) is only for timestamps and dates. The leader writes a majority's
// time to the log when the time derived from the log is more than a second off. If the state
// machine has Expiry.UsesWallClock, its Expiry.Expire runs at that entry.
//
// # What one entry may cost
//
// Every node applies every entry, and applies it again after a restart. An entry that takes too
// much memory or time therefore takes it from the whole cluster, so its cost is bounded here. The
// bounds decide what an entry does. They apply from cluster version 4 on (Rules.Metering), and
// changing one needs another version. The sizes of the budgets are in meter.go.
//
//   - A command is bounded by its machine. A metered machine reports the bytes that each command
//     read, changed or returned, and changes nothing if they exceed Context.Allowance.
//   - A batch has a budget of such bytes. Once it is spent, cheap commands still run, and costly
//     ones are refused with api.CodeOverload. Long replies that the batch's node has not
//     acknowledged also count against the budget, because every replica holds them.
//   - An entry has a budget of steps, which measure computation, with the same effect.
//   - A long reply is stored as an api.Rope, a list of byte slices in which equal slices share
//     their memory. Hashes and snapshots depend only on its content, and a caller gets plain bytes.
//     So a transaction from before version 4 that reads one value 128 times replays with its old
//     state hash, and without 128 copies.
//   - Expiry is spread over entries. Each entry evicts a bounded number of stored replies, and a
//     metered machine may leave part of what is due to the next entries. The leader appends entries
//     until nothing is due, and writes go in between.
//
// # How to read it
//
//	machine, traits                      the methods of a machine, and its optional features
//	context, outcome                     the inputs and the results of a call of the machine
//	state, apply, execute, done          the State; applying an entry and a request; the results
//	query                                reads
//	rules, oldversions                   the rules of an entry; old cluster versions (skip this)
//	nodes                                node sessions
//	identity, keys, slots, sessions      the deduplication table and client sessions
//	keytable, rowchunk, replies          how its rows lie in memory
//	settle, fences, kept                 request status, request fences, results kept for queries
//	retries, evictionmarks               retries of a write without a key, by its request ID
//	owners                               the scopes of node-assigned request IDs; unscoped retries
//	clock, expire, meter, body           the clocks; expiry; the budgets; long replies
//	lineage                              the first entry of a restored cluster
//	quota, duplicate                     the size of the data; detecting a duplicate without the log
//	external                             a machine whose data is in files of its own
//	snapshot, restore, statehash         the snapshot format; the state hash
//
// # Where to look
//
//   - Detecting a duplicate request (identity.go: recall) or batch (nodes.go: admit).
//   - Using a request ID as an idempotency key (retries.go: recallOriginal), as Log.Propose does
//     when it retries (client/local.go: resume).
//   - Executing the commands of Log.ProposeBatch (list.go: executeList).
//   - Refusing a command that costs too much (meter.go: allowance).
//   - Catching the failure of a service's encoder during a snapshot (encoder.go: Encode).
//   - Applying the first entry of a restored cluster (lineage.go: succeed).
package statemachine
