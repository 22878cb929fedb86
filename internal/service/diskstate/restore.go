package diskstate

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"

	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
)

// replaceWith makes the loop replace the application's state with the snapshot that was taken at
// op. It first writes the restore mark, a file that makes the next start discard the new position.
// It removes the mark only if the stream has not failed and the loop has not ended.
func (m *Machine) replaceWith(op, results uint64, from io.Reader) error {
	restored := m.restoredPosition(op, results)
	if err := m.saveRestoreMark(restored.encode()); err != nil {
		return err
	}
	var rejected error
	state := &checkedReader{from: from}
	ended := m.loop.Run(func() { rejected = m.replace(restored, state) })
	err := errors.Join(state.err, ended)
	if err == nil {
		// Remove the mark even if the loop has left the stream unread. The node records that fault
		// itself, when it gets statemachine.ErrNotRestored.
		err = cmp.Or(m.saveRestoreMark(nil), rejected)
	}
	if err != nil {
		m.at = position{} // the state may be incomplete
	}
	return err
}

// restoredPosition returns the position of a snapshot with the given op and hash of all results.
func (m *Machine) restoredPosition(op, results uint64) position {
	return position{owner: m.owner, op: op, history: &history{results: results, ancestry: m.ancestry}}
}

// replace empties the journal, delivers state to the loop as Entry.Restore, and checks that the
// loop has restored it. It must be called within Run.
func (m *Machine) replace(restored position, state io.Reader) error {
	m.views.Abandon()
	m.endSegment()
	if err := errors.Join(m.journal.removeUpTo(math.MaxUint64), m.journal.dir.Sync()); err != nil {
		return err
	}
	m.at = restored
	m.marked = position{}
	m.given = false
	m.replayed = nil
	reader := application.NewRestoreReader(state)
	m.store(application.LogTask{Restore: reader.Buffered()})
	return reader.Verify(func(to io.Writer) error {
		_, err := m.views.Freeze(m.loop, nil, &m.mistake, false).WriteTo(to)
		return err
	})
}

// saveRestoreMark makes an encoded position the restore mark. nil removes the mark.
func (m *Machine) saveRestoreMark(encoded []byte) error {
	if err := storage.SaveRestoreMark(m.journal.dir, encoded); err != nil {
		return fmt.Errorf("update the file %s: %w", storage.RestoreMarkName, disk.Full(err))
	}
	return nil
}

// discardUnfinishedRestore forgets the application's position if it equals the restore mark, so
// that the loop gets the snapshot again.
func (m *Machine) discardUnfinishedRestore() error {
	mark, err := readFile(m.journal.dir, storage.RestoreMarkName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read %s: %w", storage.RestoreMarkName, err)
	}
	if bytes.Equal(mark, m.at.encode()) {
		m.marked = m.at
		m.at = position{}
	}
	return nil
}

// checkedReader records a read error other than io.EOF, because the application may wrap or ignore
// that error.
type checkedReader struct {
	from io.Reader
	err  error
}

func (r *checkedReader) Read(b []byte) (int, error) {
	n, err := r.from.Read(b)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}
