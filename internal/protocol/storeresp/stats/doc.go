// Package stats records the work of the Redis port, and formats the reply to INFO.
//
// The records belong to one node, and last until it stops. None of them is replicated. They are
// safe for concurrent use. This package has no access to connections: package storeresp reports to
// it.
//
//   - [Counters] counts commands, errors and traffic. Each command adds to it, so the frequent
//     counters are atomics.
//   - [SlowLog] holds the latest slow operations, for SLOWLOG.
//   - [LimitLog] counts the commands that were refused at a limit, and warns while that repeats.
//   - [Info] formats the counters and the node's status as the sections of INFO.
//
// # Where to look
//
//   - The sections of INFO (info.go: Text).
//   - Giving a slow operation its client (slowlog.go: Claim).
//   - When a refusal is logged, and when it becomes a warning (limitlog.go: Add).
package stats
