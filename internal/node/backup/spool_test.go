package backup

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
)

// spooledState is random content, and closes ended when it has been written.
type spooledState struct {
	content []byte
	err     error
	ended   chan struct{}
}

func newSpooledState() *spooledState {
	s := &spooledState{content: make([]byte, 20*chunkBytes+7), ended: make(chan struct{})}
	rand.NewChaCha8([32]byte{}).Read(s.content)
	return s
}

func (s *spooledState) WriteTo(to io.Writer) (int64, error) {
	defer close(s.ended)
	n, err := to.Write(s.content)
	return int64(n), errors.Join(err, s.err)
}

func TestSpoolKeepsOrder(t *testing.T) {
	dir := t.TempDir()
	for _, in := range []string{dir, filepath.Join(dir, "missing")} {
		for share := range 6 {
			state, calls := newSpooledState(), 0
			var got bytes.Buffer
			n, err := (&Spool{state, in, func() bool { calls++; return calls%5 < share }}).WriteTo(&got)
			if err != nil || n != int64(got.Len()) || !bytes.Equal(got.Bytes(), state.content) {
				t.Errorf("%d of 5 chunks to %s: wrong content of %d bytes: %v", share, in, n, err)
			}
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("files are left: %v", left)
	}
}

func TestSpoolStalledDestination(t *testing.T) {
	state := newSpooledState()
	var short atomic.Bool
	var got bytes.Buffer
	_, err := (&Spool{state, t.TempDir(), short.Load}).WriteTo(writerFunc(func(b []byte) (int, error) {
		short.Store(true)
		<-state.ended
		return got.Write(b)
	}))
	if err != nil || !bytes.Equal(got.Bytes(), state.content) {
		t.Errorf("wrong content of %d bytes: %v", got.Len(), err)
	}
}

func TestSpoolErrors(t *testing.T) {
	broken := writerFunc(func([]byte) (int, error) { return 0, io.ErrShortWrite })
	for _, spill := range []bool{false, true} {
		for want, to := range map[error]io.Writer{io.ErrShortWrite: broken, os.ErrInvalid: io.Discard} {
			state := newSpooledState()
			state.err = os.ErrInvalid
			s := &Spool{state, t.TempDir(), func() bool { return spill }}
			if _, err := s.WriteTo(to); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	}
}
