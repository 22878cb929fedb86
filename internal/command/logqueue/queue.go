// Package logqueue decouples a process from its log output, which may block or fail: a pipe
// without a reader, a suspended terminal, a file on a full disk.
//
// One goroutine owns the output (queue.go: New). [Queue.Close] stops it, unless the output blocks.
package logqueue

import (
	"io"
	"os"
	"os/signal"
	"sync"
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

// Queue is a writer that never blocks. A goroutine copies the queued lines to the output. If lines
// were dropped or could not be written, the goroutine writes a notice that reports how many were
// lost.
type Queue struct {
	program string
	out     io.Writer
	notice  func(dropped int) []byte

	mu      sync.Mutex
	lines   [][]byte
	bytes   int
	dropped int // lines lost since the last notice
	writes  int // finished writes, including failed ones; Close uses it to detect progress
	closed  bool
	wake    chan struct{}
	done    chan struct{} // closed when the goroutine has exited
}

// New returns a queue that writes to out. If a line mentions a command such as `drystone dev`, the
// queue replaces "drystone" with program. notice formats the line that reports how many lines were
// dropped. The caller must call Close.
func New(program string, out io.Writer, notice func(dropped int) []byte) *Queue {
	q := &Queue{
		program: program, out: out, notice: notice,
		wake: make(chan struct{}, 1), done: make(chan struct{}),
	}
	go q.run()
	return q
}

// IgnoreSIGPIPE prevents SIGPIPE from killing the process when its standard output or standard
// error is a closed pipe. Calling stop restores the default.
func IgnoreSIGPIPE() (stop func()) {
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, syscall.SIGPIPE)
	return func() { signal.Stop(broken) }
}

// Write queues a line. It never fails.
func (q *Queue) Write(p []byte) (int, error) {
	line := []byte(words.OfProgram(q.program, string(p)))
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return len(p), nil
	}
	q.lines = append(q.lines, line)
	q.bytes += len(line)
	for q.bytes > MaxBytes && len(q.lines) > 1 {
		q.bytes -= len(q.lines[0])
		q.lines[0] = nil
		q.lines = q.lines[1:]
		q.dropped++
	}
	q.notify()
	return len(p), nil
}

func (q *Queue) notify() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// Close waits until all lines are written, or until the output has blocked for closeTimeout.
func (q *Queue) Close() {
	q.mu.Lock()
	q.closed = true
	q.notify()
	before := q.writes
	q.mu.Unlock()
	check := time.NewTicker(closeTimeout)
	defer check.Stop()
	for {
		select {
		case <-q.done:
			return
		case <-check.C:
		}
		q.mu.Lock()
		now := q.writes
		q.mu.Unlock()
		if now == before {
			return
		}
		before = now
	}
}

// run writes queued lines until the queue is closed and empty.
func (q *Queue) run() {
	defer close(q.done)
	partial := false // the last line was written only in part
	write := func(line []byte) bool {
		if partial {
			line = append([]byte("\n"), line...)
		}
		n, err := q.out.Write(line)
		if n > 0 {
			partial = n < len(line)
		}
		return err == nil
	}
	for {
		line, dropped, closed := q.next()
		if line == nil && !closed {
			<-q.wake
			continue
		}
		if dropped > 0 && write(q.notice(dropped)) {
			q.recordWrite(-dropped)
			dropped = 0
		}
		if line == nil {
			return
		}
		if dropped > 0 || !write(line) {
			q.recordWrite(1)
		} else {
			q.recordWrite(0)
		}
	}
}

// next removes and returns the oldest line, or nil if the queue is empty. It also returns the
// number of lines lost since the last notice, and whether the queue is closed.
func (q *Queue) next() (line []byte, dropped int, closed bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) > 0 {
		line = q.lines[0]
		q.lines[0] = nil
		q.lines = q.lines[1:]
		q.bytes -= len(line)
	}
	return line, q.dropped, q.closed
}

// recordWrite counts a finished write, and adds delta to the number of dropped lines.
func (q *Queue) recordWrite(delta int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropped += delta
	q.writes++
}
