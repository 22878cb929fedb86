package wire

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

func TestIsBulk(t *testing.T) {
	of := func(body raft.Body) Message { return Message{Raft: &raft.Message{Body: body}} }
	for _, m := range []Message{
		of(raft.Heartbeat{}), of(raft.HeartbeatReply{}), of(raft.AppendReply{}), of(raft.RequestVote{}),
		of(raft.VoteReply{}), of(raft.TimeoutNow{}), of(raft.SnapshotReply{}),
		{Peer: api.Refusal{}}, {Peer: api.ReadAsk{}}, {Peer: api.ReadAnswer{}}, {Peer: api.ClockAsk{}},
		{Peer: api.Call{Body: make([]byte, 100)}},
	} {
		if IsBulk(m) {
			t.Errorf("%v waits behind entries", m)
		}
	}
	for _, m := range []Message{
		of(raft.AppendEntries{}), of(raft.InstallSnapshot{}), {Peer: api.Forward{}},
		{Peer: api.BatchAsk{}}, {Peer: api.CallReply{Body: make([]byte, 10_000)}},
	} {
		if !IsBulk(m) {
			t.Errorf("%v travels with the heartbeats", m)
		}
	}
}

func TestEntryWatchMeasuresSilence(t *testing.T) {
	w := EntryWatch{ElectionMs: 300}
	want := func(now uint64, isStalled bool, when string) {
		t.Helper()
		if w.IsStalled(now) != isStalled {
			t.Errorf("%s: stalled is not %v", when, isStalled)
		}
	}
	want(9000, false, "while nothing is sent")
	w.OnTally(9000, 1)
	want(9150, false, "soon after the first message")
	w.OnTally(9150, 2)
	want(9151, true, "after further messages, and no byte")
	w.OnBytes(20_000)
	want(20_100, false, "while a message arrives slowly")
	w.OnMessages(1)
	want(20_200, true, "while the second message is missing")
	w.OnMessages(2)
	w.OnTally(30_000, 3)
	want(40_000, false, "after a message has overtaken its tally")
}

func TestTallyFrame(t *testing.T) {
	body := AppendTallyFrame(nil, 77)[HeaderBytes:]
	if sent, isTally := DecodeTally(body); sent != 77 || !isTally {
		t.Errorf("decoded %d, %v", sent, isTally)
	}
	for _, other := range [][]byte{nil, body[:5], EncodeMessage(nil, Message{Peer: api.ReadAsk{}})} {
		if _, isTally := DecodeTally(other); isTally {
			t.Errorf("%x is a tally", other)
		}
	}
}
