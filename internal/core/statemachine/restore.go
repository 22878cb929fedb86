package statemachine

import (
	"errors"
	"fmt"
	"io"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
)

// errContradiction is a snapshot whose parts cannot have been true together.
var errContradiction = errors.New("the snapshot is internally inconsistent")

// Restore replaces the state by what a snapshot wrote, and reads r to its end. Everything around
// the machine is checked before the machine is given its part, and replaced only after it took
// it. An error leaves the state as it was if the machine's Restore does so.
func (s *State) Restore(r io.Reader) error {
	from := codec.NewReader(r)
	fresh := New(s.machine, s.options)
	h, err := fresh.readTables(from)
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	// A machine that reads to the end of frames has the whole stream checked before it changes.
	frames := &frameReader{from: from}
	switch {
	case s.traits.External != nil:
		err = s.traits.External.RestoreAt(h.point.Op, frames, h.isReference)
	case h.isReference:
		err = errors.New("the snapshot refers to a state in the program's own files; open the log " +
			"with OpenDiskLog, or restore a backup of the cluster")
	default:
		err = s.machine.Restore(frames)
	}
	if err != nil {
		return fmt.Errorf("restore the state machine: %w", err)
	}
	if err := frames.finish(); err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	if s.machineHash() != h.machineHash {
		return fmt.Errorf("the restored state machine's hash differs from the hash in the snapshot: %w",
			errContradiction)
	}
	fresh.reportsWakeUps = s.reportsWakeUps // blocked requests go on waiting
	*s = *fresh
	s.estimateDroppedKeys()
	s.point.Due = s.nextDeadline()
	return nil
}

// ReadPoint returns the Point of a snapshot, except for its Due. It needs no machine.
func ReadPoint(r io.Reader) (Point, error) {
	s := newState(Options{})
	_, err := s.readTables(codec.NewReader(r))
	return s.point, err
}

// readTables reads everything but the machine's part into a new state.
func (s *State) readTables(from *codec.Reader) (*header, error) {
	r := &replyReader{Reader: from, ropes: s.traits.Metering.isEnabled()}
	var magic [len(snapshotMagic)]byte
	r.Full(magic[:])
	if r.Err() == nil && string(magic[:]) != snapshotMagic {
		return nil, fmt.Errorf("the data does not start with a snapshot's magic bytes: %w",
			codec.ErrMalformed)
	}
	flagged := r.Byte()
	version := flagged &^ referenceBit
	if r.Err() == nil && version > snapshotVersion {
		return nil, fmt.Errorf("snapshot version %d is unknown: %w", version, api.ErrNeedsUpgrade)
	} else if r.Err() == nil && version == 0 {
		return nil, fmt.Errorf("invalid snapshot version 0: %w", codec.ErrMalformed)
	}
	h := readHeader(r)
	s.point, h.isReference = h.point, flagged != version
	s.configure(h.config)
	s.settings, s.settingsSet = h.settings, h.settingsSet
	s.hasScopedIDs, s.hasRetryData = version >= 6, version >= 8
	s.readKeys(r, version)
	s.readNodes(r)
	if version >= 2 {
		s.readSettled(r)
	}
	if version >= 3 {
		s.setVersion(r.Uvarint())
		if s.point.Version > api.ClusterVersion {
			return nil, fmt.Errorf("cluster version %d is unknown: %w", s.point.Version, api.ErrNeedsUpgrade)
		}
		if version >= 4 {
			s.point.Calendar = r.Uvarint()
		}
		if version >= 5 {
			s.settings.MaxDataBytes = r.Uvarint()
		}
		if version >= 7 {
			s.point.Lineage = r.Uint64()
		}
		s.readSlots(r)
	}
	if version >= 8 {
		s.readEvictionMarks(r)
	}
	if version >= 9 {
		s.point.ClockFloor = r.Uvarint()
		s.settings.MaxScriptSteps, s.settings.MaxScriptBytes = r.Uvarint(), r.Uvarint()
	}
	if r.Err() == nil && s.snapshotFormat() != version {
		r.Fail(errContradiction)
	}
	if r.Err() == nil && s.tablesHash(h.machineHash) != h.hash {
		r.Fail(errContradiction)
	}
	return h, r.Err()
}

