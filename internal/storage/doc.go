// Package storage is a node's data directory: its identity, its log and its snapshots. It keeps
// them consistent with each other. It starts no goroutine, and the simulator runs the same code.
//
// README.md lists the files, and the versions of their formats.
//
// # Starting
//
// A starting node loads the newest valid snapshot that matches its log. A snapshot matches if the
// log contains the snapshot's last entry, with the same index and term, or if the log begins right
// after that entry.
//
// At startup, the node does not delete undamaged snapshots that are newer than the loaded snapshot.
// It also keeps the newest partly received snapshot (.part), so that the transfer can resume,
// unless the log has already passed that snapshot's index.
//
// Package wal detects a damaged log. The node also reports damage if its files contradict each
// other:
//
//   - the identity is missing, but a log or a snapshot exists;
//   - the identity file was replaced by an older copy, which counts fewer starts than the log's
//     mark file (wal/mark.go) does, or names no cluster although there is a log;
//   - the log is missing, although the identity names a cluster and the mark records that the log
//     had begun;
//   - the log begins after an entry that no snapshot covers.
package storage
