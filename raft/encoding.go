package raft

import (
	"encoding/binary"
	"math"
)

// The binary encoding of messages, for hosts to send. A message is a version byte, a kind byte,
// From, To and Term, and then the fields of its body. Numbers are little-endian, and have 8 bytes.
// Lengths and counts have 4. A later version may add fields, each as a tag byte, a length and its
// bytes, in ascending order of their tags; a decoder skips them.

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
		dst = appendBytes(dst, EncodeMembers(nil, b.Meta.Members))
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

// appendEntries leaves out the indexes, which follow from prevLogIndex, so there can be no gap.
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
