package backup

import (
	"io"
	"os"
	"time"
)

// Spool writes a frozen state to a destination that may be slow. Until it is written, a frozen
// state keeps the old version of all overwritten data in memory. So while memory is short, Spool
// writes the state to a temporary file at full speed, and copies it from there to the destination.
type Spool struct {
	State io.WriterTo // its WriteTo runs on another goroutine, and must not panic
	Dir   string      // for the temporary file
	// ShouldSpill reports whether the next chunk should go to the temporary file. Once a write to that
	// file has failed, the remaining chunks go straight to the destination, at its speed.
	ShouldSpill func() bool
}

// spillCheckInterval is how often ShouldSpill is called again while a chunk waits for a slow
// destination.
const spillCheckInterval = 20 * time.Millisecond

// spoolPart describes the next output for the destination: first the temporary file up to the
// offset fileBytes, and then chunk.
type spoolPart struct {
	fileBytes int64
	chunk     []byte
}

// WriteTo writes the state. It can be called once.
func (s *Spool) WriteTo(to io.Writer) (int64, error) {
	w := &spoolWriter{
		Spool: s, parts: make(chan spoolPart), aborted: make(chan struct{}),
		check: time.Tick(spillCheckInterval),
	}
	var stateErr error
	go func() {
		defer close(w.parts)
		_, stateErr = s.State.WriteTo(w)
		s.State = nil
		w.parts <- spoolPart{fileBytes: w.fileBytes}
	}()
	defer w.close()
	written, err := w.copyParts(to)
	if err != nil {
		return written, err
	}
	return written, stateErr
}

// spoolWriter passes the output of the state to the goroutine that writes to the destination.
type spoolWriter struct {
	*Spool
	parts   chan spoolPart
	aborted chan struct{}
	check   <-chan time.Time

	// next and sent are chunk buffers that alternate, because the destination may still be reading the
	// chunk that was sent last.
	next, sent []byte
	file       *os.File
	fileBytes  int64
	fileErr    error
}

func (w *spoolWriter) Write(b []byte) (n int, err error) {
	for n < len(b) {
		chunk := b[n:min(n+chunkBytes, len(b))]
		if w.fileErr == nil && w.ShouldSpill() && w.spill(chunk) {
			n += len(chunk)
			select {
			case w.parts <- spoolPart{fileBytes: w.fileBytes}:
			default:
			}
		} else {
			w.next = append(w.next[:0], chunk...)
			select {
			case w.parts <- spoolPart{w.fileBytes, w.next}:
				n, w.next, w.sent = n+len(chunk), w.sent, w.next
			case <-w.check:
			}
		}
		select {
		case <-w.aborted:
			return n, io.ErrClosedPipe
		default:
		}
	}
	return n, nil
}

// spill appends a chunk to the file, and reports whether that has worked.
func (w *spoolWriter) spill(chunk []byte) bool {
	if w.file == nil {
		if w.file, w.fileErr = os.CreateTemp(w.Dir, "spool-*.tmp"); w.fileErr != nil {
			return false
		}
		_ = os.Remove(w.file.Name()) // unlink it now, so that a crash leaves no file behind
	}
	if _, w.fileErr = w.file.Write(chunk); w.fileErr != nil {
		return false
	}
	w.fileBytes += int64(len(chunk))
	return true
}

func (w *spoolWriter) copyParts(to io.Writer) (written int64, err error) {
	buffer, copied := make([]byte, chunkBytes), int64(0)
	write := func(b []byte) {
		if err == nil && len(b) > 0 {
			var n int
			n, err = to.Write(b)
			written += int64(n)
		}
	}
	for part := range w.parts {
		for copied < part.fileBytes && err == nil {
			chunk := buffer[:min(chunkBytes, part.fileBytes-copied)]
			_, err = w.file.ReadAt(chunk, copied)
			copied += int64(len(chunk))
			write(chunk)
		}
		if write(part.chunk); err != nil {
			break
		}
	}
	return written, err
}

// close stops the state's goroutine, waits for it, and frees the file.
func (w *spoolWriter) close() {
	close(w.aborted)
	for range w.parts {
	}
	if w.file != nil {
		w.file.Close()
	}
}
