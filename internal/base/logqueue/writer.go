package logqueue

import (
	"io"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
)

// TimeFormat is the format of the timestamp that starts each line of a text log.
const TimeFormat = "2006-01-02 15:04:05.000"

const (
	// MaxBytes limits the total size of the queued lines. Beyond it, the oldest lines are dropped.
	MaxBytes = 1 << 20

	// closeTimeout is how long Close waits for an output that makes no progress.
	closeTimeout = 500 * time.Millisecond
)

// Writer is a writer that never blocks. If lines were dropped or could not be written, its output
// gets a notice that reports how many were lost.
type Writer struct {
	program  string
	queue    queue
	isClosed atomic.Bool

	// Only the queue's goroutine may use the following fields.
	out       io.Writer
	isPartial bool // the last line was written only in part
}

// NewWriter returns a writer to out. If a line mentions a command such as `drystone dev`, the
// writer replaces "drystone" with program. notice formats the line that reports how many lines were
// dropped. The caller must call Close.
func NewWriter(program string, out io.Writer, notice func(dropped int) []byte) *Writer {
	w := &Writer{program: program, out: out}
	w.queue.limit = MaxBytes
	w.queue.notice = func(dropped int) bool { return w.writeLine(notice(dropped)) }
	return w
}

// Write queues a line. It never fails.
func (w *Writer) Write(p []byte) (int, error) {
	if !w.isClosed.Load() {
		line := []byte(words.OfProgram(w.program, string(p)))
		w.queue.add(message{size: len(line), write: func() bool { return w.writeLine(line) }})
	}
	return len(p), nil
}

func (w *Writer) writeLine(line []byte) bool {
	if w.isPartial {
		line = append([]byte("\n"), line...)
	}
	n, err := w.out.Write(line)
	if n > 0 {
		w.isPartial = n < len(line)
	}
	return err == nil
}

// Close waits until all lines are written, or until the output has blocked for closeTimeout. Later
// lines are discarded.
func (w *Writer) Close() {
	w.isClosed.Store(true)
	// If the last lines could not be written, this empty message causes the notice about them.
	w.queue.add(message{write: func() bool { return true }})
	w.queue.flush(closeTimeout)
}

// IgnoreSIGPIPE prevents SIGPIPE from killing the process when its standard output or standard
// error is a closed pipe. Calling stop restores the default.
func IgnoreSIGPIPE() (stop func()) {
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, syscall.SIGPIPE)
	return func() { signal.Stop(broken) }
}
