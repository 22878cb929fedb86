package replica

import "cmp"

// Clients that wait for each reply send their next request right after an entry commits. So a busy
// leader lingers after a commit, for at most lingerMs:
//
//   - If many requests are in progress, the next entry waits until as many have arrived again.
//     Otherwise the clients split into groups that take turns, and each group pays for an entry.
//   - The followers get the commit index with that entry, and not in a message of its own.
//
// The next round of linearizable reads waits likewise, on any node.
//
// A lone client never waits for others, nor does any client while the cluster is only waiting
// (pace.go). Followers learn of an isolated write at once.

const (
	lingerMs = 2
	// maxHeld is the most requests or reads that may queue up before the replica sees them.
	maxHeld = 4096
)

// linger is a leader's state between a commit and its next entry.
type linger struct {
	gathering
	busy        bool   // the last entry closely followed the one before it
	peerAskedAt uint64 // when a follower last forwarded a write or asked for a read index
}

// beginLinger is called when entries have been committed, with so many of this node's requests.
func (r *Replica) beginLinger(committed int) {
	r.lead.linger.begin(r.now, committed+r.origin.unsent.len())
}

// endLinger is called when an entry has been proposed.
func (r *Replica) endLinger() {
	l := &r.lead.linger
	l.busy = len(r.lead.flights) > 1 || l.until != 0 && r.now < l.until+lingerMs
	l.end()
}

func (r *Replica) lingers() bool {
	return r.lead != nil && r.now < r.lead.linger.until && !r.draining
}

// missingRequests returns how many more requests the next entry waits for. A batch of another node
// ends the wait, because nothing is known about that node's clients.
func (r *Replica) missingRequests() int {
	if !r.lingers() || len(r.lead.queue) > 0 || r.inflightBytes >= r.maxBatchBytes() {
		return 0
	}
	return r.lead.linger.missing(r.now, r.origin.unsent.len(), r.pace.writesEagerly())
}

// missingReads returns how many more reads the next round waits for.
func (r *Replica) missingReads() int {
	return r.reads.gathering.missing(r.now, len(r.reads.waiting), r.pace.reads.isOnlyWaiting())
}

// defersCommit reports whether the followers can wait for the commit index. A follower with
// clients of its own cannot.
func (r *Replica) defersCommit() bool {
	return r.lingers() && r.lead.linger.busy && r.now >= r.lead.linger.peerAskedAt+r.config.TickMs
}

// Sleep says which inputs a replica can do without for now. Its host may use that to save wake-ups.
// All other inputs, and every tick, must be passed on at once, along with those that have queued.
// Only an idle replica can do without ticks: see IdleTicks.
type Sleep struct {
	Writes int    // nothing happens until so many writes have been submitted
	Reads  int    // the same for linearizable reads
	Until  uint64 // call Ready again at this time, in monotonic ms; 0: at the next tick
}

// Sleep is valid after Ready has returned false, and until the next input.
func (r *Replica) Sleep() Sleep {
	var s Sleep
	if len(r.reads.round.readers) > 0 {
		s.Reads = maxHeld // they wait for the next round
	} else if s.Reads = r.missingReads(); s.Reads > 0 {
		s.Until = r.reads.gathering.until
	}
	if r.origin.unsent.len() > 0 {
		s.wakeAt(r.now, r.nextBatchAt())
	}
	if r.lead == nil {
		return s
	}
	if at := r.nextEntryAt(); r.now < at {
		s.Writes = maxHeld // they wait for the next entry
		s.wakeAt(r.now, at)
	} else if s.Writes = r.missingRequests(); s.Writes > 0 {
		s.wakeAt(r.now, r.lead.linger.until)
	}
	if r.defersCommit() {
		s.wakeAt(r.now, r.lead.linger.until)
	}
	return s
}

// wakeAt makes the sleep end by a time, unless that has passed or is never.
func (s *Sleep) wakeAt(now, at uint64) {
	if now < at && at < cmp.Or(s.Until, never) {
		s.Until = at
	}
}
