package node

import (
	"errors"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/raft"
)

// heldDirectory describes a member's data directory.
type heldDirectory struct {
	entries    []api.Entry
	inSnapshot int // how many of the entries a snapshot includes
	admitted   uint64
	isRestored bool
}

// heldLineage is the Identity.Lineage of a restored heldDirectory.
const heldLineage = 0x0d0d0d0d0d0d0d0d

func (d heldDirectory) create(t *testing.T) disk.Dir {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := simdisk.NewMem(1).Dir()
	id, err := storage.OpenIdentity(dir, storage.Identity{
		Node: 1, Engine: "native", Incarnation: strings.Repeat("01", 16),
	})
	check(err)
	id.Cluster = strings.Repeat("0d", 16)
	id.Peers = []storage.PeerIdentity{{Node: 1, Incarnation: id.Incarnation}}
	id.Admitted = d.admitted
	if d.isRestored {
		id.Origin = storage.Origin{Cluster: strings.Repeat("0e", 16), Index: 1, Term: 1}
	}
	check(storage.SaveIdentity(dir, id))
	first := members.First(id)
	store, _, err := storage.Open(dir, id, storage.Options{
		SegmentBytes: 1 << 20, Salt: 1, InitialMembers: first,
	})
	check(err)
	defer store.Close()
	state := statemachine.New(&tape{}, statemachine.Options{
		Members: members.Nodes, Config: raft.EncodeMembers(nil, first),
	})
	for i, content := range d.entries {
		e := raft.Entry{Index: raft.Index(i + 1), Term: 1, Kind: raft.EntryCommand}
		e.Data = api.EncodeEntry(nil, content)
		check(store.Write([]raft.Append{{
			Seq: uint64(e.Index), Hard: raft.HardState{CurrentTerm: 1}, Entries: []raft.Entry{e},
		}}))
		_, err := state.Apply(uint64(e.Index), 1, statemachine.EntryCommand, e.Data)
		check(err)
		if i+1 == d.inSnapshot {
			meta := raft.SnapshotMeta{LastIncludedIndex: e.Index, LastIncludedTerm: 1, Members: first}
			_, err := store.SaveSnapshot(meta, state.Snapshot())
			check(err)
		}
	}
	return dir
}

func TestHoldRefusesOnlyDataBelowTheFloor(t *testing.T) {
	const below, accepted = api.MinClusterVersion - 1, 0
	entryOf := func(number uint64, r api.Request) api.Entry {
		batch := api.Batch{Node: 1, Boot: 1, Number: number, Requests: []api.Request{r}}
		return api.Entry{Batches: [][]byte{api.EncodeBatch(nil, batch)}}
	}
	settings := entryOf(1, api.Request{
		Kind:    api.SettingsCommand,
		Command: api.EncodeSettings(nil, api.SettingsChange{Settings: api.DefaultSettings()}),
	})
	write := request("a")
	write.Serial = 1
	version1 := []api.Entry{settings, entryOf(2, write)}
	old := append(version1[:2:2], api.Entry{Raise: below})
	raised := append(old[:3:3], api.Entry{Raise: api.MinClusterVersion})
	restored := append(old[:3:3], api.Entry{Lineage: heldLineage})

	for name, c := range map[string]struct {
		dir  heldDirectory
		want uint64 // the version in the refusal
	}{
		"old log":                     {heldDirectory{entries: old}, below},
		"old snapshot":                {heldDirectory{entries: old, inSnapshot: 3}, below},
		"log of version 1":            {heldDirectory{entries: version1}, 1},
		"snapshot of version 1":       {heldDirectory{entries: version1, inSnapshot: 2}, 1},
		"raise in the log":            {heldDirectory{entries: raised}, accepted},
		"raise after an old snapshot": {heldDirectory{entries: raised, inSnapshot: 3}, accepted},
		"raise in the snapshot":       {heldDirectory{entries: raised, inSnapshot: 4}, accepted},
		"formed":                      {heldDirectory{}, accepted},
		"formed, with settings":       {heldDirectory{entries: old[:1]}, accepted},
		"joining":                     {heldDirectory{entries: old, admitted: 4}, accepted},
		"joined an old cluster":       {heldDirectory{entries: old, admitted: 3}, below},
		"being restored": {
			heldDirectory{entries: old, inSnapshot: 3, isRestored: true}, accepted,
		},
		"restored by an old release": {
			heldDirectory{entries: restored, inSnapshot: 3, isRestored: true}, below,
		},
		"restored by an old release, with a later snapshot": {
			heldDirectory{entries: restored, inSnapshot: 4, isRestored: true}, below,
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := c.dir.create(t)
			if stopped, err := storage.ReadStopped(dir); err != nil || stopped.Damage != nil {
				t.Fatalf("the directory is unreadable: %+v, %v", stopped, err)
			}
			err := checkHold(dir)
			got := uint64(accepted)
			if refusal, ok := errors.AsType[*HoldError](err); ok {
				got = refusal.Version
			}
			if got != c.want {
				t.Errorf("got %v, want the version %d in the refusal", err, c.want)
			}
		})
	}
}

func TestHoldStaysBelowFloor(t *testing.T) {
	for name, c := range map[string]struct {
		version, admission uint64
		isKeptBelow, want  bool
	}{
		"a joiner before its admission":       {14, 11, false, false},
		"a joiner at its admission":           {14, 10, false, true},
		"a joiner of a cluster of version 1":  {0, 10, true, true},
		"a founder before the raise":          {14, 0, false, false},
		"a founder under a leader that holds": {14, 0, true, true},
		"a founder while another one is down": {0, 0, true, false},
	} {
		applied := statemachine.Point{Index: 10, Version: c.version}
		if got := staysBelowFloor(&applied, c.admission, c.isKeptBelow); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
