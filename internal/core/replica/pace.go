package replica

// On a fast network a leader has one entry in flight, and all requests that arrive meanwhile share
// the next one. On a slow network that wait would add most of a round trip to each write. So the
// number of entries in flight, the window, grows with the round trip, and the entries are spread
// evenly over it. Sent as soon as possible, they would all leave at its start, and later requests
// would wait as long as before. A follower's batches are paced in the same way.
//
// Only the network's delay counts. If the disk or the CPU makes commits slow, more entries would
// only add to its work. So the round trip is that of the rounds of reads (reads.go), which wait for
// no disk, and the shortest recent one counts, which has waited least for a CPU.

const (
	// minSpacingMs is the shortest time between two entries in flight. With less, another entry
	// costs more than it saves.
	minSpacingMs = 4
	// maxWindow bounds the window. With it, a request waits for a sixteenth of a round trip on
	// average.
	maxWindow = 8
	// periodRetries is the length of a period of samples, in RetryMs. Each node takes at least one
	// sample in RetryMs.
	periodRetries = 8
)

// pace estimates the round trip from this node to a majority, by way of the leader.
type pace struct {
	// The shortest samples of this period and of the one before, in ms. So the estimate falls at
	// once, and rises only after a whole period of longer samples.
	current, previous uint64
	periodEnds        uint64 // monotonic ms; 0: there is no sample yet
}

// sampleRoundTrip records the duration of a round of reads that has just ended.
func (r *Replica) sampleRoundTrip(askedAt uint64) {
	p, ms := &r.pace, r.now-askedAt
	if p.periodEnds == 0 {
		p.current = ms
	}
	if r.now >= p.periodEnds {
		p.previous, p.current = p.current, ms
		p.periodEnds = r.now + periodRetries*r.config.RetryMs
	}
	p.current = min(p.current, ms)
}

// nextAt returns when another message may leave, if so many are in flight and the last one left at
// lastAt. It returns never if the window is full.
func (p *pace) nextAt(inFlight int, lastAt uint64) uint64 {
	roundTrip := min(p.current, p.previous)
	window := min(roundTrip/minSpacingMs, maxWindow)
	switch {
	case inFlight <= 0:
		return 0
	case uint64(inFlight) >= window:
		return never
	}
	return lastAt + (roundTrip+window-1)/window
}
