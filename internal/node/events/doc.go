// Package events reports what the nodes of a cluster do, in a form that people and programs can
// watch: a live cluster, a recording and a run of the simulator give the same events.
//
// A Watcher turns the activity of a node's consensus into events. A Hub keeps the events of the
// last minutes, and sends them to its subscribers.
//
// # Events
//
// `GET /v1/events`, recordings and simulator runs share one format. Each event is a JSON object
// with at least these fields:
//
//   - at is the time in milliseconds since 1970, or since the start of the simulation. It may have
//     a fraction.
//   - node is the ID of the reporting node, or 0 for none.
//   - kind determines the event's other fields.
//
// These are the kinds:
//
//   - node: the state of a node. Sent when a listener connects, on a change, and otherwise every
//     250 ms. While the log grows by more than 80 entries a second, changes other than elections
//     are reported at most every 20 ms. Fields: see below.
//   - sent: a message was sent. Fields: from, to, type, term, text, refused (for a reply),
//     fields.
//   - got: a message was received. Fields: the same.
//   - lost: a message was dropped. Fields: the same, and why.
//   - decided: a rule of the paper was applied, or rejected something. Fields: rule, term, text,
//     refused.
//   - wrote: a write to the log is durable. Fields: ms (since it was requested), entries,
//     from_index, to_index.
//   - snapshot: a snapshot is complete and durable. Fields: what (saved, received or sent), to,
//     index, term.
//   - request: a client got its reply. Fields: id, operation, name (in base64, with name_encoding,
//     if it is not UTF-8), who (the name of the token, if there is one), outcome ("" for an
//     answered read), code, index, ms, replayed.
//   - fault: a fault was injected or healed. Fields: id, fault, healed, text.
//   - skipped: events were dropped, because there were too many. Fields: count, since the last such
//     event.
//
// In an event about a message, text describes the message, and type is the first word of that
// description, such as AppendEntries. fields has the message's fields, named as in Figure 2 of the
// Raft paper.
//
// To find out when a received message was sent, pair its got event with the oldest sent event that
// has the same from, to, term and text. Because the machines' clocks differ, a message can appear
// to arrive slightly before it was sent.
//
// A busy node reports the events of only some log entries, which it picks by a hash of their index.
// All nodes use the same hash, so they mostly pick the same entries, but a busier node picks fewer.
// Events about elections, rejections, snapshots and faults are never dropped.
//
// # The state of a node
//
// An event of the kind node has these fields:
//
//   - up, paused: the process is running; it exists but is suspended. For a node that sends no
//     events, the other nodes report these fields, with the cause in reason, and with the health
//     unknown if they have not tried to reach it.
//   - role: follower, pre_candidate, candidate, leader or learner.
//   - term, vote, leader: 0 means none.
//   - commit, applied, durable, first, last, snapshot: log indexes.
//   - members: voters, next (the new voters, during joint consensus) and learners.
//   - log: the last 24 entries: index, term, kind (command, noop or config), and a description in
//     text.
//   - peers: a leader's progress for each peer: id, match, next, state (probe, replicate or
//     snapshot), quiet_ms.
//   - votes: the replies that a candidate has received, by node.
//   - timer: the election timer: the node campaigns when waited_ms reaches timeout_ms without a
//     message from a leader.
//   - stack: the stack of the last HTTP push or pop that the node has executed, if any: name, size,
//     the top three items cut to 24 characters, and the applied index.
//   - answered: the number of client requests that the node has answered since it started,
//     including those not sampled. 0 in the simulator.
//   - health, reason: as in `GET /v1/status`.
//   - unavailable: at a leader: the voters that answer it, but are not available; absent if there
//     are none.
//
// # Recordings
//
// A recording is a file of events, one per line, sorted by at. It may be compressed with gzip. The
// first line is:
//
//	{"format":"drystone events","version":1,"began":0,"source":"sim","nodes":[1,2,3]}
//
// In a recording's first line, began is the start time in ms since 1970, or 0 for a simulation.
// source says what produced the recording: live, sim, torture or rule. With the source rule, the
// line also has the fields captions and bug.
package events
