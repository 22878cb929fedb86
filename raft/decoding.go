package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
)

var errMessage = errors.New("cannot decode a Raft message")

// DecodeMessage decodes the output of EncodeMessage. It returns an error if b is anything but one
// whole message, and allocates at most a small multiple of len(b).
//
// The Data of the message's entries shares memory with b, and the node keeps it in its log. So the
// caller must not modify or reuse b afterwards.
func DecodeMessage(b []byte) (Message, error) {
	d := decoder{rest: b}
	if version := d.byte(); version != messageVersion && d.problem == "" {
		return Message{}, fmt.Errorf("%w: version %d is not known", errMessage, version)
	}
	kind := d.byte()
	m := Message{From: NodeID(d.number()), To: NodeID(d.number()), Term: d.term()}
	m.Body = d.body(kind)
	d.skipLaterFields()
	if d.problem != "" {
		return Message{}, fmt.Errorf("%w: %s", errMessage, d.problem)
	}
	return m, nil
}

// decoder reads a message from front to back. After the first problem, it returns zero values.
type decoder struct {
	rest    []byte
	problem string
}

func (d *decoder) body(kind byte) Body {
	switch kind {
	case kindRequestVote:
		b := RequestVote{LastLogIndex: d.index(), LastLogTerm: d.term()}
		d.flags(&b.PreVote, &b.Transfer)
		return b
	case kindVoteReply:
		var b VoteReply
		d.flags(&b.PreVote, &b.Granted)
		return b
	case kindAppendEntries:
		b := AppendEntries{PrevLogIndex: d.index(), PrevLogTerm: d.term(), LeaderCommit: d.index()}
		b.Entries = d.entries(b.PrevLogIndex)
		return b
	case kindAppendReply:
		var success bool
		d.flags(&success)
		return AppendReply{
			Success: success, MatchIndex: d.index(), PrevLogIndex: d.index(),
			HintIndex: d.index(), HintTerm: d.term(),
		}
	case kindHeartbeat:
		return Heartbeat{Commit: d.index(), Read: d.number(), CommitTerm: d.term()}
	case kindHeartbeatReply:
		return HeartbeatReply{Read: d.number()}
	case kindInstallSnapshot:
		return InstallSnapshot{Meta: SnapshotMeta{
			LastIncludedIndex: d.index(), LastIncludedTerm: d.term(), Members: d.members(),
		}}
	case kindSnapshotReply:
		return SnapshotReply{MatchIndex: d.index()}
	case kindTimeoutNow:
		return TimeoutNow{}
	}
	d.fail(fmt.Sprintf("kind %d is not known", kind))
	return nil
}

func (d *decoder) entries(prevLogIndex Index) []Entry {
	const minEntryBytes = 8 + 1 + 4
	count := d.length()
	if count > uint64(len(d.rest)/minEntryBytes) || prevLogIndex+Index(count) < prevLogIndex {
		d.fail("it counts more entries than it can have")
		return nil
	}
	if count == 0 {
		return nil
	}
	entries := make([]Entry, count)
	for i := range entries {
		entries[i] = Entry{
			Index: prevLogIndex + 1 + Index(i), Term: d.term(), Kind: EntryKind(d.byte()), Data: d.bytes(),
		}
	}
	return entries
}

func (d *decoder) members() Members {
	members, err := DecodeMembers(d.bytes())
	if err != nil {
		d.fail(err.Error())
	}
	return members
}

// skipLaterFields reads the tagged fields that a later version may have added.
func (d *decoder) skipLaterFields() {
	for lastTag := byte(0); len(d.rest) > 0; {
		tag := d.byte()
		d.bytes()
		if tag <= lastTag {
			d.fail("other bytes follow it")
		}
		lastTag = tag
	}
}

func (d *decoder) flags(flags ...*bool) {
	bits := d.byte()
	if bits>>len(flags) != 0 {
		d.fail("it has an unknown flag")
	}
	for i, flag := range flags {
		*flag = bits&(1<<i) != 0
	}
}

func (d *decoder) index() Index   { return Index(d.number()) }
func (d *decoder) term() Term     { return Term(d.number()) }
func (d *decoder) byte() byte     { return d.fixed(1)[0] }
func (d *decoder) number() uint64 { return binary.LittleEndian.Uint64(d.fixed(8)) }
func (d *decoder) length() uint64 { return uint64(binary.LittleEndian.Uint32(d.fixed(4))) }
func (d *decoder) bytes() []byte  { return d.take(d.length()) }

// fixed returns the next n bytes, for a field of at most 8 bytes. If the message ends before them,
// it returns zeros.
func (d *decoder) fixed(n uint64) []byte {
	if b := d.take(n); b != nil {
		return b
	}
	return make([]byte, 8)
}

// take returns the next n bytes, or nil if n is 0 or the message ends before them.
func (d *decoder) take(n uint64) []byte {
	if n > uint64(len(d.rest)) {
		d.fail("it ends early")
		return nil
	}
	if n == 0 {
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) fail(problem string) {
	if d.problem == "" {
		d.problem = problem
	}
	d.rest = nil
}
