// Package backup writes and reads backups. A backup is a snapshot of the replicated state, and the
// log entries after it, both as bytes. So any drystone binary can check and restore the backups of
// any service, without that service's state machine.
//
// There are two kinds of files, with one format (format.go):
//
//   - A full backup holds the state at one log index. The applier freezes its state, as it does for
//     a snapshot, and Full writes the frozen copy while the applier continues.
//   - A log file holds consecutive entries, each with its wall-clock time.
//
// Continuous maintains a subfolder of both kinds. It reads the entries that the applier puts into a
// bounded Queue, and never the node's own log. So a slow folder cannot delay a write or the
// compaction of the log: the queue overflows instead, and a new full backup follows the gap.
//
// Continuous also checks its own work, because a backup that fails in silence is found only on the
// day of the restore: that the cluster has no later writes (confirm.go), that the files can be read
// back (scrub.go), and that the folder's disk is mounted (mount.go).
//
// Open reads a full backup, a subfolder or a stopped node's data directory as a Source, and
// Source.Select chooses the snapshot and the entries that restore one moment.
//
// # Goroutines
//
//   - While a backup is being sent, a goroutine writes keepalives to the response whenever the
//     state writes nothing (stream.go: streamState). It ends when the state is written.
//   - For a slow reader, a goroutine encodes the frozen store into a temporary file
//     (spool.go: WriteTo). It ends when the state is written, or when the reader fails.
//   - The continuous backup owns the node's subfolder. It has further goroutines for its full
//     backup, watchdog, read index and scrubber (continuous.go: StartContinuous).
//     [Continuous.Close] stops them, but does not wait for a folder that hangs.
package backup
