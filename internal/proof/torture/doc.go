// Package torture runs a cluster of real processes on this machine and causes faults: it kills,
// pauses and stops nodes, fills disks, and lets links lose, duplicate, delay, block and break
// messages. Meanwhile clients use the cluster. All their requests and answers go to a request
// history (torture/history), which torture/check checks.
//
// # Faults
//
// A fault begins about every half second, and lasts up to a few seconds. At most three are active
// at a time. Almost half of the process faults hit the leader.
//
//   - kill: kill -9 of the leader, or of one, two or all nodes; they restart later.
//   - pause: SIGSTOP, then SIGCONT.
//   - restart: SIGTERM, then a restart; a node that takes longer than 15 s to stop fails the run.
//   - loss, duplicate: some links lose or duplicate a share of their messages.
//   - delay: some links delay all messages, and keep their order.
//   - oneway: a one-way partition: a node cannot send to, or receive from, one or all other nodes.
//   - partition: the cluster is split into two parts.
//   - slow: some links are throttled, or hold back all data and then deliver it at once.
//   - cut: connections break in the middle of a message.
//   - diskfull: one node's disk has no free space.
//
// Each link runs through a proxy that parses the peer protocol, so it can lose and duplicate whole
// messages, which TCP never does. delay, slow and cut also hit the links of clients, which is how
// responses get lost. diskfull needs permission to mount a tmpfs, and is skipped otherwise.
//
// After the last fault, all TTLs, leases and delays must expire, and all nodes must reach the same
// state hash. No node may exit unexpectedly, and no client may get an unexpected error.
//
// # Clients
//
// Three clients at a time share a few objects of each type, and use every operation on them, over
// HTTP and the Redis protocol, also in transactions and scripts. Every written value is unique, and
// most writes are retried with an idempotency key. Some pushes, pops, reads and increments go
// through the Go client, with its own retries. Clients move to new names regularly, to keep the
// linearizability search small. One more client watches all keys, and others disconnect during
// their pops.
//
// # Terms
//
// A name set is the names of the objects that those three clients share; its Go type is set. A
// departure is a connection that its client closes during its pops.
//
// A collection is a Redis hash, set, sorted set or stream. A batch is a reserve of several items in
// one request. To draw an operation is to generate it at random.
package torture
