// Package explore tries everything that can happen to a small cluster, within bounds: every order
// of messages, lost and repeated messages, elections at any moment, late disks, crashes that lose
// any part of the unfinished writes, changes of members. It runs the core of package raft itself,
// not a model of it.
//
// # A world
//
// A world is the state of a whole cluster: its nodes, the content of their disks, the unfinished
// writes, and the messages that were sent and have not arrived. An action changes one node: a
// message arrives, its timer fires, a write finishes, or it crashes and restarts. Messages need not
// arrive, so a lost message needs no action of its own.
//
// # Why it is fast enough
//
// A core is deterministic, so the search runs the core once for each state of a node and each
// input, and remembers the result. It gives numbers to the states of nodes and to messages; a world
// is then a short list of numbers. It recognises a world by a 128-bit hash that does not depend on
// which node has which number. It searches breadth first, so the path to the first violation is as
// short as any.
//
// # What is left out
//
//   - Time. A timer may fire at any moment, so how long it has run does not matter. Leaders send
//     only those heartbeats that tell of a commit.
//   - Pre-votes. All they can do is to prevent an election. Here a node whose timer fires becomes a
//     candidate at once, as after TimeoutNow, and no voter refuses it because it hears a leader.
//     TimeoutNow itself is always lost: it would add nothing.
//   - Hosts that give a core several inputs before they ask for Ready, or that acknowledge several
//     writes at once; slow state machines; reads, learners and transfers.
//   - Unless Bounds.Exact is set, three sorts of messages, which are always lost: messages that
//     would change nothing if they arrived now (they might later); refused votes; and answers to
//     heartbeats. The last two are kept if they tell of a newer term.
package explore
