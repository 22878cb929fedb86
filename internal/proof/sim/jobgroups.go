package sim

// The properties of the groups of jobs. Like those of limits, they check the model's history, and
// so find the mistakes that the model shares with the store.
const (
	groupOrder = "Group Order"
	groupBound = "Group Bound"
	groupTurn  = "Group Turn"
)

var markParkedSleeps = newMark("asleep at parked") // a reserve was, and all jobs were parked

// hasJobGroups reports whether the clients of a seed give their jobs groups. Three seeds in
// thirteen do, so that the stacks of the others keep the order of plain items.
func hasJobGroups(seed uint64) bool { return seed%13 >= 10 }

// addJobGroups lets clients use groups.
func (p *plan) addJobGroups() {
	p.jobGroups = true
	p.addWorkers()
}

// checkJobGroups checks the deliveries of the last entry, and the groups that it has left behind.
func (t *truth) checkJobGroups() {
	if !t.world.plan.jobGroups {
		return
	}
	order, bound, turn := t.store.CheckJobGroups()
	if bound != nil {
		t.world.fail(groupBound, "at entry %d, %v", t.Index, bound)
	}
	if order != nil {
		t.world.fail(groupOrder, "at entry %d, %v", t.Index, order)
	}
	if turn != nil {
		t.world.fail(groupTurn, "at entry %d, %v", t.Index, turn)
	}
}
