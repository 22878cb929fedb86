// Package importer has the store's operations for imports. A client sorts its input, cuts
// it into numbered parts, checks them all, and then writes them in batches. The store records how
// many parts of each input it has applied, and applies only the next ones. So a batch may be
// retried, arrive late, or come from a second run, and needs no idempotency key.
//
// # Format
//
// To import a file, the client cuts each line into parts of 256 elements or 64 KiB, and sends the
// parts in batches. The body of the HTTP request holds only the parts. The node wraps them in a
// command with these fields, in the notation of package codec:
//
//   - the command's kind, 120;
//   - the import's ID (bytes), which is the SHA-256 of the prefix (bytes) and the input's digest;
//   - the mode and the action (1 byte each);
//   - the parameters from and since (v each);
//   - the parts, together in one `bytes`.
//
// A part has these fields, in order:
//
//   - the database (1) and the name (bytes);
//   - whether this part continues the preceding part (bool);
//   - the object's type, as the tag that a snapshot of package keyspace uses for that type (1);
//   - a mark from the table below (1);
//   - the TTL in ms, or 0 (v);
//   - a stream's head, a stack's limit, or nothing (bytes);
//   - the number of elements (v), and a `bytes` with each element's member and value (bytes each).
//
// These are the marks:
//
//	mark  meaning                                                    from cluster version
//	0     none
//	1     a stack that the Redis protocol created
//	2     a paused stack                                             6
//	3     a consumer group of a stream                               6
//	4     stream entries, with a bitmap for each group (backlog.go)  7
//
// An element's member and value depend on the object's type:
//
//   - key, decision. Member: empty. Value: the value.
//   - stack. Member: empty, or deliveries, delay in ms (v each) and end (1); from cluster version 6
//     on, if the end has the bit 0x80, an error (bytes), the Unix time in ms and the deliveries of
//     a dead letter (v each), and then optionally a Unix time in ms (v) that overrides the delay.
//     Value: the item.
//   - hash, set, sorted set, stream. Member: as in a snapshot. Value: as in a snapshot.
//   - stream with the mark 3. Member: the ID of a pending entry, or empty for a consumer. Value:
//     the consumer (bytes), idle time in ms and deliveries (v each).
//
// The head of a stream's part has these fields:
//
//   - the stream's last ID (16 bytes);
//   - optionally, from cluster version 6 on, the count of added entries (v) and the highest deleted
//     ID (bytes);
//   - in a part for a consumer group (mark 3), also the group's name and last ID (bytes each), and
//     one more than the number of entries that the group has read (v).
//
// From cluster version 6 on, an import assigns a job ID to each dead letter, and to each item that
// carries an error. Each such ID uses up one op.
//
// The cluster recognizes an input file by its digest: the SHA-256 of all parts, in the order of the
// file's lines. When the client computes the digest, it leaves out absolute times, and marks no
// part as a continuation.
//
// The client sends the objects in stages, by type, and sorts each stage by database and name.
// Release 0.4 had no stages, so the progress that it recorded refers to a different order. To keep
// the two orders apart, the client appends -staged to the digest of an input that has more than one
// stage.
//
// If an object in the input has already expired, the client replaces each of its parts with an
// empty set under an unused name, which the cluster does not store. Leaving those parts out would
// change the numbers of the later parts.
//
// Cluster version 7 adds these encodings:
//
//   - backlogs: a part with stream entries may have the mark 4. Its head has the count of added
//     entries and the highest deleted ID, and then a `bytes` with a name and a bitmap (bytes each)
//     for each consumer group of the input. A bitmap has one bit for each entry, the lowest bit
//     first, and a batch has at most 65,536 such bits. A new entry whose bit is set becomes pending
//     if the existing group's position has already passed it. The digest is computed without these
//     marks.
//   - an import's Report: the third value in the reply to a write. The reply to a check has it at
//     any version. Unless the report is empty, it is also stored after the progress, following a
//     zero byte. It holds a list of rows, each with a database (1), a stream and a consumer group
//     (bytes each) and three counts (v each); the three counts of the groups that are not listed;
//     whether it is incomplete (bool); a list of unpaused stacks, each with its database and name;
//     and the count of unpaused stacks that are not listed.
//
// Cluster version 10 adds two forms of the member of a stack's element. Each such element uses up
// one op:
//
//   - a unique job: the end has the bit 0x40. The unique name (bytes), and whether the job holds it
//     while reserved (bool), come after the failure and before the Unix time.
//   - a kept name, which stays taken for a time regardless of its job: like a unique job, but with
//     the end 0x60, no failure and an empty value. The bool is whether its job is done. The delay
//     and the Unix time give its expiry. The import does not replace an existing kept name.
//
// Cluster version 12 adds these encodings:
//
//   - a limit: in the place of a stream's head, the part of a stack in database 0 may have its
//     concurrency, rate and period in ms (v each). A stack that has a limit keeps it.
//   - the report: a codec.Record.Extension has a list of the replaced stacks whose limit has ended,
//     and the count of other such stacks.
//
// Cluster version 14 adds the job group to the member of a stack's element in database 0. The end
// then has the bit 0x10. These fields come after the unique name and before the Unix time: the
// group's name (bytes), its concurrency (v), whether the job is a retry, and whether it is parked
// (bool each). A parked job has no delay. Each job with a group uses up one op.
//
// Cluster version 17 adds these encodings:
//
//   - the mode: the bit 0x80 lets a merge leave out the duplicates of unique jobs.
//   - the report: a codec.Record.Optional has four lists, each followed by the count of its other
//     rows: the stacks that a merge has paused, the stacks that it has limited, the unique jobs
//     that it has left out, and those that it has added beside a twin. A job has its stack and its
//     name (bytes each).
//   - the stored progress: if the last part was a stack's part of a merge, the progress ends with
//     the op of the batch that had the stack's first part (v).
//   - the history: if no finished import of the input has added jobs, the stored progress begins,
//     and the result ends, with a codec.Record.Extension. It has true, and whether the unfinished
//     import has added jobs (bool each). A finished import then leaves a progress of 0 parts.
package importer
