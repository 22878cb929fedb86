package replica

const (
	// periodRetries is the length of a sampling period, in multiples of Config.RetryMs. Each node
	// measures at least one round trip per RetryMs.
	periodRetries = 8
	// typicalSamples is about the number of samples that the moving average covers.
	typicalSamples = 16
)

// latency summarizes the recent durations of a round trip or of a commit, in ms. The clock counts
// whole ms, so a true duration may be up to 1 ms above its sample.
type latency struct {
	// current and previous are the shortest samples of this period and of the period before. So their
	// minimum falls at once, and rises only after a whole period of longer samples.
	current, previous uint64
	periodEnds        uint64 // monotonic ms; 0: there is no sample yet

	typicalSum uint64 // typicalSamples times the moving average

	// backoffUntil is when the backoff from pipelining ends: RetryMs after the last sample at which
	// isQueueing was true. The first sample after that time resets it to 0.
	backoffUntil uint64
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
	if l.isQueueing() {
		l.backoffUntil = r.now + r.config.RetryMs
	} else if r.now >= l.backoffUntil {
		l.backoffUntil = 0
	}
}

// shortest returns the shortest recent duration. It includes the wait for the network and the
// disks, but hardly any wait for a CPU.
func (l *latency) shortest() uint64 { return min(l.current, l.previous) }

// isQueueing reports whether the moving average is over one and a half times the shortest duration.
// The excess is time in queues, usually those of busy CPUs.
func (l *latency) isQueueing() bool {
	return 2*l.typicalSum > 3*typicalSamples*(l.shortest()+1)
}

// isIOBound reports whether the durations are at least 1 ms, and have little queueing in them.
func (l *latency) isIOBound() bool { return l.shortest() > 0 && !l.isQueueing() }
