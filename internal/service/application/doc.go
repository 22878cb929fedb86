// Package application is the engine behind package drystone. It runs a user's Go type and functions
// as a replicated state machine.
//
// # The problem
//
// Raft gives all nodes the same log. They reach the same state only if they also run the same
// deterministic code, and user code does not always qualify. It can panic halfway through a change.
// During a rolling upgrade, the members run different releases of it. And a bug can make it
// nondeterministic. This package undoes the first, coordinates the second and detects the third.
//
// # Terms
//
//   - An App holds the declarations of one release. Package drystone fills it in.
//   - A Machine is one copy of the state, and implements statemachine.Machine. It does no I/O.
//   - An Instance connects the Machine of one node to that node's other goroutines.
//   - A command is the content of a write in the log, and a query is that of a read. Most call an
//     operation. Control commands are those that the nodes send to coordinate (command.go).
//   - A reply holds either a JSON result or a refusal, which is an error for the caller (reply.go).
//   - A step is one atomic change of the state: a command, a run of the timer, or an upgrade.
//   - A release is one build of the user's program. A node announces in the log which operations,
//     input fields and versions its release supports.
//   - The version is a number in the state, which upgrades raise. It belongs to the application,
//     and is unrelated to the cluster version, which covers drystone's own formats.
//
// # Flow
//
// Before a call enters the log, the node that received it checks that every member's release can
// execute it (admission.go, shapes.go). Machine.Apply then runs the operation, any upgrades that
// have become possible, and the timer, each as a step (machine.go, releases.go, upgrade.go).
//
// If a step panics, the machine restores its last checkpoint and replays the steps after it
// (rollback.go). The node then reports the panic in the log, so that a later release, in which the
// step would succeed, skips it as well (panics.go, panicqueue.go).
//
// The leader periodically starts a comparison, in which each node reports the hash of its state at
// one log position. A node that differs from the majority stops (comparison.go). A large state is
// compared less often (schedule.go). A node that starts also checks its replay against the last
// comparison in its log (replaycheck.go, replayverdict.go), so a node that stops records one more
// (stopcomparison.go).
//
// A state machine cannot append to the log itself. Instance.Run appends the release announcements,
// panic reports and state hashes for it, through the small interface Node (background.go).
//
// LogMachine is separate from all this: it is the state machine of drystone.Log (log.go).
//
// # Stored formats
//
// Package exact encodes a struct by the names of its fields, and an embedded struct by the name of
// its type. So where a comment says that a type's field names are persisted, they must not change,
// and neither must the name of an embedded type. The node's state hash covers the replies to
// writes, including the wording of their refusals.
//
// # Goroutines
//
//   - Announcements, panic reports and comparisons run in the background (background.go: Run).
//     They stop with the service's workers.
//   - A goroutine submits each panic report, up to 1,024 at a time (panicqueue.go: report).
//   - A goroutine hashes a frozen copy of the state, and then ends
//     (comparison.go: comparisonStatus).
//
// # Formats
//
// Every later release must be able to read testdata/service-1.json. A value is a Go value as
// package exact encodes it, and the other types are those of package codec. A command is one of
// these:
//
//   - 1, the name of an operation (bytes), its input as a value.
//   - 2, what a node's release of the service supports, as a value. It has the JSON of an
//     exact.Shape for each write.
//   - 4, the text "it has panicked", and which write did so on which node, as a value.
//   - 5, a node's hash of the state, as a value. From cluster version 4 on, node and op 0 with hash
//     1 start a comparison of the results alone.
//   - 8 alone: a new cluster starts without waiting for the members that have not announced their
//     releases.
//   - 9, whether upgrades are held (bool).
//   - 10 alone, from cluster version 16 on: an operator accepts a state whose replay differs.
//
// A reply is 0 and the result, or 1 and the error, in JSON. The content of a snapshot begins with a
// `bytes` that holds a value: the counters, the members' releases, panics and pending timers. From
// cluster version 16 on, it also has the comparison that the state's replay contradicts, if any.
// The state follows, as a value or as App.Snapshot writes it.
//
// A program that calls OpenLog does not use these encodings. Its commands are just the bytes that
// it proposed. Its snapshot content is a hash of all results (u64), followed by the snapshot that
// the program itself wrote.
package application
