package statemachine_test

import (
	"bytes"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// FuzzApply applies any entry to a state: an error changes nothing.
func FuzzApply(f *testing.F) {
	f.Add([]byte{})
	f.Add(api.EncodeEntry(nil, api.Entry{Stamp: 1, Batches: [][]byte{
		api.EncodeBatch(nil, batch(1, 1, 1, 0, "x")), api.EncodeBatch(nil, api.Batch{Node: 1,
			Boot: 1, Number: 2, Requests: []api.Request{keyed("k", "y"), {Kind: 1}}})}}))
	f.Fuzz(func(t *testing.T, data []byte) {
		if bytes.Contains(data, []byte("panic")) {
			return
		}
		r := newReplica(t)
		hash := r.Hash()
		if _, err := r.Apply(1, 1, statemachine.EntryCommand, data); err != nil && r.Hash() != hash {
			t.Fatalf("refused with %v, it changed the state", err)
		} else if err == nil && r.restored().Hash() != r.Hash() {
			t.Fatal("the snapshot differs")
		}
	})
}

func FuzzRestore(f *testing.F) {
	f.Add([]byte{})
	f.Add(stream(f, full(f).Snapshot()))
	f.Fuzz(func(t *testing.T, snapshot []byte) {
		r := newReplica(t)
		if err := r.Restore(bytes.NewReader(snapshot)); err != nil {
			return
		}
		hash := r.Hash()
		if r.restored().Hash() != hash {
			t.Fatal("restored again it is another state")
		}
		r.do(1, command("x"))
	})
}

func FuzzDecodeSessionInfo(f *testing.F) {
	f.Add([]byte{})
	f.Add(statemachine.EncodeSessionInfo(nil, statemachine.SessionInfo{Session: 1, TTLMs: 3_600_000}))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		i, err := statemachine.DecodeSessionInfo(encoded)
		if err == nil && !bytes.Equal(statemachine.EncodeSessionInfo(nil, i), encoded) {
			t.Fatalf("%+v has another encoding", i)
		}
	})
}

func TestAQueryThatCannotBeDecoded(t *testing.T) {
	if got := newReplica(t).Answer(api.RequestQuery, []byte{9}); got != nil {
		t.Errorf("it is answered %q", got)
	}
}
