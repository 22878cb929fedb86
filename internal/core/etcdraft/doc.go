// Package etcdraft wraps go.etcd.io/raft so that it can replace package raft: it has the same log,
// messages and Ready. docs/adr/0012-etcd-engine.md has the decisions.
//
// etcd's RawNode decides about elections, replication and commitment. This package adds what the
// RawNode leaves to its caller, or does differently from package raft: when to stand for election
// (timer.go), what must be durable before a message is sent (durability.go), which configuration is
// in force (members.go), how snapshots are sent (snapshot.go) and when reads may begin (read.go).
//
// After every input, settle takes everything that the RawNode wants to have done. The package has
// no goroutine, no clock, and no randomness except Config.Seed. etcd also draws election timeouts
// from the system's randomness, but they are not used.
//
// # Differences from package raft
//
// This engine has all properties of Figure 3, and the differences from the paper that
// docs/internals/divergence.md lists, with these exceptions:
//
//   - Check-quorum runs once per election timeout, and counts the peers that replied since the last
//     check. A partitioned leader steps down after one to two election timeouts instead of one.
//   - With etcd's engine, a node that hears from a leader ignores a pre-vote. drystone's own engine
//     sends a rejection with its term instead.
//   - A leader with a stalled disk steps down without changing its term. A sole voter instead
//     increments its term to step down, so the next term in which it leads is higher by two.
//   - If a leader removes itself and only one voter remains, the leader serves no reads between
//     appending that configuration entry and committing it. Those reads are retried at the next
//     leader.
//   - Only followers obey TimeoutNow, the message that tells the target of a leadership transfer to
//     campaign. A node that is already campaigning continues its campaign.
//   - A snapshot is sent only to peers that replied since the last quorum check. A failed transfer
//     is retried one heartbeat later.
//   - A snapshot is acknowledged with an AppendReply. An InstallSnapshot from an older term is
//     ignored.
package etcdraft
