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

// teeStderr starts to copy from pipe to both record and the standard error of this process, and
// closes pipe at EOF. Once the returned flush has returned, record holds all that was written to
// the pipe before the call, and receives nothing more. flush does not wait for EOF, because a
// daemon may keep the pipe open.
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

// pendingReader reads the bytes that are already in a non-blocking pipe, and returns io.EOF when
// the pipe is empty.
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
