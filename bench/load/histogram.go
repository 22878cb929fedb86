package load

import (
	"maps"
	"math"
	"slices"
	"time"
)

// Histogram counts latencies by bucket. It is saved with a sample, so that a percentile can cover
// the requests of all rounds.
type Histogram map[int]int

// bucketsPerDoubling makes a bucket about 1 % wide.
const bucketsPerDoubling = 64

// Record adds a latency.
func (h Histogram) Record(latency time.Duration) {
	h[int(math.Round(bucketsPerDoubling*math.Log2(float64(max(latency, 1)))))]++
}

// Add adds the latencies of another histogram.
func (h Histogram) Add(other Histogram) {
	for bucket, count := range other {
		h[bucket] += count
	}
}

// Count returns the number of latencies.
func (h Histogram) Count() (total int) {
	for _, count := range h {
		total += count
	}
	return total
}

// Percentile returns a percentile in milliseconds, or 0 if the histogram is empty.
func (h Histogram) Percentile(percent float64) float64 {
	remaining := float64(h.Count()) * percent / 100
	for _, bucket := range slices.Sorted(maps.Keys(h)) {
		remaining -= float64(h[bucket])
		if remaining <= 0 {
			return math.Exp2(float64(bucket)/bucketsPerDoubling) / float64(time.Millisecond)
		}
	}
	return 0
}
