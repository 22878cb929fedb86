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
package keyspace
