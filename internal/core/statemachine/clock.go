package statemachine

import (
	"math/bits"

	"github.com/drystone-store/drystone/internal/core/api"
)

// setCalendar corrects the wall clock, and keeps Context.SteadyNow from going back with it.
func (s *State) setCalendar(calendar uint64) {
	p := &s.point
	if calendar < p.Calendar && s.traits.Expiry.UsesWallClock && p.Version >= api.ScriptsSince {
		p.ClockFloor = max(p.ClockFloor, p.Calendar+p.LogTime-p.LogTime/2)
	}
	p.Calendar = calendar
}

// dropClockFloor lets Context.SteadyNow go back, if a single leader's clock has put it far ahead.
func (s *State) dropClockFloor() {
	const maxAheadMs = 3000
	if p := &s.point; p.ClockFloor+p.LogTime/2 > p.Calendar+p.LogTime+maxAheadMs {
		p.ClockFloor = 0
	}
}

// tooLate says whether a request has no time left. Its time is also over when the reply to an
// earlier copy may have been dropped: then nobody can tell whether it is a repeat.
func (s *State) tooLate(r *api.Request, b *api.Batch) bool {
	now, retention := s.point.LogTime, s.settings.RequestRetentionMs
	return r.BudgetMs != 0 &&
		(overdue(now, b.Admitted, r.BudgetMs) || overdue(now+1, b.Admitted, retention))
}

// overdue says whether log time has passed admitted + budgetMs. A budget of 0 is no deadline.
func overdue(logTime uint64, admitted int64, budgetMs uint64) bool {
	if budgetMs == 0 {
		return false
	}
	if admitted >= 0 {
		deadline, carry := bits.Add64(uint64(admitted), budgetMs, 0)
		return carry == 0 && logTime > deadline
	}
	// Admitted before the cluster's time began, by what the batch had waited.
	before := -uint64(admitted)
	return budgetMs < before || logTime > budgetMs-before
}
