package host

import (
	"errors"
	"fmt"
	"io"

	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// Replay applies restored data to a new state. It does so under the old cluster's configurations,
// because a state machine may depend on who the members are. It then replaces the configuration by
// the new cluster's, and returns a snapshot of the result, with which the new log begins. So Raft
// never sees an old configuration, and nodes with empty directories receive the data as an ordinary
// snapshot.
func Replay(id storage.Identity, src storage.Source, state *statemachine.State) (
	meta raft.SnapshotMeta, frozen io.WriterTo, err error,
) {
	defer func() {
		if p := recover(); p != nil {
			err = statemachine.Recovered(p)
		}
	}()
	if err := ApplySource(src, state); err != nil {
		return meta, nil, err
	}
	if at := state.Point(); at.Index != uint64(id.Origin.Index) || at.Term != uint64(id.Origin.Term) {
		return meta, nil, fmt.Errorf("it ends at entry %d of term %d, but the identity "+
			"names %s", at.Index, at.Term, id.Origin)
	}
	a, base := Applier{State: state}, id.Origin.Base()
	if _, err := a.Apply([]raft.Entry{{
		Index: base.Index, Term: base.Term, Kind: raft.EntryConfig,
		Data: raft.EncodeMembers(nil, members.First(id)),
	}}); err != nil {
		return meta, nil, err
	}
	return a.Freeze()
}

// ApplySource loads the snapshot of src into a new state, and applies the entries of src.
func ApplySource(src storage.Source, state *statemachine.State) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = statemachine.Recovered(p)
		}
	}()
	a := Applier{State: state}
	if err := a.load(src); err != nil {
		return err
	}
	if err := a.scan(src); err != nil {
		return err
	}
	for e, err := range src.Entries {
		if err == nil {
			_, err = a.Apply([]raft.Entry{e})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// load restores the state from the snapshot of src. If src has no snapshot, load only sets the
// state's first configuration.
func (a *Applier) load(src storage.Source) error {
	if src.Content == nil {
		a.State.SetFirstConfig(raft.EncodeMembers(nil, src.Snapshot.Members))
		return nil
	}
	content, err := src.Content()
	if err != nil {
		return err
	}
	defer content.Close()
	err = a.State.Restore(content)
	var damage *storage.DamageError
	if src.Service == "" && err != nil && !errors.As(err, &damage) {
		return fmt.Errorf("it may belong to another service: %w", err)
	}
	return err
}

// scan passes the commands of src to State.Foresee, so that the machine can look ahead before they
// are applied. If src has neither a snapshot nor the name of its service, only its commands show
// which service it belongs to. scan then returns an error if the machine does not recognize most of
// the first commands.
func (a *Applier) scan(src storage.Source) error {
	const enough = 1000 // commands
	own, foreign := 0, 0
	for e, err := range src.Entries {
		if err != nil {
			return err
		}
		if e.Kind != raft.EntryCommand {
			continue
		}
		a.State.Foresee(e.Data)
		if src.Service == "" && src.Content == nil && own+foreign < enough {
			o, f := a.State.Recognize(e.Data)
			own, foreign = own+o, foreign+f
		}
	}
	if foreign > own {
		return errors.New("its commands belong to another service")
	}
	return nil
}
