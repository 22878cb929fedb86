package api

// This file lists what the cluster versions up to MinClusterVersion added; versions.go explains the
// notation. No new request meets the rules from before them. They matter to the replay of old
// entries, and the comments are the only description of many stored encodings.

// Version 2, of release 0.2.
const (
	// SlotsSince adds key slots, which are idempotency keys with a counter. From this version on, a
	// reply under an idempotency key also counts fewer bytes in the deduplication table, and such
	// replies leave an eighth of the table to other requests.
	SlotsSince = 2
)

// Version 3, of release 0.2.
//
// It changes these encodings and effects:
//
//   - the condition of a put or delete is a varint: 0 for no condition, 1 if the key must be
//     missing, 2 if it must exist, and 3 + r if it must have the revision r.
const (
	ExpirySince          = 3 // entries carry the wall clock, and handle the deadlines that are due
	KeysSince            = 3 // keys, watches, decisions, transactions and reserved items
	PartialSettingsSince = 3 // a change of the settings need not replace all of them
)

// Version 4, of release 0.3.
//
// It changes these encodings and effects:
//
//   - a list of revisions as the condition of a put or delete: 2⁶⁴ − 1, and then an ascending list
//     of `v`s.
//   - Redis commands: the first byte is the kind plus 128; replies may have an object.
//   - requeue, leases, listDecisions, browse: new kinds; replies may have a count of moved items,
//     or rows.
//   - Call: op hash with min_index, answered with hash; a forwarded read has max_reply and op.
const (
	// BoundedSince limits the results of a transaction, the values in a push, and the expiries in one
	// entry. It also adds return slots, which keep a reserved item's place in its stack, and records
	// the op of each name's last change.
	BoundedSince    = 4
	ExactSince      = 4 // services: the extended encoding and hash of package exact; UTF-8 results
	MatchListsSince = 4 // the condition of a put or delete may list several revisions
	MaxReplySince   = 4 // a request can limit the size of its reply (Request.MaxReply)
	MeteredSince    = 4 // the cost of a batch is bounded
	OperatorsSince  = 4 // requeue, and the lists of leases, decisions and names
	// OwnersSince ties a node-assigned request ID to the token that made the request. A retry with a
	// token also finds a write that was made without a token.
	OwnersSince     = 4
	RedisSince      = 4 // the Redis protocol, with strings and lists
	TimedReadsSince = 4 // the answer to a ReadIndex request has the leader's log time
)

// Version 5, of release 0.4.
//
// It changes these encodings and effects:
//
//   - reserveMany (40), cancel (41), delayed: replies may have a count of delayed items and their
//     first ID. Each delayed value and each lease of a batch takes an op as its ID.
//   - push, nack, reserve, a lease's row, a page of browse: each has a tail of `v`s, which is left
//     out if all are 0. For push, the tail has the delay and the time. For nack, it has twice the
//     delay, plus 1 if the delivery is uncounted. For reserve and a lease's row, it has the backoff
//     and its cap. For a page, it has each row's delayed items.
//   - Redis kinds: 42 to 56 hashes, sets and bit fields; 70 to 76 sorted sets; 80 to 83 streams;
//     106 flushAll; 107 to 109 objects; 110 PUBLISH.
//   - scripts: kinds 115 to 119, with the caller's role and prefix, and replies in RESP3. A request
//     that limits its reply is a trial, and may be refused with long_script.
//   - a database other than 0: the bytes 233 and 1 to 15 before the kind. exec has a tail with the
//     database of each watched name. Equal deadlines expire in the order of their databases.
//   - fingerprints: leave out watched names and the text of a script.
//   - costs: are lower for APPEND, EXPIRE, RENAME, LSET and DBSIZE. The quota is checked after the
//     space for the reply.
const (
	DatabasesSince = 5 // databases other than 0
	GuardsSince    = 5 // a retry may differ in its conditions, such as its watched names
	ImportsSince   = 5 // data can be imported into the store
	// IncrementalSince makes commands on large data cheaper: APPEND does not copy a long string, SCAN
	// finds its cursor in an index, and an item of a list is changed in place.
	IncrementalSince = 5
	JobsSince        = 5 // delayed items, backoff, and reserves of many items
	JudgedSince      = 5 // at the quota, a write is refused for its effect, not for its kind
	PubSubSince      = 5 // PUBLISH and subscriptions
	RetryByIDSince   = 5 // a node-assigned request ID works as an idempotency key
	ScriptsSince     = 5 // scripts and their settings
	SmallStacksSince = 5 // a stack of at most one item counts less against the quota
	TypesSince       = 5 // hashes, sets, sorted sets, streams and bit fields
)

