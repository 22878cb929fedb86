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
	"github.com/drystone-store/drystone/internal/service/application"
)

// Snapshot returns the whole state, in the format of an application.LogMachine.
func (m *Machine) Snapshot() (whole io.WriterTo) {
	m.Run(func() {
		m.begin()
		head := binary.LittleEndian.AppendUint64(nil, m.results)
		whole = m.views.Freeze(m.loop, head, &m.mistake, m.needsBytes)
	})
	m.hasWhole = true // the node may save this snapshot: a restored cluster does, as its first
	return whole
}

// Reference returns the reference that the node's own snapshot holds in place of the state: the
// hash of all results, the position's owner, and the op of the node's last command.
func (m *Machine) Reference() io.WriterTo {
	if !m.begun {
		m.Run(m.begin)
	}
	m.endSegment()
	m.hasWhole = false
	b := codec.AppendString(binary.LittleEndian.AppendUint64(nil, m.results), m.at.owner)
	return bytes.NewReader(binary.AppendUvarint(b, m.applied))
}

// Ahead reports whether the application has already applied commands after op, which the node has
// yet to replay. It returns false for a position from before a recovery: the log has lost the
// commands by which that position is ahead, so they are never replayed.
func (m *Machine) Ahead(op uint64) bool { return m.OwnsPosition() && m.fits(op) && m.at.op > op }

func (m *Machine) fits(op uint64) bool { return m.begun || m.includes(op) }

// includes reports whether the application's state includes all commands up to op, and the replies
// after op are known. The application can then keep its state for a replay that begins at op.
func (m *Machine) includes(op uint64) bool {
	return m.resumes(m.owner, op) || m.inherited != "" && m.resumes(m.inherited, op)
}

// WantsSnapshot reports whether the node should take a snapshot now to free disk space: its newest
// snapshot may hold the whole state instead of a reference, or the journal has grown large.
func (m *Machine) WantsSnapshot() bool { return m.hasWhole || m.journal.size > maxSegmentBytes }

// Saved is called after the node has saved a snapshot at op, and removes the journal segments that
// are no longer needed. It keeps the replies since the previous snapshot, because a start may fall
// back to that snapshot.
func (m *Machine) Saved(op uint64) error {
	op, m.saved = m.saved, op
	return m.journal.removeUpTo(op)
}

// Restore always fails. The node calls RestoreAt instead, because the machine is a
// statemachine.External.
func (m *Machine) Restore(io.Reader) error { return errors.ErrUnsupported }

// RestoreAt restores the machine from the snapshot that was taken at op. It replaces the
// application's state only if that state does not include the snapshot already. If the snapshot is
// a reference, it only checks that the application's state includes it.
func (m *Machine) RestoreAt(op uint64, from io.Reader, isReference bool) error {
	var results [8]byte
	if _, err := io.ReadFull(from, results[:]); err != nil {
		return err
	}
	from, isEmpty := application.PeekEmpty(from)
	var err error
	if isReference {
		if m.at.owner == "" {
			// Open may have discarded the position because it equals the restore mark. Use it after all:
			// only a running node saves a reference, so the marked Restore must have finished. The mark is
			// left over from release 0.13, which does not remove it.
			m.at = m.marked
		}
		op, err = m.checkReference(from)
	} else if !m.includes(op) {
		err = m.replaceWith(op, binary.LittleEndian.Uint64(results[:]), from)
	}
	if err != nil {
		return err
	}
	m.begun, m.applied, m.hasWhole = true, op, !isReference
	m.results = binary.LittleEndian.Uint64(results[:])
	m.needsBytes = !isEmpty
	if isReference {
		m.needsBytes = m.results != 0
	}
	return nil
}

// checkReference reads a reference, and returns its op. It fails if the application's state does
// not include that op, or if replies after that op are missing.
func (m *Machine) checkReference(from io.Reader) (op uint64, err error) {
	owner, op, err := readReference(from)
	switch {
	case err != nil:
		return 0, err
	case m.resumes(owner, op), m.resumes(m.owner, op): // after a recovery, owner is not m.owner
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

// readReference reads the part of a reference that follows the hash of all results.
func readReference(from io.Reader) (owner string, op uint64, err error) {
	reference, err := io.ReadAll(from)
	d := codec.NewDecoder(reference)
	owner, op = d.String(), d.Uvarint()
	return owner, op, errors.Join(err, d.End())
}

// resumes reports whether the application's position has the given owner and is at op or later, and
// the replies to all commands between op and that position are known.
func (m *Machine) resumes(owner string, op uint64) bool {
	return m.at.owner == owner && m.at.op >= op && m.replayed.cover(op, m.at.op)
}

// begin prepares the application for a log that has no snapshot: it empties the application's state
// unless that state fits the log. It does nothing if m.begun is set, as it is after RestoreAt. It
// must be called within Run.
func (m *Machine) begin() {
	if !m.fits(0) {
		if err := m.replace(m.restoredPosition(0, 0), strings.NewReader("")); err != nil {
			panic(err)
		}
	}
	m.begun = true
}
