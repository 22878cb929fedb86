package application

import (
	"fmt"
	"io"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// snapshotHeader precedes the application's state in a snapshot. Its field names are a stored
// format.
type snapshotHeader struct {
	replicated
	Due  time.Duration // the value of Machine.due
	Hash uint64        // the result of Machine.Hash

	ReplayDiffersAt uint64 // see Machine.snapshotMark
}

var snapshotHeaderType = mustType[snapshotHeader]()

// mustType returns the encoder for T, which is one of this package's own types. It panics if
// package exact cannot encode T.
func mustType[T any]() *exact.Type {
	t, err := exact.For[T]()
	if err != nil {
		panic("drystone: " + err.Error())
	}
	return t
}

// snapshot is a point-in-time view of a Machine.
type snapshot struct {
	header []byte
	state  io.WriterTo

	needsBytes bool // WriteTo fails if state writes nothing
}

var errEmptyCustomView = &statemachine.EncoderError{Cause: "the view of App.Snapshot wrote " +
	"nothing: it must write at least one byte, even for an empty state, and its WriteTo must " +
	"return the encoder's error"}

// Snapshot returns a point-in-time view of the state. Another goroutine can write the view out
// while more commands are applied.
func (m *Machine) Snapshot() io.WriterTo {
	h := snapshotHeader{replicated: m.replicated, Due: m.due, Hash: m.Hash()}
	h.ReplayDiffersAt = m.snapshotMark()
	return &snapshot{
		header: snapshotHeaderType.Append(nil, &h), state: m.freeze(), needsBytes: m.needsBytes(),
	}
}

// needsBytes reports whether a view of App.Freeze without any bytes would lose data. Encoders such
// as protobuf's write nothing for the zero state, which is harmless.
func (m *Machine) needsBytes() bool {
	if m.app.Freeze == nil || m.isRestoredEmpty {
		return false
	}
	_, hasData := findDifference(m.app.newState(), m.state)
	return hasData
}

// freeze returns a point-in-time view of the application's state. It first takes a checkpoint,
// unless the last one is current, so that the view can share the checkpoint's copy of the state.
// Replacing the old checkpoint also frees the data that was deleted since then.
func (m *Machine) freeze() io.WriterTo {
	if m.undo.header == nil || len(m.undo.steps) > 0 {
		m.checkpoint()
	}
	if m.app.Freeze != nil {
		return m.freezeCustom() // a new view, because one from App.Freeze may work only once
	}
	state := *m.undo.state
	state.Legacy = !m.Exact
	return &state
}

// freezeCustom calls App.Freeze. If that panics, it returns a view that cannot be written.
func (m *Machine) freezeCustom() (frozen io.WriterTo) {
	defer func() {
		if p := recover(); p != nil {
			m.app.OnPanic(p)
			frozen = failedView{statemachine.EncoderPanic(p)}
		}
	}()
	return m.app.Freeze(m.state)
}

// failedView stands in for a view that the application could not make.
type failedView struct{ err error }

func (v failedView) WriteTo(io.Writer) (int64, error) { return 0, v.err }

// Discard drops the state ahead of a Restore.
func (m *Machine) Discard() {
	m.state, m.undo, m.stateHash = m.app.newState(), undoLog{}, nil
	m.recorded = nil
	m.collectIfTight()
}

// WriteTo writes the header with its length, and then the state.
func (s *snapshot) WriteTo(to io.Writer) (int64, error) {
	headerBytes, err := to.Write(codec.AppendBytes(nil, s.header))
	if err != nil {
		return int64(headerBytes), err
	}
	stateBytes, err := statemachine.Encode(to, func(w io.Writer) error {
		_, err := s.state.WriteTo(w)
		return err
	})
	if err == nil && stateBytes == 0 && s.needsBytes {
		err = errEmptyCustomView
	}
	return int64(headerBytes) + stateBytes, err
}

// Restore replaces the machine's state with a snapshot. The error wraps api.ErrNeedsUpgrade if the
// snapshot needs a newer release.
func (m *Machine) Restore(from io.Reader) error {
	header, err := codec.ReadBytes(from)
	if err != nil {
		return err
	}
	state, h := m.app.newState(), snapshotHeader{}
	if err := snapshotHeaderType.Decode(header, &h); err != nil {
		return explainMissingField(err)
	}
	if err := m.app.checkCompatible(&h.Members); err != nil {
		return err
	}
	var isEmpty bool
	switch {
	case m.app.Restore != nil:
		from, isEmpty = PeekEmpty(from)
		if err = m.app.Restore(state, from); err == nil {
			_, err = io.Copy(io.Discard, from) // reading to the end verifies the checksum
		}
	case m.app.RoundsFloats:
		err = m.app.stateType.ReadRounding(from, state)
	default:
		err = m.app.stateType.Read(from, state)
	}
	if err != nil {
		return fmt.Errorf("cannot read the state of %s from the snapshot: %w", m.app.Name,
			explainMissingField(err))
	}
	m.state, m.replicated, m.due, m.undo = state, h.replicated, h.Due, undoLog{}
	m.restoredHash, m.stateHash = h.Hash, nil
	m.isRestoredEmpty = isEmpty
	m.recorded = nil
	m.instance.advanceVerdict(replayEvent{snapshotRestored, h.ReplayDiffersAt})
	m.logSplit(false)
	m.instance.epoch.Add(1)
	m.publishStatus()
	return nil
}