// Version 6, of release 0.5.
//
// It changes these encodings and effects:
//
//   - kinds: 60 and 61 pauses; 84 to 86 consumer groups; 123 the return of undelivered items.
//   - a Redis command with a handler: kind 121, or 122 as a read: the token's prefix, the name in
//     lower case, and the arguments. Each value of its reply is a type byte of RESP and the
//     content. ZMPOP and BZMPOP use kind 71, and wait for the version only in scripts.
//   - reply codes: 19 a refusal that undoes the request; 20 an acknowledged lease.
//   - costs: new prices, and the census of package lua; steps for plain commands, with lower limits
//     in a trial and in a full entry.
//   - results: large unions and differences have another order, and each random draw a seed.
//     Scripts know SLOWLOG, and check the arity of forbidden commands first.
//   - the wall clock: the entry that raises the version lets the steady clock (Context.SteadyNow in
//     package statemachine) go back, if it is over 3 s ahead of the wall clock.
const (
	ImportDiffsSince = 6 // an import that merges reports the differing values that it keeps
	ImportTimesSince = 6 // an imported item can be due by the wall clock

	AcksSince     = 6 // the store keeps a bounded record of the acknowledged leases
	GroupsSince   = 6 // consumer groups, and the counters of streams
	HandlersSince = 6 // some Redis commands, such as GETRANGE, are logged as name and arguments
	QueuesSince   = 6 // the IDs, errors and ages of items; pauses; lists of queues and dead letters
	RefusalsSince = 6 // a Redis request that exceeds its limit on steps or memory is undone whole
	ReturnsSince  = 6 // a popped item that reached no client is returned, also at the quota

	MajorityClockSince = 6 // the log's wall clock follows the clocks of a majority (ClockAsk)

	ScriptUsesSince   = 6 // scripts are evicted by LRU; loaded scripts have their own bound
	SmallReserveSince = 6 // workers can register and take locks at the quota
)

