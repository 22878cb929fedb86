package statemachine_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

func raising(to uint64, batches ...[]byte) []byte {
	return api.EncodeEntry(nil, api.Entry{Stamp: 5, Raise: to, Batches: batches})
}

// TestRaise: the version rises with an entry, never falls, and is in the snapshot; until then hash
// and snapshot are those that older nodes compute.
func TestRaise(t *testing.T) {
	r, same := newReplica(t), newReplica(t)
	for _, x := range []*replica{r, same} {
		x.do(3, keyed("k", "x"))
	}
	before := stream(t, r.Snapshot())
	if version := before[len("drystone state ")]; version != 1 || r.Point().Version != 0 {
		t.Fatalf("snapshot version %d of %+v", version, r.Point())
	}
	if done := r.applyKind(statemachine.EntryCommand, raising(2)); done.Version != 2 {
		t.Errorf("raised to %d", done.Version)
	}
	same.applyKind(statemachine.EntryCommand, raising(0))
	if r.Hash() == same.Hash() {
		t.Error("the hash does not tell that only one replica has raised its version")
	}
	after := r.restored()
	if after.Hash() != r.Hash() || after.Point() != r.Point() || after.Point().Version != 2 {
		t.Errorf("restored %+v, not %+v", after.Point(), r.Point())
	}
	if done := r.applyKind(statemachine.EntryCommand, raising(0)); done.Version != 2 {
		t.Errorf("the next entry leaves %d", done.Version)
	}
}

// TestOlderNodesCanReadEntries: only an entry that raises the version has a form of its own.
func TestOlderNodesCanReadEntries(t *testing.T) {
	if plain := raising(0); plain[0] != 1 {
		t.Errorf("an entry has encoding version %d", plain[0])
	}
	const next = api.ClusterVersion + 1
	later := raising(next)
	if e, err := api.DecodeEntry(later); err != nil || e.Raise != next || later[0] != 2 {
		t.Errorf("%+v, %v", e, err)
	}
	r := newReplica(t)
	was := stream(t, r.Snapshot())
	if _, err := r.Apply(1, 1, statemachine.EntryCommand, later); !errors.Is(
		err,
		api.ErrNeedsUpgrade,
	) {
		t.Errorf("a version that nobody knows: %v", err)
	}
	if !bytes.Equal(was, stream(t, r.Snapshot())) {
		t.Error("an entry that was refused has changed the state")
	}
}
