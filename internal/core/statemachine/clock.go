package statemachine

import (
	"math/bits"

	"github.com/drystone-store/drystone/internal/core/api"
)

// advanceClocks takes the log time and any correction of the wall clock from an entry.
func (s *State) advanceClocks(entry *api.Entry) (wallClockChanged bool) {
	p := &s.point
	// A new leader's timestamp may be earlier than the old leader's, but log time never goes back.
	p.LogTime = max(p.LogTime, entry.Stamp)
	if entry.Calendar == 0 || entry.Calendar == p.Calendar {
		return false
	}
	if entry.Calendar < p.Calendar && s.traits.Expiry.UsesWallClock && s.rules.SteadyClock {
		// The wall clock goes back. Context.SteadyNow continues from its current value, at half speed.
		p.ClockFloor = max(p.ClockFloor, p.Calendar+p.LogTime-p.LogTime/2)
	}
	p.Calendar = entry.Calendar
	return true
}

// hasTimedOut reports whether a request's deadline has passed. A request with a deadline also times
// out when it is as old as the retention of stored replies: the reply to an earlier copy may be
// gone by then, so a duplicate could not be detected.
func (s *State) hasTimedOut(r *api.Request, b *api.Batch) bool {
	now := s.point.LogTime
	retention := s.settings.RequestRetentionMs
	return r.BudgetMs != 0 &&
		(isOverdue(now, b.Admitted, r.BudgetMs) || isOverdue(now+1, b.Admitted, retention))
}

// isOverdue reports whether log time has passed admitted + budgetMs. A budgetMs of 0 means no
// deadline. admitted is the log time from which the timeout counts (api.Batch.Admitted).
func isOverdue(logTime uint64, admitted int64, budgetMs uint64) bool {
	if budgetMs == 0 {
		return false
	}
	if admitted >= 0 {
		deadline, carry := bits.Add64(uint64(admitted), budgetMs, 0)
		return carry == 0 && logTime > deadline
	}
	// The admission time is negative if the batch began to wait before log time 0.
	waitedMs := -uint64(admitted)
	return budgetMs < waitedMs || logTime > budgetMs-waitedMs
}