// Version 7, of release 0.6.
//
// It changes these encodings and effects:
//
//   - members: version 2 of the roster; name and non_voter in Call, and in the members of
//     CallReply.
//   - a service's comparisons and panic reports: the majority is of the voters, old and new in a
//     joint configuration, and no longer of all members.
//   - waiting nodes, assigned IDs: waiting in Call, whose node may be 0 in a join with a name, and
//     in an add with a peer; node and invited_names in CallReply; node in a Grant.
//   - replies: the limit stretches to the largest element plus 1 MiB, and a script's memory to
//     three times that element; neither in a pipeline, nor in a script's trial. A read of streams
//     with COUNT leaves 1 MiB free. XAUTOCLAIM reports at most 10,000 deleted entries.
//   - requests: kind 7, a list of commands, in a batch of version 5. Only a Log executes it.
//   - dead letters: the reply to a requeue that reached its limit has the number that remain (bit
//     16); that to a nack has bit 17 if the item returned because NAME.dead cannot be a stack.
//   - ages: queues, also as a step, has the earliest time of all waiting items, not of the two
//     ends. An undelivered item with deliveries returns with details, even without a job.
//   - scripts: each operation of a command after the first 256 (MGET and EXISTS have one for each
//     key) counts 192 bytes as allocated.
//   - consumer groups: if a group is before all entries, or has reached the last ID, a known lag is
//     the number of entries ahead. A read of new entries sets a known count of read entries to the
//     added entries minus those ahead.
//   - hashes: a value may exceed max_value_bytes by a sixteenth, also in an import.
//   - CallReply: the answer to a forwarded read has the leader's log_time and calendar.
//   - undelivered items: outside MULTI and scripts, the reply to a Redis pop may end with the key's
//     deadline, whether the key has ended, and a list of jobs: index, deliveries, ID, error, time
//     of failure, attempts. Kind 123 may end with a zero byte and the same for each pop, and has
//     its full limits in a trial.
//   - strings of over 1 KiB: the first change within one costs a copy, and the request's later
//     changes only their bytes. From that change on, the request has one event for the key, until
//     it replaces, renames or deletes it.
//   - settings: the entry that raises the version sets the store's max_script_steps to 200 million
//     if it is unset, or if it is 20 million and the cluster had version 5 or 6.
const (
	// DeliverySince lets a Redis reply hold one element of any size. A read of streams with COUNT may
	// return fewer entries, so that its reply fits.
	DeliverySince    = 7
	DraftsSince      = 7 // a request copies a long string once, however often it changes it
	HigherStepsSince = 7 // the former default of max_script_steps rises to that of a new cluster
	HashMarginSince  = 7 // a value in a hash may exceed max_value_bytes by a sixteenth

	NonVotersSince = 7 // the roster marks non-voters; only voters count in a comparison of states

	ReturnDetailsSince = 7 // an undelivered item gets back its job and its key's deadline

	DeadRepliesSince = 7 // requeue and nack report the dead letters that they did not move
	OldestSince      = 7 // a queue's age considers all items, not only those at its two ends

	ManyKeysSince = 7 // a script counts memory for the keys of a long MGET, EXISTS or TOUCH

	GroupLagSince = 7 // a consumer group's lag and read count allow for trimmed entries
	// UndoSince adds the report of an import's effects on workers. Imported stream entries that lie
	// before a consumer group's position also become pending in that group.
	UndoSince = 7

	ListsSince = 7 // one request can hold several commands (CommandList, Log.ProposeBatch)
)

// Version 8, of release 0.7.
//
// It changes these encodings and effects:
//
//   - members: version 3 of the roster, which marks the non-voters that have taken part.
//   - CallReply: the answer to a forwarded read of a key with a TTL has its type, its deadline and
//     the log time. The reply to a transaction does not.
//   - Call: {"op":"handover","term":N}: before a planned transfer, the leader of that term asks
//     each member with a Redis port to hold its writes. It repeats the call until the reply is
//     {"ready":true}.
//   - Call: {"op":"stop"}: a voter that was asked to stop repeats this call to the leader, until
//     the reply has may_stop in place of awaited. From then on its calls have the field decided,
//     and get no reply. The members in an api.AdminReply have the field availability.
//   - reads with COUNT: a request first runs with whole pages. If it reaches a limit, and version 7
//     would have cut a page, it is undone and runs again as at version 7. The steps of both
//     attempts count for the entry.
const (
	KeyExpirySince  = 8 // the reply to a read of a key has its expiry
	WholePagesSince = 8 // a read with COUNT is cut short only if its request would fail otherwise
)

// Version 9, of release 0.8.
//
// It changes these encodings:
//
//   - ReadAsk: the tagged field Term.
//   - BatchAsk and BatchMissing: new peer messages.
//   - Call: {"op":"reach","polls":true}: a leader that waits to stop repeats this to each voter,
//     which sends {"op":"reach"} to the others, and replies with those that have answered, as
//     reached.
//   - CallReply: a list of members has held_ms.
//   - Hello: the fields Pair and Routes.

// Version 10, of release 0.9.
//
// It changes these encodings and effects:
//
//   - push, cancel, reserve, the list of dead letters, a page of rows, a job and a lease: each may
//     have a codec.Record.Extension.
//   - the store's content: version 9, with kept names and the counts of jobs.
//   - imports: an item may have a unique name, and a stack kept names.
//   - fingerprints: leave out the worker of a reserve.
const (
	CancelRetrySince = 10 // the ID from a push cancels a job that is delayed for a retry
	JobCountsSince   = 10 // a stack counts its acknowledged jobs and its failures
	UniqueSince      = 10 // unique jobs and kept names; dead letters can be listed newest first
	WorkersSince     = 10 // a lease records its worker and its start
)

