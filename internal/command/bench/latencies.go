package bench

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// maxLatency is the longest latency that Latencies can record; longer ones are clamped to it. No
// run lasts longer.
const maxLatency = 48 * time.Hour

// Latencies is an HDR histogram of durations, with three significant digits and a resolution of one
// microsecond. It is safe for concurrent use, so that connections can share it: at 230 KB, it is
// too large for each connection to have its own.
type Latencies struct {
	mu        sync.Mutex
	histogram *hdrhistogram.Histogram
}

// NewLatencies returns an empty histogram.
func NewLatencies() *Latencies {
	return &Latencies{histogram: hdrhistogram.New(1, maxLatency.Microseconds(), 3)}
}

// Record adds one duration.
func (l *Latencies) Record(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// The clamped value is in range, so RecordValue cannot fail.
	_ = l.histogram.RecordValue(min(max(d, 0), maxLatency).Microseconds())
}

// Count returns the number of recorded durations.
func (l *Latencies) Count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int(l.histogram.TotalCount())
}

// Percentile returns the given percentile of the recorded durations, in milliseconds. It returns 0
// if none has been recorded.
func (l *Latencies) Percentile(percent float64) float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return float64(l.histogram.ValueAtPercentile(percent)) / 1000
}
