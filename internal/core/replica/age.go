package replica

import "github.com/drystone-store/drystone/internal/core/api"

// age is how old this node's state may be. A round of reads names an index that holds all that was
// committed when it began (reads.go). Once that is handed out to be applied, the state is as new as
// the round. That a leader was heard says less: its message may be old, and another one may lead.
//
// Its times are those of Replica.continuousNow, because the state also ages while the machine is
// suspended.
type age struct {
	suspendedMs uint64 // see Replica.SetSuspended

	known bool   // a round counted in this boot
	since uint64 // when the youngest that counts began
	next  struct {
		since uint64
		need  uint64 // it counts once this is handed out; 0: none
	}
}

// answered takes the answer to a round.
func (a *age) answered(since, need, handed uint64) {
	a.catchUp(handed)
	if a.next.need == 0 { // else that one counts sooner, and there will be others
		a.next.since, a.next.need = since, need
	}
}

// catchUp lets a round count once all that it needs is handed out.
func (a *age) catchUp(handed uint64) {
	if a.next.need > 0 && handed >= a.next.need {
		a.known, a.since, a.next.need = true, max(a.since, a.next.since), 0
	}
}

// SetSuspended takes the total time for which the machine has been suspended, in ms. The clock of
// Advance does not count that time. A total that is not above the last one has no effect.
func (r *Replica) SetSuspended(totalMs uint64) {
	if totalMs <= r.age.suspendedMs {
		return
	}
	ms := totalMs - r.age.suspendedMs
	r.age.suspendedMs = totalMs
	r.reads.servesTo -= min(ms, r.reads.servesTo)
	r.reads.refreshAt -= min(ms, r.reads.refreshAt)
}

// SuspendedMs returns the highest total that SetSuspended has taken.
func (r *Replica) SuspendedMs() uint64 { return r.age.suspendedMs }

// continuousNow returns the time in ms on a clock that goes on while the machine is suspended.
func (r *Replica) continuousNow() uint64 { return r.now + r.age.suspendedMs }

// StaleMs is how old this node's state may be, or api.NeverHeardMs.
func (r *Replica) StaleMs() uint64 {
	r.age.catchUp(r.handed)
	if !r.age.known {
		return api.NeverHeardMs
	}
	return r.continuousNow() - r.age.since
}

// LeaderServes reports whether the current leader has answered a recent round of reads. It does so
// only with a majority, and once it has applied the entries of all earlier terms.
func (r *Replica) LeaderServes() bool { return r.now < r.reads.servesTo }
