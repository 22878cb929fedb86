package raft_test

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/raft"
)

// The tests of package wire pin the bytes, which are those between drystone's own nodes.
func encodableMessages() (all []raft.Message) {
	for _, body := range []raft.Body{
		raft.RequestVote{LastLogIndex: 4, LastLogTerm: 5, Transfer: true},
		raft.VoteReply{PreVote: true},
		raft.AppendEntries{PrevLogIndex: 4, PrevLogTerm: 5, LeaderCommit: 6, Entries: []raft.Entry{
			{Index: 5, Term: 7, Kind: raft.EntryNoop}, {Index: 6, Term: 8, Data: []byte("x")},
		}},
		raft.AppendEntries{PrevLogIndex: 4, PrevLogTerm: 5, LeaderCommit: 6},
		raft.AppendEntries{Entries: []raft.Entry{{Index: 1, Term: 2}}},
		raft.AppendReply{Success: true, MatchIndex: 4, PrevLogIndex: 5, HintIndex: 6, HintTerm: 7},
		raft.Heartbeat{Commit: 4, Read: 5, CommitTerm: 6},
		raft.HeartbeatReply{Read: 4},
		raft.InstallSnapshot{Meta: raft.SnapshotMeta{
			LastIncludedIndex: 4, LastIncludedTerm: 5, Members: raft.Members{Voters: []raft.NodeID{1, 2}},
		}},
		raft.SnapshotReply{MatchIndex: 4},
		raft.TimeoutNow{},
	} {
		all = append(all, raft.Message{From: 1, To: 2, Term: 3, Body: body})
	}
	return all
}

func TestMessageEncoding(t *testing.T) {
	for _, m := range encodableMessages() {
		encoded := raft.EncodeMessage(nil, m)
		if got, err := raft.DecodeMessage(encoded); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%v is decoded as %v, %v", m, got, err)
		}
		for n := range len(encoded) {
			if got, err := raft.DecodeMessage(encoded[:n]); err == nil {
				t.Errorf("the first %d bytes of %v are decoded as %v", n, m, got)
			}
		}
	}
}

// A later release may add tagged fields. Any other bytes after a message are an error.
func TestMessageEncodingLaterFields(t *testing.T) {
	field := func(tag byte) []byte { return []byte{tag, 2, 0, 0, 0, 'a', 'b'} }
	for _, c := range []struct {
		name    string
		suffix  []byte
		isValid bool
	}{
		{"one field", field(1), true},
		{"ascending tags", slices.Concat(field(1), field(9)), true},
		{"descending tags", slices.Concat(field(9), field(1)), false},
		{"a repeated tag", slices.Concat(field(1), field(1)), false},
		{"the tag zero", field(0), false},
		{"a truncated field", field(1)[:6], false},
	} {
		for _, m := range encodableMessages() {
			got, err := raft.DecodeMessage(append(raft.EncodeMessage(nil, m), c.suffix...))
			if (err == nil) != c.isValid || c.isValid && !reflect.DeepEqual(got, m) {
				t.Errorf("%v with %s is decoded as %v, %v", m, c.name, got, err)
			}
		}
	}
}

func TestMessageEncodingMalformed(t *testing.T) {
	const bodyOffset = 2 + 3*8
	altered := func(body raft.Body, offset int, with ...byte) []byte {
		b := raft.EncodeMessage(nil, raft.Message{From: 1, To: 2, Term: 3, Body: body})
		copy(b[offset:], with)
		return b
	}
	lastPossible := raft.AppendEntries{
		PrevLogIndex: math.MaxUint64 - 1, Entries: []raft.Entry{{Index: math.MaxUint64}},
	}
	for name, b := range map[string][]byte{
		"an unknown version":          altered(raft.TimeoutNow{}, 0, 2),
		"an unknown kind":             altered(raft.TimeoutNow{}, 1, 99),
		"an unknown flag":             altered(raft.VoteReply{}, bodyOffset, 4),
		"too many entries":            altered(raft.AppendEntries{}, bodyOffset+3*8, 255, 255, 255, 255),
		"an index that overflows":     altered(lastPossible, bodyOffset, 255),
		"an unreadable configuration": altered(raft.InstallSnapshot{}, bodyOffset+2*8+4, 99),
	} {
		if m, err := raft.DecodeMessage(b); err == nil {
			t.Errorf("a message with %s is decoded as %v", name, m)
		}
	}
}

func FuzzDecodeMessage(f *testing.F) {
	for _, m := range encodableMessages() {
		f.Add(raft.EncodeMessage(nil, m))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := raft.DecodeMessage(b)
		if err == nil && !bytes.HasPrefix(b, raft.EncodeMessage(nil, m)) {
			t.Errorf("%x is decoded as %v, which has another encoding", b, m)
		}
	})
}
