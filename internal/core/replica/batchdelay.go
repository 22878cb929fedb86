package replica

// A client in a closed loop sends its next request right after a commit. If the next entry left at
// once, such clients would split into sets that alternate, and each set would need an entry of its
// own. So after a commit, the next entry waits until as many requests have arrived as were in
// progress. That is the batching delay; pipeline.go has an example. The next round of linearizable
// reads waits likewise, on any node.
//
// During the delay, a busy leader also holds back its new commit index, so that the next entry
// carries it to the followers. The commit of an isolated write is sent to them at once.

const (
	maxBatchDelayMs = 2
	// minDelayedBatch is the fewest requests for which there is a batching delay. With fewer, a
	// shared entry saves too little.
	minDelayedBatch = 8
)

// batchDelay holds back the next entry or round of reads, until the clients that have just been
// answered have sent their next requests.
type batchDelay struct {
	until    uint64 // when the delay ends, in monotonic ms; 0: no delay has begun
	expected int    // how many requests to wait for: those just answered, plus those queued
}

func newBatchDelay(now uint64, expected int) batchDelay {
	return batchDelay{until: now + maxBatchDelayMs, expected: expected}
}

// missing returns how many more requests to wait for, given the number that have arrived.
func (d batchDelay) missing(now uint64, arrived int) int {
	if now >= d.until || d.expected < minDelayedBatch {
		return 0
	}
	return max(0, min(d.expected, maxHeld)-arrived)
}

// endBatchDelay is called when an entry has been proposed. It ends the batching delay, and records
// whether the leader is busy, which means that this entry has closely followed the previous one.
func (r *Replica) endBatchDelay() {
	l := r.lead
	followsCommit := l.delay.until != 0 && r.now < l.delay.until+maxBatchDelayMs
	l.isBusy = followsCommit || len(l.flights) > 1
	l.delay = batchDelay{}
}

// hasJustCommitted reports whether this node leads, and has committed an entry within the last
// maxBatchDelayMs without proposing another since.
func (r *Replica) hasJustCommitted() bool {
	return r.lead != nil && r.now < r.lead.delay.until && !r.draining
}

// missingRequests returns how many more of this node's requests the next entry waits for. A batch
// of another node ends the delay, because nothing is known about that node's clients.
func (r *Replica) missingRequests() int {
	if !r.hasJustCommitted() || r.pace.isNetworkBound() {
		return 0
	}
	if len(r.lead.queue) > 0 || r.inflightBytes >= r.maxBatchBytes() {
		return 0
	}
	return r.lead.delay.missing(r.now, r.origin.unsent.len())
}

// missingReads returns how many more reads must arrive before the next ReadIndex request is sent.
func (r *Replica) missingReads() int {
	if r.pace.roundTrip.isIOBound() {
		return 0
	}
	return r.reads.delay.missing(r.now, len(r.reads.waiting))
}

// defersCommit reports whether this leader holds back its commit index for the next entry. It does
// not if a follower has sent a write or a ReadIndex request within the last tick, because that
// follower's own clients wait for the commit index.
func (r *Replica) defersCommit() bool {
	return r.hasJustCommitted() && r.lead.isBusy && r.now >= r.lead.peerAskedAt+r.config.TickMs
}
