// Package membership decides who a node is, which peers it accepts and dials, and how it enters and
// leaves a cluster. Like package host, it does no I/O, starts no goroutine and reads no clock.
//
// # The problem
//
// Raft begins where a node already has an ID, a log and peers. Before that, a node must found or
// join a cluster, or find out that its directory is damaged. Afterwards it must keep out every peer
// that Raft cannot count on: one of another cluster, or one whose directory was emptied, copied or
// removed. Package members has the terms (incarnation, roster, vacant), and the leader's rules.
//
// # The phases
//
// A [Membership] is in one of these phases. Each but the last has a struct and a file of its own.
//
//	bootstrap   no cluster yet; the node meets all founders, and forms one (bootstrap.go)
//	joining     no cluster yet; the node sends join requests, or waits to be added (join.go)
//	startup     a member checks its directory (startup.go), or is quarantined (repair.go)
//	member      the log is open, and package host runs Raft (loop.go)
//
// # The flow
//
// Package node, or the simulator, calls a method for each event, and then carries out [Effects]:
//
//	m.Check(hello)                  a handshake needs a verdict
//	m.Missed(id, address, answer)   a dial has failed
//	m.Met(hello), m.Lost(id)        a connection was established, or broke
//	m.JoinAnswered(address, reply)  a request of Effects.Join has ended
//	m.Saved()                       the identity of Effects.Save is durable
//
// A node never speaks as a member under an identity that a crash could take back. Handshakes and
// the loop use a Membership one at a time, under the node's lock. The loop uses only the methods of
// [Guarded].
//
// # Where to look
//
//   - All checks of a handshake, in their order (handshake.go: Check).
//   - Where a member can be reached (addresses.go: locate). Package search finds one that has
//     moved, and the entry of --cluster that this node advertises after a move of its own.
//   - Founders that discover each other, and agree on their list (founding.go: Propose).
//   - Why two nodes with one ID form no second cluster (lineup.go: agreeOnLineup).
//   - Why founders that have lost their disks form none either (callers.go: awaitsCallers), and
//     why only one of several lone nodes with the same list serves (listed.go: AskListed).
//   - Keeping copies of a directory apart (incarnation.go).
//   - A join, at the joiner (join.go: beginJoin) and at the member that it asks
//     (admission.go: JoinRequest).
//   - Keeping a new cluster from erasing a service's database (bootstrap.go: protectDatabases).
//   - Keeping the cluster version under --hold-upgrades (version.go: agreedVersion).
//   - Repairing a damaged node: the damage is found (startup.go: Checked), the leader decides
//     (internal/core/members/dismiss.go: repair), and the node receives the answer
//     (repair.go: onRepairAnswered) and empties its directory
//     (internal/storage/repair.go: BeginRepair).
package membership
