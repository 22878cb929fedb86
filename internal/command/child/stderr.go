package child

import (
	"errors"
	"io"
	"os"
	"syscall"
	"time"
)

// maxPipeBytes is the largest capacity that an unprivileged process can give a pipe.
const maxPipeBytes = 1 << 20

// teeStderr copies a pipe to record and to the standard error of this process, and closes it at its
// end. After flush, record has all that was written before, and gets no more. Flush does not wait
// for the end of the pipe, which a daemon may keep open.
func teeStderr(pipe *os.File, record io.Writer) (flush func()) {
	flushed := make(chan struct{})
	go func() {
		defer pipe.Close()
		both := io.MultiWriter(record, os.Stderr)
		if _, err := io.Copy(both, pipe); !errors.Is(err, os.ErrDeadlineExceeded) {
			close(flushed)
			return
		}
		_, _ = io.CopyN(both, pendingReader{pipe}, maxPipeBytes)
		close(flushed)
		_ = pipe.SetReadDeadline(time.Time{})
		_, _ = io.Copy(os.Stderr, pipe)
	}()
	return func() {
		_ = pipe.SetReadDeadline(time.Now())
		<-flushed
	}
}

// pendingReader reads a non-blocking pipe, and ends when that is empty.
type pendingReader struct{ pipe *os.File }

func (p pendingReader) Read(b []byte) (n int, err error) {
	if raw, err := p.pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { n, _ = syscall.Read(int(fd), b) })
	}
	if n <= 0 {
		return 0, io.EOF
	}
	return n, nil
}
