package replica

import "cmp"

// maxHeld is the most requests or reads that may queue up before the replica sees them.
const maxHeld = 4096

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
		s.Until = r.reads.delay.until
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
		s.wakeAt(r.now, r.lead.delay.until)
	}
	if r.defersCommit() {
		s.wakeAt(r.now, r.lead.delay.until)
	}
	return s
}

// wakeAt makes the sleep end by a time, unless that has passed or is never.
func (s *Sleep) wakeAt(now, at uint64) {
	if now < at && at < cmp.Or(s.Until, never) {
		s.Until = at
	}
}
