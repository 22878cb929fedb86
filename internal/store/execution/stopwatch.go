package execution

// SlowMicros is the time above which an operation is reported to the Profiler.
const SlowMicros = 10_000

// Profiler supplies a clock, which the store itself lacks, and receives reports of slow operations.
// No reply and no state depends on it. It runs in the goroutine that applies the log, and must not
// block.
type Profiler interface {
	// Micros returns a monotonic time in microseconds.
	Micros() int64
	// Slow receives a slow command or query, or a slow step within one. It must not retain encoded.
	Slow(o *Operation, encoded []byte, micros int64)
}

// Stopwatch times operations, which may be nested. Without a Profiler it does nothing.
type Stopwatch struct {
	Profiler Profiler
	reported int64 // the sum of all reported times
}

// Lap records the start of an operation. The zero value means that the operation is not timed.
type Lap struct {
	timed           bool
	began, reported int64
}

// Start begins to time an operation.
func (w *Stopwatch) Start() Lap {
	if w.Profiler == nil {
		return Lap{}
	}
	return Lap{true, w.Profiler.Micros(), w.reported}
}

// Stop reports the operation to the Profiler if it was slow. The time of nested operations that
// have already been reported does not count towards SlowMicros.
func (w *Stopwatch) Stop(l Lap, o *Operation, encoded []byte) {
	if l.timed {
		w.stop(l, o, encoded)
	}
}

func (w *Stopwatch) stop(l Lap, o *Operation, encoded []byte) {
	if took := w.Profiler.Micros() - l.began; took-(w.reported-l.reported) > SlowMicros {
		w.Profiler.Slow(o, encoded, took)
		w.reported = l.reported + w.Profiler.Micros() - l.began
	}
}
