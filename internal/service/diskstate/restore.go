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

// replaceWith has the loop replace the application's state by a snapshot at an op. The restore mark
// stays unless the loop has had the whole stream.
func (m *Machine) replaceWith(op uint64, from io.Reader) error {
	restored := position{owner: m.owner, op: op}
	if err := m.saveRestoreMark(restored.encode()); err != nil {
		return err
	}
	var rejected error
	state := &checkedReader{from: from}
	ended := m.loop.Run(func() { rejected = m.replace(op, state) })
	err := errors.Join(state.err, ended)
	if err == nil {
		// The node records a loop that has left the stream unread, so that needs no mark.
		err = cmp.Or(m.saveRestoreMark(nil), rejected)
	}
	if err != nil {
		m.at = position{} // the state may be incomplete
	}
	return err
}

// replace delivers a Restore. It runs within Run.
func (m *Machine) replace(op uint64, state io.Reader) error {
	m.views.Abandon()
	m.endSegment()
	if err := errors.Join(m.journal.removeUpTo(math.MaxUint64), m.journal.dir.Sync()); err != nil {
		return err
	}
	m.at = position{owner: m.owner, op: op}
	m.marked = position{}
	m.given = false
	m.replayed = nil
	reader := application.NewRestoreReader(state)
	m.store(application.LogTask{Restore: reader.Buffered()})
	return reader.Verify(func(to io.Writer) error {
		_, err := m.views.Freeze(m.loop, nil, &m.mistake).WriteTo(to)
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

// checkedReader keeps an error that the application may wrap or ignore.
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
