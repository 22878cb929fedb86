// Package node runs one node of a cluster. It gives package host a clock, a disk and a network, and
// carries out the host's decisions.
//
// # The problem
//
// A node's logic is a value without I/O, so that the simulator can run it. Something must feed that
// value with events, write the log, and apply entries. Heartbeats must leave in time while a disk
// or a state machine hangs, so these three run concurrently. But waking a goroutine can cost more
// than a small entry does, so none of them has a goroutine to itself (docs/adr/0025).
//
// # Terms
//
//   - A [Node] has the data directory and the peer connections. Once it belongs to a cluster, it
//     also has a member, which holds the log, the consensus and the replicated state (member.go).
//   - The inbox collects events: requests, peers' messages, and finished writes and applies
//     (inbox.go).
//   - The loop owns the host. A turn passes the whole inbox to the host, and distributes the
//     resulting effects. It never waits for a disk, a peer or the state machine (loop.go).
//   - The writer owns the log files (writer.go), and the applier the replicated state (applier.go).
//     Each is a role: any goroutine may take it for one step, but only one at a time (roles.go).
//   - An [Attempt] is one trip of a request through the node. It is pending from [Node.Submit]
//     until it has its result. Its ticket matches the result to the attempt (pending.go).
//
// # The flow
//
// Submit puts a request into the inbox. A turn sends messages to the peers, and queues entries for
// the writer. The writer's step syncs them, and reports that to the inbox. When they are committed,
// a turn queues them for the applier, whose step reports the results. The next turn wakes the
// callers.
//
// # The rule of the roles
//
// A turn only marks a role as due, and a step only adds to the inbox; neither wakes a goroutine. So
// a goroutine that has added to the inbox must run the turns that are due. After a turn, it must
// take each role that is due, or wake a worker for it. Otherwise the work would wait for the next
// tick. member.advance keeps this rule for all goroutines, which differ only in their share:
//
//   - A caller of Submit, the loop's own goroutine, and the applier within a step run only turns.
//   - A connection's goroutine, which package transport lends after each batch of messages, also
//     runs up to two steps. It takes only roles whose last step was quick, and that run no code of
//     a service. If a step hangs all the same, transport.Transport.Reclaim replaces the goroutine.
//   - The two workers run steps until no role is due.
//
// A goroutine that cannot run a turn uses inbox.put, which wakes the loop's own goroutine.
//
// An idle node skips most ticks, so no work may rely on the next tick to be noticed (idle.go).
//
// # Where to look
//
//   - Taking the role of the writer or the applier (roles.go: advance).
//   - Giving a leader its fencing token (leadership.go: observeLeadership).
//   - Writing a service's on-disk state to a file for a follower (external.go: export).
//   - Warning that a service's encoder has failed a snapshot (encoder.go: recordEncoderError).
//
// # Goroutines
//
// These goroutines start with the member (member.go: openMember), and member.halt stops them:
//
//   - The loop's goroutine owns the ticker, and runs the turns that no other goroutine runs.
//   - Two workers take the role of the writer or the applier, for one step at a time.
//   - One goroutine preallocates the next log segment.
//   - One goroutine checks the files daily, one at a time, and rewrites those that are damaged.
//   - One goroutine looks for deleted files every few seconds (missing.go: watchFiles).
//
// The other goroutines each do one task, and then end:
//
//   - The applier starts one snapshot writer at a time. A service's state is also measured by one
//     goroutine at a time (memory.go: measureIfDue). Each owns a frozen copy of the state, and
//     member.close waits for both.
//   - Up to two snapshot transfers run at a time, each with an open snapshot file (ship.go: push).
//     A newer transfer to the same peer cancels a transfer, and so does member.halt.
//   - One timer ends the reads that have timed out (pending.go: expireBy).
//   - The slow steps of a membership request, such as a dial, a read or a large reply, run until
//     its deadline at most (admin.go: administer).
//   - Bootstrap, join and repair write the identity file or send a request to a member
//     (membership.go: carryOut). [Node.Close] waits for them.
//   - After a failure, a goroutine closes the peer connections (node.go: fail). [Node.Close] waits
//     for it too.
package node
