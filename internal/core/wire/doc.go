// Package wire encodes what nodes say to each other: raft's messages, requests on their way to
// the leader, and the handshake. It knows bytes only; package transport knows connections.
//
// Everything is little endian. A body is a version byte, a kind byte, the kind's fixed fields, and
// then any number of tagged fields (tag, length, bytes; tags ascend). A tag that this version does
// not know is skipped: that is how a later version adds a field without a new kind. A body travels
// in a frame: its length, its CRC32C, the body.
//
// Decoders take bytes from anybody. They never panic, allocate no more than a small multiple of
// what they were given, and refuse what is cut short or has something behind its end.
//
// # Frames
//
//	offset  size
//	0       u32   length of the body: 2 bytes to 64 MiB; 8 KiB during the handshake
//	4       u32   CRC-32C of the body
//	8             body
//
// A length above the limit, a wrong checksum, or a body that cannot be decoded closes the
// connection.
//
// # Bodies
//
// The version is 1. The type `bytes` is a u32 length followed by that many bytes. The type flags is
// one byte, and a node rejects a message that sets a flag which is not listed here. A tagged field
// is a nonzero u8 tag and a `bytes`, and the sender omits empty fields.
//
// raft.EncodeMessage encodes the kinds 1 to 9, and lists their fields. These are the other kinds,
// with their fixed fields:
//
//   - 16 Forward: u64 EncodedAt, bytes Batch.
//   - 17 Refusal: u64 Boot, u64 Number, u64 Leader, bytes Code.
//   - 18 ReadAsk: u64 ID; tagged: 1 Space of the node, 3 LagMs of its applier, 5 Term of the node
//     (u64 each).
//   - 19 ReadAnswer: u64 ID, u64 Index, u64 Flight, u64 Clock, flags: 1 OK; tagged: 1 Space of a
//     majority, 2 LogTime, 4 Calendar: a correction of the wall clock that the log lacks (u64
//     each).
//   - 20 Call: u64 ID, bytes Body in JSON: an api.AdminRequest, or by its op a forwarded read, a
//     hash check, a handover, a stop or a reach (package host).
//   - 21 CallReply: u64 ID, bytes Body in JSON: an api.AdminReply, or the reply to a read, a hash
//     check, a handover, a stop or a reach.
//   - 22 ClockAsk: u64 Term, u64 AskedAt, u64 a node with a wrong clock or 0, u64 its error in ms
//     (signed).
//   - 23 ClockAnswer: u64 Term, u64 AskedAt, u64 UnixMs.
//   - 24 BatchAsk: u64 ID, u64 Boot, u64 Number.
//   - 25 BatchMissing: u64 ID, u64 Commit.
//   - 32 Hello: u32 Protocol, u64 Node, u64 To, u64 Boot; tagged: 1 Cluster, 2 Incarnation, 3 Peer,
//     4 HTTP, 5 RESP (UTF-8), 6 Features, 7 Life (u64), 8 Knows (u64): the highest cluster version
//     that the node supports; 1 if absent, 9 Origin, 10 OriginIndex, 11 OriginTerm (u64 each):
//     restored data, 12 Service, 13 MaxVersion (u64), 14 Sentinel (UTF-8), 15 StartedMs (u64, Unix
//     time): both only for Sentinel, 16 Name (UTF-8), 17 NonVoter: the Incarnation of a node that
//     asks to join as a non-voter, in place of tag 2, 18 Founders: the list that a node without a
//     cluster has from Node.Bootstrap, as a sorted JSON array, 19 Lineup (UTF-8), 20 Pair (u64), 21
//     Routes (UTF-8).
//   - 33 HelloReply: tagged: 1 Code, 2 Detail (UTF-8), 3 Hello (the body of a Hello), 4 Grant
//     (JSON: cluster, peers, admitted, boots, addresses, origin, node, match).
//   - 34 Tally: u64 the number of messages sent on the entry connection; see EntryWatch. The entry
//     connection carries it too, as a keepalive, and its number is ignored there.
//   - 48 ShipOffer: u64 Bytes, u64 LastIncludedIndex, u64 LastIncludedTerm, bytes Members.
//   - 49 ShipHave: u64 Bytes, u32 Sum.
//   - 50 ShipChunk: u64 Offset, bytes Data: 256 KiB at most.
//   - 51 ShipEnd: u32 Sum.
//   - 52 ShipVerdict: tagged: 1 Code, 2 Detail (UTF-8).
//   - 53 ShipAlive: no fields.
//
// The field Members holds a configuration as package raft encodes it, and the field Batch a batch
// as package api does. hello.go defines the bits of Features, which need no cluster version,
// because older releases ignore or refuse those that they do not know.
//
// The tagged field Space, in ReadAsk and ReadAnswer, reports in one byte how full a disk is:
//
//	value    the disk has
//	omitted  enough space
//	1        no space for requests over 12 MiB
//	2        no space for requests over 6 MiB
//	3        no space for requests over 3 MiB
//	4        no space for requests over 1.5 MiB
//	5        little space for the log
//	6        no space for the log
package wire
