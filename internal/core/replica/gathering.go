package replica

// A gathering is a wait for the callers that have just been answered (linger.go). It pays only if
// those callers send their next request at once. Independent callers do not: their requests arrive
// no faster after the replies than before them. If a gathering finds that while the node is eager,
// because the cluster is only waiting (pace.go), it stops gathering for a backoff.

const (
	// minGathered is the smallest number of requests that a gathering waits for. With fewer, a shared
	// entry saves too little to risk a delay of lingerMs.
	minGathered = 8

	// The bounds of the backoff, which grows fourfold with each gathering in vain, and is halved by
	// each other one.
	minGatherBackoffMs = 8
	maxGatherBackoffMs = 1024
)

// gathering is the state of the wait for writes, or for reads. Its times are monotonic ms.
type gathering struct {
	until    uint64 // 0: there have been no replies since the last requests left
	expected int    // the number of requests that were in progress

	sentAt    uint64 // when the last requests left
	earlier   int    // the requests that arrived from then until the replies
	isCounted bool   // earlier is valid

	backoffMs uint64 // after the next gathering in vain
	resumeAt  uint64 // the end of the backoff
}

// begin starts a gathering, when callers have been answered.
func (g *gathering) begin(now uint64, expected int) {
	g.until = now + lingerMs
	g.expected = expected
	g.isCounted = false
}

// countEarlier takes the number of waiting requests at each Ready. At begin it is not known yet,
// because the host passes the requests that it has held back after the peers' messages.
func (g *gathering) countEarlier(waiting int) {
	if !g.isCounted {
		g.earlier = waiting
		g.isCounted = true
	}
}

// isWorthwhile reports whether so many requests in progress should be gathered.
func (g *gathering) isWorthwhile(now uint64, requests int, isEager bool) bool {
	return requests >= minGathered && (now >= g.resumeAt || !isEager)
}

// missing returns how many more requests to wait for, if so many have arrived.
func (g *gathering) missing(now uint64, arrived int, isEager bool) int {
	if now >= g.until || !g.isWorthwhile(now, g.expected, isEager) {
		return 0
	}
	return max(0, min(g.expected, maxHeld)-arrived)
}

// end is called when so many requests leave. It adjusts the backoff if they were gathered.
func (g *gathering) end(now uint64, arrived int, isEager bool) {
	if g.until != 0 && isEager && g.isWorthwhile(now, g.expected, isEager) {
		if g.haveCallersReturned(now, arrived) {
			g.backoffMs /= 2
		} else {
			g.resumeAt = now + g.backoffMs
			g.backoffMs = min(max(4*g.backoffMs, minGatherBackoffMs), maxGatherBackoffMs)
		}
	}
	g.until = 0
	g.sentAt = now
}

// haveCallersReturned reports whether all expected requests have arrived in time, or at least over
// twice as fast since the replies as before them.
func (g *gathering) haveCallersReturned(now uint64, arrived int) bool {
	if arrived >= g.expected && now < g.until {
		return true
	}
	repliedAt := g.until - lingerMs
	later := max(0, arrived-g.earlier)
	return uint64(later)*(repliedAt-g.sentAt) > 2*uint64(g.earlier)*(now-repliedAt)
}
