package sim

// The properties of job groups. Like the properties in limits.go, they are checked on the model's
// record of past deliveries, and so find mistakes that the model shares with the store.
const (
	groupOrder = "Group Order"
	groupBound = "Group Bound"
	groupTurn  = "Group Turn"
)

// markParkedSleeps is reached when a reserve sleeps while all jobs are parked.
var markParkedSleeps = newMark("asleep at parked")

// hasJobGroups reports whether the clients of a seed put their jobs into job groups. Only three
// seeds in thirteen do, so that in the other seeds the stacks keep the order of plain items.
func hasJobGroups(seed uint64) bool { return seed%13 >= 10 }

// addJobGroups lets clients use job groups.
func (p *plan) addJobGroups() {
	p.jobGroups = true
	p.addWorkers()
}

// checkJobGroups checks the deliveries of the last entry, and the state of the job groups after it.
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
