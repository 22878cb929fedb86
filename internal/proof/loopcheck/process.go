package loopcheck

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Process is one call of the program. drystonetest.Copy documents its exported names.
type Process struct {
	Dir string

	log    application.DetachedLog
	logged firstMessage  // the first logged message, which reports a mistake of the loop
	opened chan struct{} // closed when the program has its log
	exited chan struct{} // closed when the program has returned or panicked

	onDisk    bool          // valid once opened is closed
	position  []byte        // valid once opened is closed
	format    func() string // valid once the loop has begun; may be nil
	panicked  string        // the panic's value and stack; valid once exited is closed
	goroutine atomic.Value  // the string with which the program's stack trace begins
}

func newProcess(dir string) *Process {
	p := &Process{Dir: dir, opened: make(chan struct{}), exited: make(chan struct{})}
	p.log = application.NewDetachedLog(slog.New(&p.logged))
	return p
}

// firstMessage is a slog.Handler that keeps the first message.
type firstMessage struct{ text atomic.Pointer[string] }

func (h *firstMessage) Enabled(context.Context, slog.Level) bool { return true }
func (h *firstMessage) WithAttrs([]slog.Attr) slog.Handler       { return h }
func (h *firstMessage) WithGroup(string) slog.Handler            { return h }

func (h *firstMessage) Handle(_ context.Context, record slog.Record) error {
	h.text.CompareAndSwap(nil, &record.Message)
	return nil
}

// OpenLog returns the log of a program whose state is in memory.
func (p *Process) OpenLog() *drystone.Log { return p.open(false, nil) }

// OpenDiskLog returns the log of a program whose state is on disk.
func (p *Process) OpenDiskLog(position []byte) *drystone.Log { return p.open(true, position) }

func (p *Process) open(onDisk bool, position []byte) *drystone.Log {
	if isClosed(p.opened) {
		panic("a Copy has only one log: call either OpenLog or OpenDiskLog, once")
	}
	p.onDisk = onDisk
	p.position = slices.Clone(position)
	close(p.opened)
	return p.log.Log.(*drystone.Log)
}

// CompareState sets the function that formats the program's state.
func (p *Process) CompareState(format func() string) { p.format = format }

// run calls the program, and records how it ends.
func (p *Process) run(program func(*Process)) {
	defer close(p.exited)
	defer func() {
		if value := recover(); value != nil {
			p.panicked = words.Escape(fmt.Sprint(value)) + programFrames(string(debug.Stack()))
		}
	}()
	name, _, _ := strings.Cut(string(debug.Stack()), "[")
	p.goroutine.Store(name)
	program(p)
}

// stack returns the current stack trace of the program's goroutine, or "" if it has none.
func (p *Process) stack() string {
	name, _ := p.goroutine.Load().(string)
	all := make([]byte, 4<<20)
	for trace := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if name != "" && strings.HasPrefix(trace, name) {
			return programFrames(trace)
		}
	}
	return ""
}

// programFrames returns the frames of a stack trace that belong to neither the runtime nor
// drystone, each on lines of its own.
func programFrames(trace string) (frames string) {
	const module = "github.com/drystone-store/drystone"
	lines := strings.Split(strings.TrimSpace(trace), "\n")
	for i := 1; i+1 < len(lines); i += 2 {
		function, file := lines[i], lines[i+1]
		isHidden := slices.ContainsFunc([]string{
			"runtime.", "runtime/", "panic(", "internal/", "created by ",
			module + ".", module + "/internal/", module + "/drystonetest.",
		}, func(prefix string) bool { return strings.HasPrefix(function, prefix) })
		if !isHidden || strings.Contains(file, "_test.go:") {
			frames += "\n\t" + function + "\n\t" + file
		}
	}
	return frames
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
