package redis

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// These prices apply from cluster version api.RefusalsSince on, to work and memory that the cost of
// a command does not cover. BenchmarkWorstInputs checks them, and docs/internals/lua.md lists them.
const (
	nameSteps     = 120  // for each name that a command sets, deletes or gives a deadline
	lookUpSteps   = 20   // in place of that if DEL does not find it; for a digest of SCRIPT EXISTS
	deliverySteps = 150  // for each lease or returned item that is deleted or moved
	pageSteps     = 1000 // for the first names of each type, which a scan merges
	storeSteps    = 40   // for each tree to which a STORE command adds a member
	sourceSteps   = 40   // for each set that is combined, because a packed one is copied
	visitSteps    = 10   // for each name of a scan, and each item of a search among returned items
	sortSteps     = 40   // for each member that ZUNION, ZINTER or ZDIFF returns
	drawSteps     = 80   // for each member of SPOP

	runsPerStep = 3 // a new run of ages copies the others

	// A change of a tree with over cachedMembers takes uncachedSteps more.
	cachedMembers, uncachedSteps = 4096, 30

	memberBytes    = 80  // for each tree to which a member is added, besides its content
	drawBytes      = 48  // for each distinct random member, until the command ends
	sourceBytes    = 160 // likewise, for each source of a sorted set
	sortBytes      = 128 // likewise, for each member with sortSteps
	groupCopyBytes = 384 // for a copied group or consumer, besides the price of a pending entry
	messageBytes   = 64  // for a published message, besides what earlier versions count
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

// mayChange reports whether the command may add or delete so many members, after MayTouch.
func mayChange(x *Execution, d *keyspace.Dict, members int) bool {
	return d.Len()+members <= cachedMembers || x.MayWork(members*touches(d)*uncachedSteps)
}

// mayAdd is mayChange for members that may be new. The size of the request bounds their content.
func mayAdd(x *Execution, d *keyspace.Dict, members int) bool {
	return mayChange(x, d, members) && x.MayAllocate(members*touches(d)*memberBytes)
}

// mayStore reports whether a STORE command may add a member of so many bytes to its result.
func mayStore(x *Execution, result *keyspace.Dict, bytes int) bool {
	trees := touches(result)
	return x.MayCopy(bytes) && x.MayAllocate(trees*memberBytes) && x.MayWork(trees*storeSteps)
}

// mayRemove reports whether the command may delete, replace or rename an object.
func mayRemove(x *Execution, o *keyspace.Object) bool {
	return o.List == nil || x.MayWork(x.DeliveryRows(o.Name)*deliverySteps)
}

// mayTakeReturned reports whether the command may take so many items from a list, each of which
// may have been given out before.
func mayTakeReturned(x *Execution, k *keyspace.List, items uint64) bool {
	returned := k.Slots() + k.JobRows() + x.ReturnedItems(k.Name(), int(items))
	return x.MayWork(min(returned, int(items)) * deliverySteps)
}

// mayBeginRuns reports whether the command may begin so many runs of ages in a list, or in nil.
func mayBeginRuns(x *Execution, k *keyspace.List, count uint64) bool {
	return k == nil || k.ExtraRuns() < runsPerStep ||
		x.MayWork(min(int(count), k.ExtraRuns())*k.ExtraRuns()/runsPerStep)
}

// mayRewriteJob reports whether the command may move or replace one item, which may have a job.
func mayRewriteJob(x *Execution, k *keyspace.List) bool {
	bytes := k.DetailBytes(1)
	return bytes == 0 || x.MayWork(deliverySteps) && x.MayAllocate(bytes)
}

// mayVisit reports whether a search may go on to the next item. Returned items are in a tree.
func mayVisit(x *Execution, k *keyspace.List) bool {
	return k.Slots() == 0 || x.MayWork(visitSteps)
}
