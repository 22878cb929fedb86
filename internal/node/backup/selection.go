package backup

import (
	"errors"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// Before is the first entry that a restore leaves out, by index or by time. The zero value leaves
// out nothing.
type Before struct {
	Index uint64
	Time  time.Time // selects the first entry whose time is Time or later
}

// ErrOutOfRange means that a source does not have the state just before the requested entry. That
// state is older than the source's first range, or lies in a gap between two ranges.
var ErrOutOfRange = errors.New("the source does not have that moment")

// ErrFuture means that the requested time is after the end of the source, and in the future. A user
// passes the time of a mistake that the restore should undo, so a future time must be wrong.
// Accepting it would restore everything, including the mistake.
var ErrFuture = errors.New("that time is in the future")

// Selection is the part of a source that restores one moment.
type Selection struct {
	storage.Source
	Last    Position // the last entry of the selection
	LeftOut uint64   // how many later entries of the source are left out, in whole or in part
}

// Select returns the data that restores the state just before the entry that before identifies: the
// newest snapshot that precedes the entry, and the entries between the two. It fails with
// ErrOutOfRange, ErrFuture or a read error.
func (s *Source) Select(before Before) (*Selection, error) {
	r, index, err := s.locate(before)
	if err != nil {
		return nil, err
	}
	base := r.snapshots[0]
	for _, newer := range r.snapshots {
		if newer.Index <= index {
			base = newer
		}
	}
	out := &Selection{Last: base.Position, LeftOut: s.Last().Index - index}
	out.Cluster, out.Service = s.Cluster, s.Service
	out.Snapshot = raft.SnapshotMeta{
		LastIncludedIndex: raft.Index(base.Index), LastIncludedTerm: raft.Term(base.Term),
	}
	if base.Index > 0 {
		out.Content = base.open
	} else {
		out.Snapshot.Members.Voters = base.members
	}
	out.Entries = func(yield func(raft.Entry, error) bool) {
		err := r.readEntries(base.Index+1, index, func(e *Entry) bool { return yield(e.Entry, nil) })
		if err != nil {
			yield(raft.Entry{}, err)
		}
	}
	if index > r.First.Index {
		err = r.readEntries(index, index, func(e *Entry) bool { out.Last = e.position(); return true })
	}
	return out, err
}

// locate returns the index of the last entry to restore, and the range that has it.
func (s *Source) locate(before Before) (*Range, uint64, error) {
	newest := &s.Ranges[len(s.Ranges)-1]
	if !before.Time.IsZero() {
		return s.locateTime(before.Time)
	}
	if before.Index == 0 || before.Index > newest.Last.Index {
		return newest, newest.Last.Index, nil
	}
	index := before.Index - 1
	i := slices.IndexFunc(s.Ranges, func(r Range) bool {
		return r.First.Index <= index && index <= r.Last.Index
	})
	if i < 0 || index == 0 { // there was no cluster before entry 1
		return nil, 0, ErrOutOfRange
	}
	return &s.Ranges[i], index, nil
}

func (s *Source) locateTime(t time.Time) (*Range, uint64, error) {
	var r *Range
	for i := range s.Ranges {
		r = &s.Ranges[i]
		if reaches, err := r.beginsBefore(t); err != nil {
			return nil, 0, err
		} else if !reaches {
			return nil, 0, ErrOutOfRange
		}
		if at, found, err := r.firstCommandFrom(t); err != nil || found {
			return r, at.Index - 1, err
		}
	}
	if t.After(time.Now()) {
		return nil, 0, ErrFuture
	}
	return r, r.Last.Index, nil
}

// beginsBefore reports whether all entries in the range's first snapshot are older than t.
func (r *Range) beginsBefore(t time.Time) (bool, error) {
	// A snapshot's time has only whole milliseconds, so compare t with the end of that millisecond. If
	// that does not decide, or the time is unknown, as it may be for an empty state, compare t with
	// the first command after the snapshot.
	if !r.First.Time.IsZero() && t.After(endOfMillisecond(r.First.Time)) {
		return true, nil
	}
	first, found, err := r.firstCommandFrom(time.Unix(0, 0))
	return found && !t.Before(first.Time), err
}

// firstCommandFrom finds the first entry of kind command whose time is t or later. Entries of other
// kinds have no time of their own.
func (r *Range) firstCommandFrom(t time.Time) (at Position, found bool, err error) {
	i := slices.IndexFunc(r.runs, func(run run) bool { return !run.latest.Before(t) })
	if i < 0 {
		return at, false, nil
	}
	err = r.readEntries(max(r.runs[i].first, r.First.Index+1), r.Last.Index, func(e *Entry) bool {
		at, found = e.position(), e.Kind == raft.EntryCommand && !e.Time.Before(t)
		return !found
	})
	return at, found, err
}