// Version 11, of release 0.10.
//
// It changes these encodings and effects:
//
//   - cancel: an empty codec.Record.Extension after the unique name asks to free it. The reply then
//     has bit 21, and bit 22 if the name was kept.
//   - a page of queues, also as a step: a further extension has the numbers of kept names.
const (
	CancelAllSince = 11 // a cancel by name deletes all delayed jobs of that name
	FreeSince      = 11 // a cancel can free a unique name that a stack keeps after its job has ended
	KeptCountSince = 11 // the list of queues shows how many unique names each stack keeps
)

// Version 12, of release 0.11.
//
// It changes these encodings and effects:
//
//   - items, also as a step: a codec.Record.Extension has the end, if that is not the top.
//   - kind 62 sets the limit of a stack. Its reply, and that of describe, may have the limit
//     (bit 23).
//   - a page of queues, also as a step: a further extension has the limits, and the times until
//     which they hold items back.
//   - the store's content: version 10, with limits.
//   - imports: the head of a stack's part may have a limit, and a report the limits that ended.
const (
	LimitsSince   = 12 // a stack can limit its open leases and its rate of deliveries
	ItemsEndSince = 12 // a stack's items can be listed from the bottom
)

// Version 13, of release 0.12.
//
// It changes these encodings and effects:
//
//   - push, also as a step: a further extension has a unique name for each value. Its reply has a
//     row for each duplicate, with the value's position as its size, and the job as its number.
//   - limits: a changed rate inherits the tokens that are left, and no longer gets a full bucket.
//   - LINSERT: makes an offer (a wake-up for blocked requests) for its item. The offer counts
//     towards a script's memory, and refills the token bucket of a limited stack if that is due.
const (
	InheritTokensSince = 13 // a change of a stack's rate limit does not refill its token bucket
	InsertOffersSince  = 13 // LINSERT wakes a blocked request
	UniquesSince       = 13 // a push can have a unique name for each value
)

// Version 14, of release 0.13.
//
// It changes these encodings and effects:
//
//   - push, also as a step, and a job: a further extension has a job group and its concurrency.
//   - cancel: an optional part has a group, and the reply then has moved and left.
//   - the replies to describe and push may have the number of parked jobs (bit 24).
//   - a page: a further extension has the group and the parked jobs of each row.
//   - the read operation "groups" is new.
//   - the store's content: version 11, with groups and parked jobs.
//   - imports: an item may have a group.
const (
	JobGroupsSince = 14 // job groups take turns, and a group can keep its jobs in order
)

// Version 15, of release 0.14.
//
// It changes these effects:
//
//   - cancel: deletes a job group's delayed pushes, the latest first, then its parked jobs from the
//     back, and then its retries. It used to begin with the first parked job.
//   - the first entry of a restored cluster: raises the op to Entry.MinOp if that is higher, and
//     only otherwise by 2^32. A service's op follows the same rule.
const (
	CancelFromBackSince = 15 // cancelling a job group begins with the job that would run last

	ClockOpsSince = 15 // a restored cluster's op rises to the current time in µs, if that is higher
)

// Version 16, of release 0.15.
//
// It changes these encodings and effects:
//
//   - a service's commands: kind 10 accepts a state whose replay differs.
//   - a service's snapshot: its header marks such a state, until it is accepted.
//   - FLUSHDB: is refused in database 0 while a stack that is not transient has a job, and costs
//     the steps of a lookup for each stack with leases.
//   - DEL, and a deadline in the past: leave an empty stack in place of one with a limit or a
//     pause.
//   - a TTL that a Redis command or an import sets: ends by the wall clock. The reply to a pop, and
//     the return of its items, may have such a deadline.
//   - entries: version 5 marks a wall clock that may lag. A relative TTL then counts log time.
//   - the store's content: version 12, with wall-clock deadlines.
const (
	FlushGuardSince  = 16 // FLUSHDB does not delete the jobs of drystone's own queues
	KeepsLimitsSince = 16 // a stack's limit and pause outlast DEL

	ReplayVerdictsSince = 16 // a service's differing replay is remembered until it is accepted

	WallClockTTLsSince = 16 // a TTL from a Redis command also runs while all nodes are down
)
