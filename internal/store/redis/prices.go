package redis

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// These prices apply to the commands of a script in every cluster version.
const (
	readSteps    = 20   // for each operation that reads
	writeSteps   = 50   // for each operation that writes
	walkSteps    = 500  // for each operation that scans the names
	moveSteps    = 16   // for each item that an edit of a list moves
	numeralSteps = 3000 // to parse a number that is hard to round; see isHardNumeral
	costPerStep  = execution.CostPerStep
)

// These prices apply under Rules.StepPrices, to work and memory that Editor.Cost does not cover.
// BenchmarkWorstInputs checks them, and docs/internals/lua.md lists them. Each may* function below
// charges its price, and reports whether the command may go on.
const (
	nameSteps     = 120  // for each name that a command sets, deletes or gives a deadline
	lookUpSteps   = 20   // for each name that DEL does not find, and each digest of SCRIPT EXISTS
	deliverySteps = 150  // for each lease or returned item that is deleted or moved
	pageSteps     = 1000 // for starting a scan, which merges the first names of each type
	storeSteps    = 40   // for each tree to which a STORE command adds a member
	sourceSteps   = 40   // for each set that is combined, because a packed set is copied
	visitSteps    = 10   // for each name of a scan, and each item of a search among returned items
	sortSteps     = 40   // for each member that ZUNION, ZINTER or ZDIFF returns
	drawSteps     = 80   // for each member of SPOP

	runsPerStep = 3 // how many of a list's runs of ages are copied for one step

	// A tree with more than cachedMembers misses the CPU cache, so each change costs uncachedSteps.
	cachedMembers, uncachedSteps = 4096, 30

	memberBytes    = 80  // for each tree to which a member is added, besides its content
	drawBytes      = 48  // for each distinct random member, until the command ends
	sourceBytes    = 160 // for each input of ZUNION, ZINTER or ZDIFF, until the command ends
	sortBytes      = 128 // for each member that ZUNION, ZINTER or ZDIFF returns, until it ends
	groupCopyBytes = 384 // for a copied group or consumer, besides the price of a pending entry
)

// surchargeOf returns the steps that an operation takes in a script or a MULTI, besides priceOf.
func surchargeOf(o *execution.Operation) int {
	switch execution.KindOf(o) {
	case native.KindPutKey, native.KindIncrKey, kindSetKey, KindTakeKey, kindAppend, KindExpire:
		return nameSteps
	case kindRename:
		return 2 * nameSteps
	case kindScan, kindScanType:
		return pageSteps
	}
	return 0
}

// mayChange charges the surcharge for adding or deleting members in a large tree. The caller has
// already charged the members themselves.
func mayChange(x *Execution, d *keyspace.Dict, members int) bool {
	return d.Len()+members <= cachedMembers ||
		x.ChargeWork(execution.Steps, members*touches(d)*uncachedSteps)
}

// mayAdd charges like mayChange, plus the memory for new members. Their content is free, because
// the size of the request bounds it.
func mayAdd(x *Execution, d *keyspace.Dict, members int) bool {
	return mayChange(x, d, members) && x.ChargeBytes(execution.Stored, members*touches(d)*memberBytes)
}

// mayStore charges for adding a member of the given size to the result of a STORE command.
func mayStore(x *Execution, result *keyspace.Dict, bytes int) bool {
	trees := touches(result)
	return x.ChargeBytes(execution.Copied, bytes) &&
		x.ChargeBytes(execution.Stored, trees*memberBytes) &&
		x.ChargeWork(execution.Steps, trees*storeSteps)
}

// mayRemove charges for deleting, replacing or renaming an object. Only a list has a price: its
// leases and returned items must be visited.
func mayRemove(x *Execution, o *keyspace.Object) bool {
	return o.List == nil || x.ChargeWork(execution.Steps, x.DeliveryRows(o.Name)*deliverySteps)
}

// mayTakeReturned charges for taking items from a list that may have been delivered before, and so
// have delivery records.
func mayTakeReturned(x *Execution, k *keyspace.List, items uint64) bool {
	returned := k.Slots() + k.JobRows() + x.ReturnedItems(k.Name(), int(items))
	return x.ChargeWork(execution.Steps, min(returned, int(items))*deliverySteps)
}

// mayBeginRuns charges for adding count runs of ages to a list, which may be nil. A run is a range
// of items with the same arrival time, and adding a run copies the other runs.
func mayBeginRuns(x *Execution, k *keyspace.List, count uint64) bool {
	return k == nil || k.ExtraRuns() < runsPerStep ||
		x.ChargeWork(execution.Steps, min(int(count), k.ExtraRuns())*k.ExtraRuns()/runsPerStep)
}

// mayRewriteJob charges for moving or replacing the job details of one item, if the list has any.
func mayRewriteJob(x *Execution, k *keyspace.List) bool {
	bytes := k.DetailBytes(1)
	return bytes == 0 ||
		x.ChargeWork(execution.Steps, deliverySteps) &&
			x.ChargeBytes(execution.Stored, bytes)
}

// mayVisit charges for one more item of a search, if the list keeps returned items in a tree.
func mayVisit(x *Execution, k *keyspace.List) bool {
	return k.Slots() == 0 || x.ChargeWork(execution.Steps, visitSteps)
}
