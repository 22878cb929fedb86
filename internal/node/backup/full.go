package backup

import (
	"bufio"
	"io"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Full is a frozen state that can be written as a full backup.
type Full struct {
	Header // WriteTo fills in its version and kind
	// State is the frozen state, which may be written only once. It is nil at index 0, where the
	// backup stands for the application's initial state.
	State io.WriterTo
	// Applied returns the node's applied index, from which WriteTo detects that the node is busy. If
	// it is nil, WriteTo never pauses.
	Applied func() uint64
}

// Discard releases the state of a backup that will not be written; see statemachine.Discard.
func (f *Full) Discard() { statemachine.Discard(f.State) }

// WriteTo writes the backup in chunks of 64 KiB. After an error it writes no end record, so a
// reader cannot take the output for a complete backup.
func (f *Full) WriteTo(to io.Writer) (int64, error) {
	out := bufio.NewWriterSize(to, prefixBytes+chunkBytes)
	h := f.Header
	h.Kind = KindFull
	e := newEncoder(out, h)
	if f.State != nil {
		records := &stateWriter{to: e, applied: f.Applied, resumed: time.Now()}
		var err error
		if stream, ok := to.(Stream); ok {
			err = f.streamState(stream, out, e, records)
		} else {
			err = f.writeState(records)
		}
		if err != nil {
			return e.written, err
		}
	}
	if e.record(recordEnd); e.err != nil {
		return e.written, e.err
	}
	return e.written, out.Flush()
}

func (f *Full) writeState(records io.Writer) error {
	chunks := bufio.NewWriterSize(records, chunkBytes)
	if _, err := f.State.WriteTo(chunks); err != nil {
		return err
	}
	return chunks.Flush()
}

// While the node applies entries, a backup pauses after each chunk for pauseFactor times as long as
// the chunk took to encode, within these bounds. That leaves most of a CPU to the writes, and
// limits the backup to 32 MiB/s. On an idle node it runs at full speed.
const (
	pauseFactor = 4
	minPause    = 2 * time.Millisecond
	maxPause    = 10 * time.Millisecond
	// The node counts as busy for this long after it has applied an entry.
	busyInterval = 20 * time.Millisecond
)

// stateWriter writes its input as state records, and paces them.
type stateWriter struct {
	to *encoder

	applied   func() uint64
	index     uint64    // the last result of applied
	busyUntil time.Time // the node counts as busy until this time
	resumed   time.Time // when the encoding of the current chunk began
}

func (w *stateWriter) Write(b []byte) (n int, err error) {
	for n < len(b) {
		chunk := b[n:min(n+chunkBytes, len(b))]
		w.pause()
		if w.to.record(recordState, chunk); w.to.err != nil {
			return n, w.to.err
		}
		n, w.resumed = n+len(chunk), time.Now()
	}
	return n, nil
}

func (w *stateWriter) pause() {
	if w.applied == nil {
		return
	}
	now := time.Now()
	if index := w.applied(); index != w.index {
		w.index, w.busyUntil = index, now.Add(busyInterval)
	}
	if now.Before(w.busyUntil) {
		time.Sleep(min(max(pauseFactor*now.Sub(w.resumed), minPause), maxPause))
	}
}

// Verify reads a full backup to its end, and returns its header. name identifies the file in error
// messages. An error is a *DamageError, ErrNewerFormat, ErrLogFile, ErrExport, or the reader's own
// error.
func Verify(from io.Reader, name string) (Header, error) {
	d, err := newDecoder(from, name)
	if err != nil {
		return Header{}, err
	}
	if err := d.checkFull(); err != nil {
		return Header{}, err
	}
	return d.Header, d.verifyState()
}
