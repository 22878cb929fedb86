// Package diskstate is the state machine of drystone.OpenDiskLog. The application keeps its state
// in files of its own, which may be much larger than memory. With every commit it stores a
// position, which records how far it has applied the log. The position's owner is the cluster and
// the incarnation whose log that is.
//
// # Starting without a restore
//
// The node's own snapshots are references: they hold the deduplication table, and in place of the
// state only the position that the application had made durable by then. So the log is compacted
// cheaply, and never past that position. The whole state is written only for a backup, or for a
// follower that needs it.
//
// After a start, the node replays its log from the snapshot, to rebuild the deduplication table.
// The application has already applied the commands up to its position, and does not see them again.
// But the table needs their replies. The application's commit and a write of the node cannot be
// atomic together, so the newest replies are a part of the position itself. When they grow too
// large for the position, they move to a journal in the data directory. The journal is written
// before the application gets a position that lacks those replies.
//
// # Positions that do not fit
//
// A position is foreign if its owner is another cluster or incarnation. If the position is foreign
// or too old, the application's state is replaced: by the node's snapshot if that has the whole
// state, or by the empty state if there is no snapshot. If the snapshot is only a reference, the
// node has lost its data, and needs a repair. Package host does not form a new cluster with such a
// position, because the application's state may be the only copy.
//
// Three kinds of position look right, but must not be trusted:
//
//   - A position beyond the end of the log, as after an older data directory was put back. The node
//     would mistake new commands for a replay, or replace the state, which is the only copy of the
//     commands that the log lacks. So each start first replays the log without the application
//     (CheckLog), and stops if the position is beyond its end. The check writes nothing, and so has
//     the same result at every start.
//   - A position of another history, as after two copies of a directory have both taken commands,
//     or after a directory from before a restore was put back. So a position names its history: the
//     hash of its commands, and the directories that came before its owner. CheckLog stops the node
//     if the log has other commands, or if the directory is one of those and the owner is not just
//     another member of its cluster. It cannot compare a position that is older than the node's
//     snapshot, which counts as too old.
//   - The position of a Restore whose stream has failed. The loop may have mistaken that error for
//     the end of the stream. So the node keeps that position in a file, the restore mark, until the
//     loop has had the whole stream, and a start discards a position that equals the mark. Release
//     0.13 ignores the file, so a mark may be left over. Such a mark has no effect on other
//     positions.
//
// # Formats
//
// A snapshot with the whole state has the format that OpenLog uses (package application). The
// others are, in the notation of package codec:
//
//   - owner: bytes: the cluster ID, `/`, and the incarnation.
//   - record: the op of a command, its distance from the op of the position before it (v), the
//     reply (bytes).
//   - position: u8 1, owner, the op of the last command or of the restored snapshot (v), the
//     records that are not in the journal, a record with the history, checksum of all that (u32).
//     The last record has the op after the position's, and the history in place of a reply.
//   - history: the hash of all results (u64); the last command's index (v), log time (v) and
//     checksum (u32); the hash of the origin's cluster ID (u64); the owner's node ID (v) and index
//     of admission (v); the hash of each former owner or origin (u64), oldest first.
//   - reference: the hash of all results (u64), the owner of the position, and the op that the
//     position must have reached (v).
//   - restore mark: a position.
//   - journal segment: frames of length (u32), checksum (u32) and records, each padded with zeros
//     to a multiple of 4096 bytes. It is removed once the two newest snapshots include it.
package diskstate