func readHeader(r *replyReader) *header {
	h := &header{point: Point{
		Index: r.Uvarint(), Term: r.Uvarint(), Op: r.Uvarint(), LogTime: r.Uvarint(),
	}}
	h.settingsSet = r.Bool()
	for _, field := range h.settings.Fields() {
		*field = r.Uvarint()
	}
	h.config = r.Bytes()
	h.machineHash, h.hash = r.Uint64(), r.Uint64()
	return h
}

func (s *State) readKeys(r *replyReader, version byte) {
	count := r.Uvarint()
	var last rowFields
	for ; count > 0 && r.Err() == nil; count-- {
		id, row, reply := readKeyRow(r, version)
		if id.key == "" || row.op < last.op || row.storedAt < last.storedAt ||
			row.index < last.index || row.op > s.point.Op || row.index > s.point.Index ||
			row.storedAt > s.point.LogTime {
			r.Fail(errContradiction)
			return
		}
		s.keys.store(id, row, reply)
		last = row
	}
}

func readKeyRow(r *replyReader, version byte) (id keyID, row rowFields, reply body) {
	id, row.state = keyID{scope: r.String(), key: r.String()}, api.FateApplied
	reply = row.readReply(r)
	if version >= 2 && r.Bool() {
		row.state = api.FateFenced
	}
	return id, row, reply
}

// readReply reads what storedRow.writeReply wrote.
func (f *rowFields) readReply(r *replyReader) body {
	r.Full(f.print[:])
	f.storedAt, f.index, f.op = r.Uvarint(), r.Uvarint(), r.Uvarint()
	return r.reply()
}

func (s *State) readNodes(r *replyReader) {
	count := r.Uvarint()
	for ; count > 0 && r.Err() == nil; count-- {
		row := s.readNodeSession(r)
		if s.hasScopedIDs {
			row.readOwners(r)
		}
		if r.Err() != nil {
			return
		}
		if n := len(s.nodes.rows); n > 0 {
			last := s.nodes.rows[n-1]
			// All boots of a node but the newest have retired.
			if compareSessions(last, row) >= 0 || last.retired != (last.node == row.node) {
				r.Fail(errContradiction)
				return
			}
		}
		if row.retiredAt > s.point.LogTime {
			r.Fail(errContradiction)
			return
		}
		s.nodes.rows = append(s.nodes.rows, row)
		s.nodes.changed(row)
	}
	if n := len(s.nodes.rows); n > 0 && s.nodes.rows[n-1].retired {
		r.Fail(errContradiction)
	}
}

func (s *State) readNodeSession(r *replyReader) *nodeSession {
	n := &nodeSession{node: r.Uvarint(), boot: r.Uvarint()}
	last, acked := r.Uvarint(), r.Uvarint()
	n.retired, n.retiredAt = r.Bool(), r.Uvarint()
	if acked >= last || (!n.retired && n.retiredAt != 0) {
		r.Fail(errContradiction)
	}
	n.number, n.acked = acked, acked
	for n.number < last && r.Err() == nil {
		// All of them are kept: the acknowledgement that is added was counted already.
		results, prints := readResults(r), []shortPrint(nil)
		if s.hasRetryData && r.Bool() {
			for range results {
				prints = append(prints, shortPrint(r.Uint64()))
			}
		}
		n.add(results, prints, acked)
	}
	return n
}

func readResults(r *replyReader) []api.Result {
	count := r.Uvarint()
	results := make([]api.Result, 0, min(count, 64))
	for ; count > 0 && r.Err() == nil; count-- {
		outcome, code, reply := api.Outcome(r.Byte()), api.Code(r.String()), r.reply()
		result := api.Result{
			Outcome: outcome, Code: code, Reply: reply.flat, Rope: reply.rope,
			Index: r.Uvarint(), Op: r.Uvarint(), Replayed: r.Bool(), Serial: r.Uvarint(),
		}
		if result.Outcome != api.Applied && result.Outcome != api.NotApplied {
			r.Fail(errContradiction)
		}
		results = append(results, result)
	}
	return results
}
