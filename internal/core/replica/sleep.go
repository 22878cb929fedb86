package replica

import "cmp"

// maxHeld is the maximum number of writes or reads that may queue up before the replica gets them.
const maxHeld = 4096

// Sleep describes the inputs that a replica does not need yet. Its host may queue them, to save
// wake-ups. All other inputs, and every tick, must be passed on at once, along with the queued
// inputs. Only an idle replica can do without ticks: see IdleTicks.
type Sleep struct {
	Writes int    // the host may queue new writes until it has this many
	Reads  int    // the host may queue new linearizable reads until it has this many
	Until  uint64 // call Ready again at this time, in monotonic ms; 0: at the next tick
}

// Sleep returns which inputs the replica does not need yet. The result is valid after Ready has
// returned false, and until the next input.
func (r *Replica) Sleep() Sleep {
	var s Sleep
	if len(r.reads.round.readers) > 0 {
		s.Reads = maxHeld // new reads wait for the next round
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
		s.Writes = maxHeld // new writes wait for the next entry
		s.wakeAt(r.now, at)
	} else if s.Writes = r.missingRequests(); s.Writes > 0 {
		s.wakeAt(r.now, r.lead.delay.until)
	}
	if r.defersCommit() {
		s.wakeAt(r.now, r.lead.delay.until)
	}
	return s
}

// wakeAt makes the sleep end no later than the time at, unless that time has passed or is never.
func (s *Sleep) wakeAt(now, at uint64) {
	if now < at && at < cmp.Or(s.Until, never) {
		s.Until = at
	}
}
