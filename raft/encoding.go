package raft

import (
	"encoding/binary"
	"math"
)

// The binary encoding of messages, for hosts to send. A message is a version byte, a kind byte,
// From, To and Term, and then the fields of its body. Numbers are little-endian, and have 8 bytes.
// Lengths and counts have 4. A later version may add fields, each as a tag byte, a length and its
// bytes, in ascending order of their tags; a decoder skips them.
//
// The version is 1. The type `bytes` is a u32 length followed by that many bytes, and flags are one
// byte. These are the kinds, with the fields of their bodies:
//
//   - 1 RequestVote: u64 LastLogIndex, u64 LastLogTerm, flags: 1 PreVote, 2 Transfer.
//   - 2 VoteReply: flags: 1 PreVote, 2 Granted.
//   - 3 AppendEntries: u64 PrevLogIndex, u64 PrevLogTerm, u64 LeaderCommit, u32 count, then each
//     entry: u64 Term, u8 Kind, bytes Data.
//   - 4 AppendReply: flags: 1 Success; u64 MatchIndex, u64 PrevLogIndex, u64 HintIndex, u64
//     HintTerm.
//   - 5 Heartbeat: u64 Commit, u64 Read, u64 term of the entry at Commit, 0 if it is not known.
//   - 6 HeartbeatReply: u64 Read.
//   - 7 InstallSnapshot: u64 LastIncludedIndex, u64 LastIncludedTerm, bytes Members.
//   - 8 SnapshotReply: u64 MatchIndex.
//   - 9 TimeoutNow: no fields.
//
// AppendEntries does not carry the indexes of its entries, which count up from PrevLogIndex + 1.
//
// A configuration lists the cluster's members. It has the same encoding in a log entry and in a
// message's field Members:
//
//  1. the version (u8);
//  2. the voters, as a u32 count followed by their u64 IDs in ascending order;
//  3. the next voters, who take over after a membership change, in the same form;
//  4. the learners, who do not vote, in the same form;
//  5. in version 2, the directory, which must not be empty.

const messageVersion = 1

const (
	kindRequestVote = 1 + iota
	kindVoteReply
	kindAppendEntries
	kindAppendReply
	kindHeartbeat
	kindHeartbeatReply
	kindInstallSnapshot
	kindSnapshotReply
	kindTimeoutNow
)

// EncodeMessage appends the encoding of m to dst, and returns the result. Every later release can
// decode it. The encoding has neither a length nor a checksum, so the host must frame it.
//
// EncodeMessage panics if m has no Body, or if the indexes of its entries do not follow
// PrevLogIndex. No message of a Ready is like that.
func EncodeMessage(dst []byte, m Message) []byte {
	switch b := m.Body.(type) {
	case RequestVote:
		dst = appendHead(dst, kindRequestVote, &m)
		dst = appendNumber(dst, b.LastLogIndex)
		dst = appendNumber(dst, b.LastLogTerm)
		dst = appendFlags(dst, b.PreVote, b.Transfer)
	case VoteReply:
		dst = appendHead(dst, kindVoteReply, &m)
		dst = appendFlags(dst, b.PreVote, b.Granted)
	case AppendEntries:
		dst = appendHead(dst, kindAppendEntries, &m)
		dst = appendNumber(dst, b.PrevLogIndex)
		dst = appendNumber(dst, b.PrevLogTerm)
		dst = appendNumber(dst, b.LeaderCommit)
		dst = appendEntries(dst, b.PrevLogIndex, b.Entries)
	case AppendReply:
		dst = appendHead(dst, kindAppendReply, &m)
		dst = appendFlags(dst, b.Success)
		dst = appendNumber(dst, b.MatchIndex)
		dst = appendNumber(dst, b.PrevLogIndex)
		dst = appendNumber(dst, b.HintIndex)
		dst = appendNumber(dst, b.HintTerm)
	case Heartbeat:
		dst = appendHead(dst, kindHeartbeat, &m)
		dst = appendNumber(dst, b.Commit)
		dst = appendNumber(dst, b.Read)
		dst = appendNumber(dst, b.CommitTerm)
	case HeartbeatReply:
		dst = appendHead(dst, kindHeartbeatReply, &m)
		dst = appendNumber(dst, b.Read)
	case InstallSnapshot:
		dst = appendHead(dst, kindInstallSnapshot, &m)
		dst = appendNumber(dst, b.Meta.LastIncludedIndex)
		dst = appendNumber(dst, b.Meta.LastIncludedTerm)
		dst = appendBytes(dst, EncodeMembers(nil, b.Meta.Members.sorted()))
	case SnapshotReply:
		dst = appendHead(dst, kindSnapshotReply, &m)
		dst = appendNumber(dst, b.MatchIndex)
	case TimeoutNow:
		dst = appendHead(dst, kindTimeoutNow, &m)
	default:
		assert(false, "a message without a body cannot be encoded")
	}
	return dst
}

func appendHead(dst []byte, kind byte, m *Message) []byte {
	dst = append(dst, messageVersion, kind)
	dst = appendNumber(dst, m.From)
	dst = appendNumber(dst, m.To)
	return appendNumber(dst, m.Term)
}

func appendNumber[N ~uint64](dst []byte, n N) []byte {
	return binary.LittleEndian.AppendUint64(dst, uint64(n))
}

func appendLength(dst []byte, n int) []byte {
	assert(uint64(n) <= math.MaxUint32, "a length fits into 4 bytes")
	return binary.LittleEndian.AppendUint32(dst, uint32(n))
}

func appendBytes(dst, b []byte) []byte { return append(appendLength(dst, len(b)), b...) }

// appendFlags appends one byte, whose lowest bit is the first flag.
func appendFlags(dst []byte, flags ...bool) []byte {
	var bits byte
	for i, isSet := range flags {
		if isSet {
			bits |= 1 << i
		}
	}
	return append(dst, bits)
}

// appendEntries appends the encoding of entries to dst. It leaves out their indexes, which the
// decoder counts up from prevLogIndex, so the entries must have no gap.
func appendEntries(dst []byte, prevLogIndex Index, entries []Entry) []byte {
	dst = appendLength(dst, len(entries))
	for i := range entries {
		e := &entries[i]
		assert(e.Index == prevLogIndex+1+Index(i), "the entries of a message have no gap")
		dst = appendNumber(dst, e.Term)
		dst = append(dst, byte(e.Kind))
		dst = appendBytes(dst, e.Data)
	}
	return dst
}
