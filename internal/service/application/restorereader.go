package application

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// maxTrailerBytes is how much a decoder may leave unread, such as a newline or a checksum.
const maxTrailerBytes = 32

var errLateRead = errors.New("Entry.Restore cannot be read after the loop's body has ended")

// RestoreReader is the reader in Entry.Restore, or behind it. It finds out whether the loop has
// taken the state.
type RestoreReader struct {
	mu       sync.Mutex
	from     *bufio.Reader
	snapshot digest // of the bytes that from has read
	read     int64  // by the loop, or by buffered
	revoked  bool

	buffered *bufio.Reader // see Buffered; may be nil
}

// NewRestoreReader returns a reader of the program's part of a snapshot.
func NewRestoreReader(from io.Reader) *RestoreReader {
	r := &RestoreReader{}
	// Released programs may rely on a Read that is short only at the end of a chunk.
	r.from = bufio.NewReaderSize(io.TeeReader(from, &r.snapshot), chunkBytes)
	return r
}

// Buffered returns a reader that the loop can get in place of r. The bytes that are left in its
// buffer count as unread.
func (r *RestoreReader) Buffered() *bufio.Reader {
	r.buffered = bufio.NewReader(r)
	return r.buffered
}

func (r *RestoreReader) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.revoked {
		return 0, errLateRead
	}
	n, err := r.from.Read(b)
	r.read += int64(n)
	return n, err
}

// ReadByte keeps decoders such as gob's from reading ahead, so a state may use several in turn.
func (r *RestoreReader) ReadByte() (byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.revoked {
		return 0, errLateRead
	}
	b, err := r.from.ReadByte()
	if err == nil {
		r.read++
	}
	return b, err
}

// WriteTo exists because released programs may assert that Entry.Restore is an io.WriterTo.
func (r *RestoreReader) WriteTo(to io.Writer) (int64, error) {
	return io.Copy(to, struct{ io.Reader }{r})
}

// Verify must be called after the loop's body has ended. It returns an error that wraps
// statemachine.ErrNotRestored if the loop lacks the state, or the error of reading the snapshot.
//
// A correct loop may skip bytes that it does not need, such as padding. So if the loop has left
// bytes unread, Verify calls save for the state that the loop has now. After reading nothing, that
// state must equal the snapshot. After reading a part, it may be encoded in another order, but must
// not have shrunk by half of the unread bytes or more.
func (r *RestoreReader) Verify(save func(io.Writer) error) error {
	r.mu.Lock()
	r.revoked = true
	r.mu.Unlock()
	_, err := io.Copy(io.Discard, r.from)
	read := r.read
	if r.buffered != nil {
		read -= int64(r.buffered.Buffered())
	}
	unread := r.snapshot.size - read
	if err != nil || unread == 0 || read > 0 && unread <= maxTrailerBytes {
		return err
	}
	var state digest
	err = save(&state)
	isEqual := err == nil && state == r.snapshot
	hasShrunk := err == nil && state.size <= r.snapshot.size-unread/2
	if isEqual || read > 0 && !hasShrunk {
		return nil
	}
	return fmt.Errorf("%w: it read %d of the %d bytes of Entry.Restore, and must read all of them "+
		"before its body ends", statemachine.ErrNotRestored, read, r.snapshot.size)
}

// digest is the size and the checksum of the bytes that are written to it.
type digest struct {
	size     int64
	checksum uint32
}

func (d *digest) Write(b []byte) (int, error) {
	d.size += int64(len(b))
	d.checksum = crc32.Update(d.checksum, crc32.IEEETable, b)
	return len(b), nil
}
