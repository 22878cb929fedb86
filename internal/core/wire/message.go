package wire

import (
	"bytes"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// EncodeMessage appends m's body, without a frame.
func EncodeMessage(dst []byte, m Message) []byte {
	assert((m.Raft == nil) != (m.Peer == nil), "a message is one of its fields")
	if m.Raft != nil {
		return raft.EncodeMessage(dst, *m.Raft)
	}
	return encodePeer(dst, m.Peer)
}

// DecodeMessage reads a body; b is that and no more. Entries' Data and a Forward's Batch alias b,
// which must then live, unchanged, as long as they do (see Aliases); nothing else does.
func DecodeMessage(b []byte) (Message, error) {
	c := newCursor(b)
	kind, err := c.head()
	if err != nil {
		return Message{}, err
	}
	if kind < kindForward {
		return decodeRaft(b)
	}
	return c.peer(kind)
}

// Aliases says whether the message in this body, of which the first two bytes will do, would
// alias it once decoded.
func Aliases(body []byte) bool {
	return len(body) >= 2 && (body[1] == kindAppendEntries || body[1] == kindForward)
}

// decodeRaft decodes a body of Raft's own kinds, which package raft defines for all its hosts.
func decodeRaft(b []byte) (Message, error) {
	m, err := raft.DecodeMessage(b)
	if err != nil {
		return Message{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return Message{Raft: &m}, nil
}

func encodePeer(dst []byte, m api.PeerMessage) []byte {
	switch m := m.(type) {
	case api.Forward:
		dst = append(dst, Version, kindForward)
		dst = appendU64(dst, m.EncodedAt)
		dst = appendBytes(dst, m.Batch)
	case api.Refusal:
		dst = append(dst, Version, kindRefusal)
		dst = appendU64(dst, m.Boot)
		dst = appendU64(dst, m.Number)
		dst = appendU64(dst, m.Leader)
		dst = appendBytes(dst, []byte(m.Code))
	case api.BatchAsk:
		dst = append(dst, Version, kindBatchAsk)
		dst = appendU64(dst, m.ID)
		dst = appendU64(dst, m.Boot)
		dst = appendU64(dst, m.Number)
	case api.BatchMissing:
		dst = append(dst, Version, kindBatchMissing)
		dst = appendU64(dst, m.ID)
		dst = appendU64(dst, m.Commit)
	case api.ReadAsk:
		dst = append(dst, Version, kindReadAsk)
		dst = appendU64(dst, m.ID)
		dst = appendTaggedNumber(appendSpace(dst, m.Space), tagLag, m.LagMs)
		dst = appendTaggedNumber(dst, tagAskTerm, m.Term)
	case api.ReadAnswer:
		dst = append(dst, Version, kindReadAnswer)
		dst = appendU64(dst, m.ID)
		dst = appendU64(dst, m.Index)
		dst = appendU64(dst, m.Flight)
		dst = appendU64(dst, m.Clock)
		dst = append(dst, bit(m.OK, flagOK))
		dst = appendTaggedNumber(appendSpace(dst, m.Space), tagLogTime, m.LogTime)
		dst = appendTaggedNumber(dst, tagCalendar, m.Calendar)
	case api.Call:
		dst = append(dst, Version, kindCall)
		dst = appendU64(dst, m.ID)
		dst = appendBytes(dst, m.Body)
	case api.CallReply:
		dst = append(dst, Version, kindCallReply)
		dst = appendU64(dst, m.ID)
		dst = appendBytes(dst, m.Body)
	case api.ClockAsk:
		dst = append(dst, Version, kindClockAsk)
		dst = appendU64(appendU64(dst, m.Term), m.AskedAt)
		dst = appendU64(appendU64(dst, m.Skew.Node), uint64(m.Skew.Ms))
	case api.ClockAnswer:
		dst = append(dst, Version, kindClockReply)
		dst = appendU64(appendU64(dst, m.Term), m.AskedAt)
		dst = appendU64(dst, uint64(m.UnixMs))
	default:
		assert(false, "a peer message of no known type")
	}
	return dst
}

func (c *cursor) peer(kind uint8) (Message, error) {
	var m api.PeerMessage
	switch kind {
	case kindForward:
		m = api.Forward{EncodedAt: c.Uint64(), Batch: c.bytes()}
	case kindRefusal:
		m = api.Refusal{
			Boot: c.Uint64(), Number: c.Uint64(), Leader: c.Uint64(), Code: api.Code(c.bytes()),
		}
	case kindBatchAsk:
		m = api.BatchAsk{ID: c.Uint64(), Boot: c.Uint64(), Number: c.Uint64()}
	case kindBatchMissing:
		m = api.BatchMissing{ID: c.Uint64(), Commit: c.Uint64()}
	case kindReadAsk:
		a := api.ReadAsk{ID: c.Uint64()}
		space, numbers := c.space()
		a.Space = space
		a.LagMs = numbers[tagLag]
		a.Term = numbers[tagAskTerm]
		m = a
	case kindReadAnswer:
		a := api.ReadAnswer{
			ID: c.Uint64(), Index: c.Uint64(), Flight: c.Uint64(), Clock: c.Uint64(),
			OK: c.flags(flagOK) != 0,
		}
		space, numbers := c.space()
		a.Space, a.LogTime, a.Calendar = space, numbers[tagLogTime], numbers[tagCalendar]
		m = a
	case kindClockAsk:
		m = api.ClockAsk{
			Term: c.Uint64(), AskedAt: c.Uint64(),
			Skew: api.ClockSkew{Node: c.Uint64(), Ms: int64(c.Uint64())},
		}
	case kindClockReply:
		m = api.ClockAnswer{Term: c.Uint64(), AskedAt: c.Uint64(), UnixMs: int64(c.Uint64())}
	case kindCall:
		m = api.Call{ID: c.Uint64(), Body: bytes.Clone(c.bytes())}
	case kindCallReply:
		m = api.CallReply{ID: c.Uint64(), Body: bytes.Clone(c.bytes())}
	default:
		return Message{}, fmt.Errorf("%w: unknown message kind %d", ErrMalformed, kind)
	}
	c.skipTagged()
	if err := c.err("peer message"); err != nil {
		return Message{}, err
	}
	return Message{Peer: m}, nil
}

// FrameBound is a little above the length of m's frame: what the message weighs before it is
// encoded.
func FrameBound(m Message) int {
	const small = HeaderBytes + 96
	const slotBytes = 8 + 1 + 4 // of an entry, without its data
	if m.Raft != nil {
		switch body := m.Raft.Body.(type) {
		case raft.AppendEntries:
			n := small + slotBytes*len(body.Entries)
			for i := range body.Entries {
				n += len(body.Entries[i].Data)
			}
			return n
		case raft.InstallSnapshot:
			members := &body.Meta.Members
			return small + len(members.Directory) +
				8*(len(members.Voters)+len(members.Next)+len(members.Learners))
		}
		return small
	}
	switch body := m.Peer.(type) {
	case api.Forward:
		return small + len(body.Batch)
	case api.Refusal:
		return small + len(body.Code)
	case api.Call:
		return small + len(body.Body)
	case api.CallReply:
		return small + len(body.Body)
	}
	return small
}
