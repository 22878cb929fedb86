package host

import (
	"fmt"
	"io"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// Applier does tasks to the replicated state of a node, whose number and boot it has.
type Applier struct {
	State      *statemachine.State
	Node, Boot uint64
	Applied    LogSize // in this boot
}

// LogSize is how much of the log something is about.
type LogSize struct {
	Entries, Bytes int64 // Bytes is on the disk
	HeapBytes      int64
	Steps          int64 // of scripts
}

// entryOverhead is about how many bytes an entry takes in memory besides its data.
const entryOverhead = 128

// Restore replaces the state by a received snapshot, or a newer one that is on the disk in its
// place. It returns nil if the state is as new already. The old state is dropped first, because
// the node may not have the memory for both. After an error, the node must stop.
func (a *Applier) Restore(wanted *raft.SnapshotMeta, disk *storage.Store) (*Restored, error) {
	if wanted == nil || uint64(wanted.LastIncludedIndex) <= a.State.Point().Index {
		return nil, nil
	}
	found, content, err := disk.OpenInstalled(*wanted)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	a.State.Discard()
	if err := a.State.Restore(content); err != nil {
		return nil, fmt.Errorf("snapshot at entry %d: %w", found.LastIncludedIndex, err)
	}
	// The results of this node's batches come out nowhere else, and the loop must not use the state.
	first, results := a.State.Batches(a.Node, a.Boot)
	lookup := func(number uint64) ([]api.Result, bool) {
		if number < first || number-first >= uint64(len(results)) {
			return nil, false
		}
		return results[number-first], true
	}
	return &Restored{
		Point: a.State.Point(), Hash: a.State.ComparedHash(), Config: a.State.Config(), Lookup: lookup,
	}, nil
}

// Foresee shows the state what it must know of entries before it applies the first of them.
func (a *Applier) Foresee(entries []raft.Entry) {
	for i := range entries {
		if e := &entries[i]; e.Kind == raft.EntryCommand {
			a.State.Foresee(e.Data)
		}
	}
}

// Apply applies entries and returns what came of them. It skips what a restored snapshot held.
func (a *Applier) Apply(entries []raft.Entry) ([]statemachine.EntryDone, error) {
	if len(entries) > 1 {
		a.Foresee(entries)
	}
	done := make([]statemachine.EntryDone, 0, len(entries))
	for i := range entries {
		e := &entries[i]
		if uint64(e.Index) <= a.State.Point().Index {
			continue
		}
		d, err := a.State.Apply(uint64(e.Index), uint64(e.Term), statemachine.EntryKind(e.Kind), e.Data)
		if err != nil {
			return nil, fmt.Errorf("apply entry %d of term %d: %w", e.Index, e.Term, err)
		}
		done = append(done, d)
		a.Applied.Entries++
		a.Applied.Steps += d.Steps
		a.Applied.Bytes += max(int64(len(e.Data)), 4096) // a write begins at a sector of the disk
		a.Applied.HeapBytes += int64(len(e.Data)) + entryOverhead
	}
	if len(done) > 0 {
		a.State.Flush()
	}
	return done, nil
}

// Answer answers a query from the state as it is.
func (a *Applier) Answer(q *replica.Query) api.ReadResult {
	at, kind := a.State.Point(), q.Kind
	if kind == api.TryQuery {
		if !api.Ready(a.State.Answer(api.WaitQuery, q.Query)) {
			return api.ReadResult{Code: api.CodeMustWait, Index: at.Index}
		}
		kind = api.MachineQuery
	}
	a.State.SetReadTime(q.LogTime, q.Calendar)
	outcome := a.State.AnswerWithin(kind, q.Query, q.MaxReply)
	if outcome.Refusal != statemachine.NotRefused {
		return api.ReadResult{Code: api.CodeLargeReply}
	}
	return api.ReadResult{
		Reply: outcome.Reply, Index: at.Index, Op: at.Op, Term: at.Term, StaleMs: q.StaleMs,
		LogTime: q.LogTime, Calendar: q.Calendar, View: outcome.View,
	}
}

// Freeze returns the state as it is now, to be saved as a snapshot while the applier goes on.
func (a *Applier) Freeze() (raft.SnapshotMeta, io.WriterTo, error) {
	return a.freeze(a.State.Snapshot)
}

// FreezeLocal is like Freeze, for a snapshot that only this node reads. It is written once.
func (a *Applier) FreezeLocal() (raft.SnapshotMeta, io.WriterTo, error) {
	return a.freeze(a.State.LocalSnapshot)
}

func (a *Applier) freeze(snapshot func() io.WriterTo) (raft.SnapshotMeta, io.WriterTo, error) {
	at := a.State.Point()
	members, err := raft.DecodeMembers(a.State.Config())
	if err != nil {
		return raft.SnapshotMeta{}, nil, fmt.Errorf("membership at entry %d: %w", at.Index, err)
	}
	return raft.SnapshotMeta{
		LastIncludedIndex: raft.Index(at.Index), LastIncludedTerm: raft.Term(at.Term), Members: members,
	}, snapshot(), nil
}
