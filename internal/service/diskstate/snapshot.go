package diskstate

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Snapshot returns the whole state, in the format of an application.LogMachine.
func (m *Machine) Snapshot() (whole io.WriterTo) {
	m.Run(func() {
		m.begin()
		head := binary.LittleEndian.AppendUint64(nil, m.results)
		whole = m.views.Freeze(m.loop, head, &m.mistake)
	})
	m.hasWhole = true // a restored cluster's first snapshot is made so
	return whole
}

// Reference returns what a snapshot has in place of the state.
func (m *Machine) Reference() io.WriterTo {
	if !m.begun {
		m.Run(m.begin)
	}
	m.endSegment()
	m.hasWhole = false
	b := codec.AppendString(binary.LittleEndian.AppendUint64(nil, m.results), m.at.owner)
	return bytes.NewReader(binary.AppendUvarint(b, m.applied))
}

// Ahead reports whether the application has applied commands after an op, which the node will
// replay. A position from before a recovery may be ahead too, but the log has lost those commands.
func (m *Machine) Ahead(op uint64) bool { return m.OwnsPosition() && m.fits(op) && m.at.op > op }

func (m *Machine) fits(op uint64) bool { return m.begun || m.includes(op) }

// includes reports whether the application can keep its state for a replay that begins at an op.
func (m *Machine) includes(op uint64) bool {
	return m.resumes(m.owner, op) || m.inherited != "" && m.resumes(m.inherited, op)
}

// WantsSnapshot reports whether a reference should be saved now, because it would free much space.
func (m *Machine) WantsSnapshot() bool { return m.hasWhole || m.journal.size > maxSegmentBytes }

// Saved removes the replies that are no longer needed, after a snapshot at an op was saved. A start
// may fall back to the snapshot before it.
func (m *Machine) Saved(op uint64) error {
	op, m.saved = m.saved, op
	return m.journal.removeUpTo(op)
}

// Restore is not called for a statemachine.External.
func (m *Machine) Restore(io.Reader) error { return errors.ErrUnsupported }

// RestoreAt sets the machine to a snapshot. It replaces the application's state only if that does
// not include the snapshot already.
func (m *Machine) RestoreAt(op uint64, from io.Reader, isReference bool) error {
	var results [8]byte
	if _, err := io.ReadFull(from, results[:]); err != nil {
		return err
	}
	var err error
	if isReference {
		if m.at.owner == "" {
			// Only a node that runs takes a reference, so release 0.13 has finished the marked Restore.
			m.at = m.marked
		}
		op, err = m.checkReference(from)
	} else if !m.includes(op) {
		err = m.replaceWith(op, from)
	}
	if err != nil {
		return err
	}
	m.begun, m.applied, m.hasWhole = true, op, !isReference
	m.results = binary.LittleEndian.Uint64(results[:])
	return nil
}

// checkReference returns the op of a reference, if the application's state includes it.
func (m *Machine) checkReference(from io.Reader) (op uint64, err error) {
	reference, err := io.ReadAll(from)
	d := codec.NewDecoder(reference)
	owner, op := d.String(), d.Uvarint()
	switch err = errors.Join(err, d.End()); {
	case err != nil:
		return 0, err
	case m.resumes(owner, op), m.resumes(m.owner, op): // they differ after a recovery
		return op, nil
	}
	cause := "the journal of replies is incomplete"
	switch {
	case m.at.owner == "":
		cause = "the program has passed no position"
	case m.at.owner != owner && m.at.owner != m.owner:
		cause = "the program's position belongs to another cluster or data directory"
	case m.at.op < op:
		cause = "the program's position is older than one that it has committed"
	}
	return 0, fmt.Errorf("%w (%s); check the path of its database", statemachine.ErrExternalState,
		cause)
}

// resumes reports whether the application's state is the owner's at an op or later, and the replies
// since are known.
func (m *Machine) resumes(owner string, op uint64) bool {
	return m.at.owner == owner && m.at.op >= op && m.replayed.cover(op, m.at.op)
}

// begin empties a state that does not fit a log without a snapshot. It runs within Run.
func (m *Machine) begin() {
	if !m.fits(0) {
		if err := m.replace(0, strings.NewReader("")); err != nil {
			panic(err)
		}
	}
	m.begun = true
}
