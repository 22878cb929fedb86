package backup

import (
	"errors"
	"io"
	"path/filepath"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/raft"
)

// openDataDir reads a stopped node's newest snapshot, and the entries after it.
func openDataDir(path string, progress Progress) (*Source, error) {
	stopped, release, err := recovery.Open(path)
	if err != nil {
		return nil, err
	}
	s := &Source{Kind: SourceDataDir, release: release,
		Origin: Origin{Cluster: stopped.Cluster, Node: stopped.Node, Service: stopped.Service}}
	if stopped.Damage != nil {
		err = stopped.Damage
	} else {
		err = s.linkDataDir(&stopped.Source, progress)
	}
	if d, ok := errors.AsType[*disk.DamageError](err); ok {
		err = &DamageError{File: filepath.Join(path, d.File), Offset: d.Offset, Detail: d.Detail}
	}
	if err != nil {
		release()
		return nil, err
	}
	return s, nil
}

func (s *Source) linkDataDir(src *storage.Source, progress Progress) error {
	base := snapshot{members: src.Snapshot.Members.Voters, open: func() (io.ReadCloser, error) {
		content, err := src.Content()
		return struct {
			io.Reader
			io.Closer
		}{countingReader{content, progress}, content}, err
	}}
	var point statemachine.Point
	if src.Content != nil {
		content, err := base.open()
		if err != nil {
			return err
		}
		defer content.Close()
		if point, err = statemachine.ReadPoint(content); err != nil {
			return err
		}
	}
	base.Position = Position{point.Index, point.Term,
		WallTime(point.Calendar, point.LogTime, time.Time{})}
	log := run{first: base.Index + 1, read: func(visit func(*Entry) bool) error {
		return readLog(src, point, visit)
	}}
	if err := log.read(func(e *Entry) bool { log.add(e); return true }); err != nil {
		return err
	}
	s.link([]snapshot{base}, []run{log})
	return nil
}

// LastTime returns the time of the last readable entry of a data directory, or the zero time if
// that is not known.
func LastTime(src *storage.Source) time.Time {
	var point statemachine.Point
	if src.Content != nil {
		content, err := src.Content()
		if err != nil {
			return time.Time{}
		}
		defer content.Close()
		if point, err = statemachine.ReadPoint(content); err != nil {
			return time.Time{}
		}
	}
	last := WallTime(point.Calendar, point.LogTime, time.Time{})
	_ = readLog(src, point, func(e *Entry) bool { last = e.Time; return true })
	return last
}

// readLog calls visit for the entries of a data directory, with the times that an applier would
// give them. It marks the requests of duplicate and out-of-order batches as skipped. An applier may
// skip further requests, which readLog cannot determine without a state machine.
func readLog(src *storage.Source, point statemachine.Point, visit func(*Entry) bool) error {
	if src.Entries == nil {
		return nil
	}
	var clock entryClock
	applied := map[[2]uint64]uint64{} // the last batch number, by node and boot
	for entry, err := range src.Entries {
		if err != nil {
			return err
		}
		e := Entry{Entry: entry}
		content, batches := decodeCommands(&e)
		point.LogTime = max(point.LogTime, content.Stamp)
		if content.Calendar > 0 {
			point.Calendar = content.Calendar
		}
		e.Time = clock.next(WallTime(point.Calendar, point.LogTime, time.Time{}))
		var number uint32
		for _, b := range batches {
			session := [2]uint64{b.Node, b.Boot}
			last, known := applied[session]
			inOrder := !known || b.Number == last+1
			if inOrder {
				applied[session] = b.Number
			}
			for range b.Requests {
				if !inOrder {
					e.Skipped = append(e.Skipped, number)
				}
				number++
			}
		}
		if !visit(&e) {
			break
		}
	}
	return nil
}

// decodeCommands returns the content of an entry of kind command, and its batches. It returns
// nothing for another kind, or for an entry that only a later release can decode.
func decodeCommands(e *Entry) (content api.Entry, batches []api.Batch) {
	if e.Kind != raft.EntryCommand {
		return content, nil
	}
	content, _ = api.DecodeEntry(e.Data)
	for _, encoded := range content.Batches {
		b, err := api.DecodeBatch(encoded)
		if err != nil {
			return content, nil
		}
		batches = append(batches, b)
	}
	return content, batches
}
