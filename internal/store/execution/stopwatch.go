package execution

// SlowMicros is the time above which an operation is reported to the Profiler.
const SlowMicros = 10_000

// Profiler supplies the clock that the store lacks, and receives its slow operations. No reply and
// no state depends on it. It runs in the goroutine that applies the log, and must not block.
type Profiler interface {
	// Micros returns a monotonic time in microseconds.
	Micros() int64
	// Slow receives a command, a query, or a step of either. It must not keep encoded.
	Slow(o *Operation, encoded []byte, micros int64)
}

// Stopwatch times operations, which may be nested. Without a Profiler it does nothing.
type Stopwatch struct {
	Profiler Profiler
	reported int64 // the sum of all reported times
}

// Lap is the start of an operation. The zero value is that of an operation that is not timed.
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

// Stop reports an operation if it was slow even without the steps that have been reported.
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
