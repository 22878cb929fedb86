// Package wal is the log on disk: Figure 2's persistent state. It is in files of a fixed size, the
// segments, which are filled with zeros before their first use, and recycled (recycle.go).
//
// An Append writes its records as one write group ("group" in this package), with one write and one
// Datasync. A group has the generation of its segment, its own number, the checksum of the group
// before it, and the number of the last group that was durable when it was written. This tells an
// interrupted write from damage: a group that fails its checks is a torn tail if no other group
// records that it was durable. Then it is ignored. Otherwise it is damage.
//
// The mark is a small file that names a group which the log must contain (mark.go). The prepared
// files are made in advance to become segments. The spare is the prepared file that the log
// normally uses next (spare.go).
//
// A process never writes into a segment of an earlier process. So a torn tail need not be erased:
// the next segment names the group that it follows, and readers ignore what comes after that.
//
// # Torn or damaged
//
// To recover its log, a starting node finds the newest segment whose first group is valid. Each
// segment's start record names the preceding segment, so the node can follow the chain backwards.
// It reads each older segment only up to the group number at which the next segment begins.
//
// In the newest segment, the log ends at the first invalid group. A group is invalid if its magic,
// a checksum, its generation, its number or its field previous is wrong.
//
// Such a group is normally a torn tail. The node reports damage instead in these cases:
//
//   - The mark, or a group header further on, shows that a group beyond the last valid one was
//     durable.
//   - A valid group holds a record that cannot be decoded.
//   - A segment is missing between two others.
//   - The newest segment's file is shorter than when it was created.
//
// A clean stop marks the last group. After a crash, a node cannot detect damage to the very last
// groups of its log if they were written after the newest mark, because such damage looks exactly
// like a torn tail. Acknowledged entries in those groups survive on other nodes, unless a majority
// loses them at once. However, if the groups held the node's vote in an election, that vote has no
// other copy.
//
// Release 0.1 wrote no mark. In a directory of that release, the loss of the whole newest segment
// is therefore undetectable, until a later release has started there once.
package wal
