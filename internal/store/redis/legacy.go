package redis

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// This file has the code that only entries of older cluster versions run. Skip it unless you work
// on upgrades. The golden logs pin its results.

// removeRanksV5 removes the members of d whose ranks are in s, and charges the prices of cluster
// version 5.
func removeRanksV5(x *Execution, d *keyspace.Dict, s Ranks) execution.Code {
	pay := func(member, _ string) bool { return x.ChargeWork(execution.Cost, len(member)) }
	switch {
	case s.len() > MaxMembers/TreeCount(d):
		return rebuildWithout(x, d, s)
	case !x.ChargeWork(execution.Members, TreeCount(d)*s.len()):
		return execution.TooManyMembers
	case !Walk(d, s, false, pay):
		return execution.TooCostly
	}
	d.DeleteRange(s.From, s.len())
	return execution.OK
}

// rebuildWithout removes the members whose ranks are in s, by rebuilding d from the remaining
// members. It charges only for the remaining members, so that one command can trim a huge object to
// a few members.
func rebuildWithout(x *Execution, d *keyspace.Dict, s Ranks) execution.Code {
	if !x.ChargeWork(execution.Members, TreeCount(d)*(d.Len()-s.len())) {
		return execution.TooManyMembers
	}
	var kept [][2]string
	keep := func(member, value string) bool {
		kept = append(kept, [2]string{member, value})
		return x.ChargeBytes(execution.Copied, len(member)+len(value))
	}
	if !Walk(d, Ranks{0, s.From}, false, keep) || !Walk(d, Ranks{s.To, d.Len()}, false, keep) {
		return execution.TooCostly
	}
	d.DeleteRange(0, d.Len())
	for _, pair := range kept {
		d.Set(pair[0], pair[1])
	}
	return execution.OK
}

// mayTakeV5 replaces mayTake up to cluster version 5, where only a script pays extra for moving an
// item.
func mayTakeV5(x *Execution, k *keyspace.List, end keyspace.End, count uint64) bool {
	itemCost := keyspace.TouchCost
	if x.InScript {
		itemCost += MoveSteps * CostPerStep
	}
	return chargeItems(x, k, end, count, itemCost)
}

// emitEntriesV5 replaces emitEntries up to cluster version 5, where a script does not pay for
// decoding an entry, and every limit is reported as ResultsTooLarge.
func emitEntriesV5(x *Execution, r *Reply, d *keyspace.Dict, s Ranks, reverse bool) execution.Code {
	emit := func(id, entry string) bool {
		return x.ChargeWork(execution.Cost, len(entry)) && x.EmitJoined(r, id, entry)
	}
	if !Walk(d, s, reverse, emit) {
		return execution.ResultsTooLarge
	}
	return execution.OK
}

// unionChargeV5 returns the number of members for which a union of sorted sets is charged in
// advance, up to cluster version 5.
func unionChargeV5(sources []WeightedSource) int {
	return sortedTrees * min(totalLen(sources), MaxMembers+1)
}
