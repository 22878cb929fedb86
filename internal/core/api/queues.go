package api

import "slices"

// QueueStats counts the items of all stacks, for the metrics.
type QueueStats struct {
	Known bool // false for a service, which has no stacks

	Waiting, Reserved, Delayed, Dead uint64
	Lateness                         Lateness

	// HeldBack counts the delayed and reserved jobs of ordered groups that have failed at least
	// HeldBackFailures times.
	HeldBack uint64
}

// HeldBackFailures is the threshold of QueueStats.HeldBack. With the workers' default backoff, a
// job reaches it after four to nine minutes.
const HeldBackFailures = 10

// LatenessBounds are the upper bounds of the buckets of a Lateness, in ms.
var LatenessBounds = [...]uint64{5, 10, 25, 50, 100, 250, 1000, 10_000, 60_000}

// Lateness is a histogram of how long after their due time delayed items entered their stacks.
type Lateness struct {
	Buckets [len(LatenessBounds) + 1]uint64 // not cumulative; the last has no bound
	SumMs   uint64
}

// Observe counts one item that was ms milliseconds late.
func (l *Lateness) Observe(ms uint64) {
	bucket, _ := slices.BinarySearch(LatenessBounds[:], ms)
	l.Buckets[bucket]++
	l.SumMs += ms
}
