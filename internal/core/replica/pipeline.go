package replica

// The leader packs all waiting requests into one entry (group commit). Two rules decide when that
// entry leaves. Pipelining, in this file, lets it leave before the previous entry is committed. The
// batching delay (batchdelay.go) holds it back after a commit, until more requests have arrived.
// Both rest on two measurements (latency.go): the round trip to a majority, and the commit.
//
// The commits are network-bound if the shortest one takes at least 1 ms and at most two round
// trips, and the average one is not much longer. Otherwise the CPUs or the disks are the limit.
//
//	                         entries in flight (the window)       batching delay
//	network-bound            one for each ms of a commit          none
//	the same, in a backoff   one for each 4 ms of a round trip    none
//	CPU-bound or disk-bound  one for each 4 ms of a round trip    up to 2 ms
//
// One entry may always be in flight, and at most 8. The entries leave at even intervals: the
// duration that the table's row names (a commit or a round trip), divided by the window. If they
// left in a burst, later requests would wait as long as without pipelining.
//
// The first row applies only once the leader's own disk has the previous entry, because another
// entry would only queue there, and only if no entry is overdue. Until then the second row applies.
//
// The clock counts whole ms, so the code adds 1 ms to a shortest duration that serves as a bound.
//
// For example, let a round trip take 2 ms, and let entry A leave at time 0 with 30 requests.
// Another request arrives at 1 ms.
//
//   - If a sync takes 2 ms, a commit takes 4 ms, and is network-bound. Entry B leaves with that
//     request at 2 ms, when the leader has synced A. It is committed at 6 ms, instead of 8 ms.
//   - If a sync takes 8 ms, a commit takes 10 ms, and is disk-bound. The window is 1, so B waits
//     until A is committed at 10 ms. The batching delay then holds B until the 30 clients of A have
//     sent their next requests, or until 12 ms.
//
// The same window paces a node's batches, beyond the first four in flight (origin.go: nextBatchAt).

const (
	// minSpacingMs is the shortest time between two entries in flight, unless the commits are
	// network-bound. With less, another entry costs more than it saves.
	minSpacingMs = 4
	// maxWindow is the most entries that may be in flight. They leave at even intervals over a round
	// trip or a commit, so with this many, a request waits for a sixteenth of that time on average.
	maxWindow = 8
)

// pace holds the latencies that a follower measures to its leader, or a leader to a majority.
type pace struct {
	roundTrip latency // the duration of a ReadIndex request, which waits for no disk
	commit    latency // from a leader's entry to its commit, or from a follower's batch to its result
}

// isNetworkBound reports whether the commits are I/O-bound, and take at most two round trips. With
// slower disks, sending an entry early saves little. It can also harm: a request that follows a
// commit, such as a worker's reserve of the job that was just pushed, would miss the early entry
// and wait for another sync.
func (p *pace) isNetworkBound() bool {
	return p.commit.isIOBound() && p.commit.shortest() <= 2*(p.roundTrip.shortest()+1)
}

// isInBackoff reports whether commits were slowed by queues, usually at busy CPUs, within the last
// RetryMs. Pipelining is reduced for that time. It costs CPU time itself, so if it resumed as soon
// as the queues were gone, it would keep the CPUs at their limit.
func (p *pace) isInBackoff() bool { return p.commit.backoffUntil != 0 }

// isOverdue reports whether an entry or batch has been in flight for over twice the shortest
// commit. The majority may then be lost, so further requests are better held back: a request that
// stays unsent can still be reported as not applied.
func (r *Replica) isOverdue(sentAt uint64) bool {
	return r.now-sentAt > 2*(r.pace.commit.shortest()+1)
}

// nextAt returns when another entry or batch may leave, given that inFlight of them are in flight
// and the last one left at lastAt. It returns never if the window is full. keepsUp is false if one
// of them is overdue, or is not yet on the leader's disk.
func (p *pace) nextAt(inFlight int, lastAt uint64, keepsUp bool) uint64 {
	spanMs := p.roundTrip.shortest()
	window := spanMs / minSpacingMs
	if keepsUp && p.isNetworkBound() && !p.isInBackoff() {
		spanMs = p.commit.shortest() + 1
		window = spanMs
	}
	window = min(window, maxWindow)
	if uint64(inFlight) >= window {
		return never
	}
	return lastAt + (spanMs+window-1)/window
}
