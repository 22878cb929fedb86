package replica

// A leader usually has one entry in flight, and all requests that arrive meanwhile share the next
// one. That saves CPU time and syncs, but it adds half a commit to each write. So a leader overlaps
// its entries while the cluster is only waiting: a typical commit takes little longer than the
// shortest recent one, which has waited for the network and the disks, and hardly for a CPU. It
// does not if a slow disk takes most of a commit (writesEagerly).
//
// The next entry then leaves once the leader's own disk has the last one. An earlier entry would
// only queue at the disks.
//
// On a slow network, entries always overlap. Its round trip is that of the rounds of reads
// (reads.go), which wait for no disk.
//
// The entries in flight, the window, are spread evenly over the delay. Sent as soon as possible,
// they would all leave at its start, and later requests would wait as long as before. A follower's
// batches are paced in the same way.

const (
	// minSpacingMs is the shortest time between two entries in flight, unless the cluster is only
	// waiting. With less, another entry costs more than it saves.
	minSpacingMs = 4
	// maxWindow bounds the window. With it, a request waits for a sixteenth of a round trip on
	// average.
	maxWindow = 8
	// periodRetries is the length of a period of samples, in RetryMs. Each node measures at least one
	// round of reads in RetryMs.
	periodRetries = 8
	// typicalSamples is about the number of samples that a typical duration averages.
	typicalSamples = 16
)

// pace holds a node's measurements of its route.
type pace struct {
	reads  latency // of a round of reads
	writes latency // from a leader's entry to its commit, or from a follower's batch to its result
}

// latency summarizes recent durations, in ms.
type latency struct {
	// The shortest samples of this period and of the one before. So their minimum falls at once, and
	// rises only after a whole period of longer samples.
	current, previous uint64
	periodEnds        uint64 // monotonic ms; 0: there is no sample yet

	typicalSum uint64 // typicalSamples times the moving average
	// busyUntil is not 0 from a slow average until the first sample after this time. Without that
	// backoff, entries would overlap again at once, and keep the CPUs at their limit.
	busyUntil uint64
}

// sample records a duration that has just ended.
func (r *Replica) sample(l *latency, beganAt uint64) {
	ms := r.now - beganAt
	if l.periodEnds == 0 {
		l.current = ms
		l.typicalSum = typicalSamples * ms
	}
	if r.now >= l.periodEnds {
		l.previous = l.current
		l.current = ms
		l.periodEnds = r.now + periodRetries*r.config.RetryMs
	}
	l.current = min(l.current, ms)
	l.typicalSum = l.typicalSum - l.typicalSum/typicalSamples + ms
	if l.isSlow() {
		l.busyUntil = r.now + r.config.RetryMs
	} else if r.now >= l.busyUntil {
		l.busyUntil = 0
	}
}

// isSlow reports whether a typical duration is over one and a half times the shortest one. The
// clock counts whole ms, so the shortest one is up to a ms above its sample.
func (l *latency) isSlow() bool {
	return 2*l.typicalSum > 3*typicalSamples*(l.shortest()+1)
}

func (l *latency) shortest() uint64 { return min(l.current, l.previous) }

// isOnlyWaiting reports whether there is a delay, and little of it is a wait for a CPU.
func (l *latency) isOnlyWaiting() bool { return l.shortest() > 0 && !l.isSlow() }

// writesEagerly reports whether the cluster is only waiting, and a commit takes at most two round
// trips. With slower disks, an early entry saves little. And a request that follows a commit, such
// as a worker's try for the job that was just pushed, would miss it and wait for another sync.
func (p *pace) writesEagerly() bool {
	return p.writes.isOnlyWaiting() && p.writes.shortest() <= 2*(p.reads.shortest()+1)
}

// isOverdue reports whether an entry or batch has been in flight for twice the shortest time. The
// majority may be lost then. A request that stays unsent can still be reported as not applied.
func (r *Replica) isOverdue(sentAt uint64) bool {
	return r.now-sentAt > 2*(r.pace.writes.shortest()+1)
}

// nextAt returns when another entry or batch may leave, if so many are in flight and the last one
// left at lastAt. It returns never if the window is full. mayOverlap is false if the caller has a
// reason to wait, even though the cluster is only waiting.
func (p *pace) nextAt(inFlight int, lastAt uint64, mayOverlap bool) uint64 {
	delay := p.reads.shortest()
	window := delay / minSpacingMs
	if mayOverlap && p.writesEagerly() && p.writes.busyUntil == 0 {
		delay = p.writes.shortest() + 1
		window = delay
	}
	window = min(window, maxWindow)
	if uint64(inFlight) >= window {
		return never
	}
	return lastAt + (delay+window-1)/window
}
