// Package keyspace holds the data of the store: names, and the object that each stands for. It has
// no operation and no protocol. The rules of HTTP and of Redis stand on the same mechanics here.
//
// Databases is the replicated state, with a Keyspace for each database. It knows its size and its
// hash at all times, and forks in constant time, for a snapshot or a large read. An
// Editor reads and changes the selected Keyspace at one moment, and records the cost, the changes
// and the wake-ups of one command. The code of a type sees only that Keyspace. An undo log lets
// the Editor roll a command back (undo.go).
//
// Each type is a collection in a file of its own, and types.go is the only list of them. Whatever
// concerns all types goes through that interface: lookup, deletion, renaming, deadlines, iteration,
// forks, sums and snapshots.
//
// An object whose deadline has passed is invisible at once, and is removed by a later entry, a
// bounded number at a time (expiry.go).
//
// Costs, sizes and hashes decide what an entry does. A change of one needs a cluster version.
//
// # Where to look
//
//   - Finding a key without searching the tree (internal/base/persistent/index.go: find).
//   - Reading a command's database from its encoding
//     (internal/core/operation/database.go: SplitDatabase), and selecting it
//     (databases.go: Select).
//   - Undoing a command (checkpoint.go: RollBack).
//   - Refusing a write at the quota while it is applied (quota.go: Admits).
//   - Expiring keys and leases (expiry.go: Expire).
//   - Moving a delayed item into its stack (stackdelivery.go: deliverDue).
//   - Recording when items were pushed (stackage.go: beginRun), and computing a queue's age
//     (stackoldest.go: WaitingSince).
//   - Finding a dead job by its ID (stackdead.go: TakeDead).
//   - Finding a job by its unique name (stackunique.go: FindJob).
//   - Holding reserves back at a limit (stacklimit.go: Reservable), and waking them
//     (offers.go: offerRoom).
//
// # Snapshot format
//
// A snapshot of the keyspace has these parts, in the notation of package codec:
//
//   - magic: `drystone store ` and the version, 1 to 10.
//   - changed, version 2: the op of the last change of a key (v).
//   - deletions, version 4: a list of: bucket, op (v each). From cluster version 6 on, row 65,537
//     has the op of the last flush, each of the next 4,096 pairs the hash of a deleted name and its
//     op, and 32,768 more a ring of acknowledged leases.
//   - low-water mark, version 5: after the deletions: the smallest size of the data since it
//     reached the quota, or 0 (v).
//   - calendar, version 6: after the low-water mark: the Unix time of log time 0 in ms, or 0 if no
//     item waits for the wall clock (v).
//   - small reserve and overflow, version 8: after the calendar: the bytes in use of the small
//     reserve by short keys, short members, long keys and long members (v each); whether a loaded
//     script was dropped (bool).
//   - stacks, by name: 1, name (bytes); from version 4 on the seed of its hashes (u64), the op of
//     its last change (v), and twice its deadline, plus 1 if the Redis protocol created it (v);
//     position of the bottom item (u64), a list of the items from the bottom (bytes); from version
//     3 on a list of returned items: slot (bytes), deliveries (v), value (bytes).
//   - ages and jobs, version 8: before each database's records: the log time of the upgrade to
//     cluster version 6, or 0 (v). After each slot: whether it has details (bool), and those
//     (bytes). After each stack: 2 if paused, 4 if HTTP has used it, from version 10 on 8 if it has
//     a limit (1); the time of its lowest run (v); a list of further runs: height, time (v); a list
//     of: height (v), and a `bytes` of a returned item's row and details.
//   - a job, and details, version 8: ID (v), error (bytes), Unix time of its death, deliveries
//     until then (v). Details add the log time since which the item waits (v). In a lease or
//     delayed item, a job follows the end if that has bit 7.
//   - keys, by name, version 2: 2, name (bytes), a `bytes` of: revision, the log time at which it
//     expires or 0 (v), value.
//   - decisions, by name, version 2: 3, name (bytes), a `bytes` of: index of the entry that decided
//     (v), value.
//   - leases, version 2: 4, the stack and the number of the lease (below), a `bytes` of: log time
//     at which it ends, deliveries, their maximum or 0 (v), 0 for the top or 1 for the bottom (1),
//     the position that the item had (v, zigzag), value (bytes).
//   - items that returned, version 2: 5, the stack and the position of the item (below), a `bytes`
//     of: deliveries (v), 0 for the top or 1 for the bottom (1), the position that it had when it
//     was taken (v, zigzag).
//   - long values, by name, version 5: 6, the name of a key whose row has an empty value (bytes),
//     its value of more than 1,024 bytes (bytes).
//   - delayed items, by stack, version 6: 7, the stack (bytes); for log time and then for the wall
//     clock, a list of: time and ID (8 each, big-endian), and a `bytes` of deliveries (v), end (1),
//     former position (v, zigzag), 1 if it was reserved (1), value (bytes).
//   - hashes, sets, sorted sets and streams, each by name, version 7: 8, 9, 10 or 11, name (bytes),
//     the op of its last change, its deadline or 0 (v), a head with a stream's last ID (bytes),
//     whether it is a tree (bool), a list in the order of ranks: member, value (bytes). A score is
//     a big-endian double with its sign bit flipped, or all bits if it is negative. A stream's
//     member is an ID (8 and 8, big-endian), and its value a list of `bytes`.
//   - additions to a stream, version 8: The head may continue with the count of added entries (8)
//     and the highest deleted ID (16), and then with the bytes and the hash of the groups (8 and
//     8). In that case a list of groups follows the entries: name, last ID (bytes), entries read
//     (v); a list of consumers: name (bytes), log time (v); a list of pending entries: ID (bytes),
//     the consumer's rank, log time, deliveries (v). Negative numbers are in two's complement.
//   - extensions (codec.Record.Extension), version 9: before a job's ID: its unique name (bytes),
//     and whether it holds that while reserved (bool). After a lease's value: the log time of its
//     start (v), its worker (bytes).
//   - kept names, by stack, version 9: 12, the stack (bytes), a list of: name (bytes), and a
//     `bytes` of the log time of its end (v), whether its job is done (bool), that job's deliveries
//     and ID (v each), whether it was imported (bool).
//   - counts of jobs, by stack, version 9: 13, the stack (bytes), a `bytes` of: done, failed (8
//     each, big-endian).
//   - limits, by stack, version 10: 14, the stack (bytes), a `bytes` of: concurrency, rate, period
//     in ms, the parts that the token bucket lacks, the log time of its last refill (v each).
//   - each database other than 0 that has ever had a name, in order, version 7: 20, its number (1),
//     its list of deletions, and its records as above.
//   - scripts, least recently used first, version 7: 21, a rising number (v), the SHA-1 in
//     hexadecimal, the text (bytes each); with version 8 the number that it had when it was stored
//     (v), and whether it is only from EVAL (bool).
//   - records of imports, version 7: 22, the highest op of a dropped record (v), a list of: ID,
//     progress (bytes each), the ops of its last change and its last finish (v each). The progress
//     is empty once finished, and otherwise position (v), mode (1), five counts (v each), and the
//     last object's outcome (1) and deadline (v).
//   - end: 0, hash of the content (u64).
//
// The records of leases, and of items that have returned to their stack, are sorted by a composite
// name. That name is a `bytes` with three parts:
//
//  1. the length of the stack's name (2 bytes, big-endian);
//  2. the stack's name;
//  3. the lease's number or the item's position (8 bytes, big-endian).
package keyspace
