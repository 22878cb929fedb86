package redis

import (
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// These prices apply to the commands of a script in every cluster version.
const (
	readSteps    = 20   // for each operation that reads
	writeSteps   = 50   // for each operation that writes
	walkSteps    = 500  // for each operation that scans the names
	MoveSteps    = 16   // for each item that an edit of a list moves
	NumeralSteps = 3000 // to parse a number that is hard to round; see IsHardNumeral
	CostPerStep  = execution.CostPerStep
)

// These prices apply under Rules.StepPrices, to work and memory that Editor.Cost does not cover. A
// command pays before it does the work. Each charge function below, except ChargeParsing, reports
// whether the command may go on. In the comments, a returned item is an item that was delivered,
// and has come back to its list.
//
// A limit on steps bounds the running time only if all steps take a similar time. So `make prices`
// (BenchmarkWorstInputs) fails if a command's time per step is over ten times that of an empty Lua
// loop.
const (
	NameSteps     = 120  // for each name that a command sets, deletes or gives a deadline
	LookUpSteps   = 20   // for each name that DEL does not find, and each digest of SCRIPT EXISTS
	deliverySteps = 150  // for each lease or returned item that is deleted or moved
	PageSteps     = 1000 // for starting a scan, which must find the first name of each type
	StoreSteps    = 40   // for each member that a STORE command adds, per tree (see TreeCount)
	SourceSteps   = 40   // for each input of a set operation, which copies small (packed) sets
	VisitSteps    = 10   // for each name that a scan visits; see also chargeVisit
	SortSteps     = 40   // for each member that ZUNION, ZINTER or ZDIFF returns
	drawSteps     = 80   // for each member of SPOP
	turnSteps     = 600  // for each next job of a job group that enters a list; see chargeTurns

	runsPerStep = 3 // one step pays for copying this many arrival times; see chargeNewRuns

	// A tree with more than cachedMembers members does not fit into the CPU cache, so each change of
	// it costs uncachedSteps extra.
	cachedMembers = 4096
	uncachedSteps = 30

	memberBytes    = 80  // for each new member, per tree (see TreeCount), besides its content
	DrawBytes      = 48  // for each member of a random sample without repetitions
	sourceBytes    = 160 // for each input of ZUNION, ZINTER or ZDIFF, until the command ends
	SortBytes      = 128 // for each member that ZUNION, ZINTER or ZDIFF holds for its reply
	GroupCopyBytes = 384 // for each consumer group or consumer that COPY copies, plus PendingBytes
)

// SurchargeOf returns the steps that an operation costs in a script or a MULTI, in addition to its
// PriceOf.
func SurchargeOf(o *execution.Operation) int {
	switch execution.KindOf(o) {
	case native.KindPutKey, native.KindIncrKey, kindSetKey, KindTakeKey, kindAppend, KindExpire:
		return NameSteps
	case kindRename:
		return 2 * NameSteps
	case kindScan, kindScanType:
		return PageSteps
	}
	return 0
}

// chargeChange charges the surcharge for adding or deleting members in a large tree. The caller has
// already charged the members themselves.
func chargeChange(x *Execution, d *keyspace.Dict, members int) bool {
	return d.Len()+members <= cachedMembers ||
		x.ChargeWork(execution.Steps, members*TreeCount(d)*uncachedSteps)
}

// chargeAdd charges like chargeChange, plus a fixed amount of memory for each new member. It does
// not charge for the members' own bytes, because the size of the request bounds them.
func chargeAdd(x *Execution, d *keyspace.Dict, members int) bool {
	return chargeChange(x, d, members) &&
		x.ChargeBytes(execution.Stored, members*TreeCount(d)*memberBytes)
}

// ChargeStore charges for adding a member of the given size to the result of a STORE command.
func ChargeStore(x *Execution, result *keyspace.Dict, bytes int) bool {
	trees := TreeCount(result)
	return x.ChargeBytes(execution.Copied, bytes) &&
		x.ChargeBytes(execution.Stored, trees*memberBytes) &&
		x.ChargeWork(execution.Steps, trees*StoreSteps)
}

// ChargeRemoval charges for deleting, replacing or renaming an object. This is free except for a
// list, where the command must visit each lease, and each item that has come back from a lease.
func ChargeRemoval(x *Execution, o *keyspace.Object) bool {
	return o.List == nil || x.ChargeWork(execution.Steps, x.DeliveryRows(o.Name)*deliverySteps)
}

// chargeDeliveries charges for the extra records that must be updated when the given number of
// items leave the list k. An item may have one record of its earlier deliveries, and another for
// its unique name.
func chargeDeliveries(x *Execution, k *keyspace.List, items uint64) bool {
	returned := k.Slots() + k.JobRows() + x.ReturnedItems(k.Name(), int(items))
	records := min(returned, int(items)) + min(k.WaitingNames(), int(items))
	return x.ChargeWork(execution.Steps, records*deliverySteps)
}

// chargeTurns charges for the jobs that enter the list k because of the edit c. Removing a job of a
// job group lets the group's next job, which was held back (parked), enter the list. That job is
// copied, and may be far larger than the removed one.
func chargeTurns(x *Execution, k *keyspace.List, c keyspace.Edit) bool {
	if k.Parked() == 0 {
		return true
	}
	for bytes := range x.Successors(k, c) {
		if !x.ChargeWork(execution.Steps, turnSteps) || !x.ChargeBytes(execution.Copied, bytes) {
			return false
		}
	}
	return true
}

// chargeNewRuns charges for adding count runs to the list k, which may be nil. A list records the
// ages of its items as runs: ranges of items with the same arrival time. Adding a run copies the
// existing runs.
func chargeNewRuns(x *Execution, k *keyspace.List, count uint64) bool {
	return k == nil || k.ExtraRuns() < runsPerStep ||
		x.ChargeWork(execution.Steps, min(int(count), k.ExtraRuns())*k.ExtraRuns()/runsPerStep)
}

// chargeJobRewrite charges for moving or replacing the job details of one item, if the list has
// any.
func chargeJobRewrite(x *Execution, k *keyspace.List) bool {
	bytes := k.DetailBytes(1)
	return bytes == 0 ||
		x.ChargeWork(execution.Steps, deliverySteps) &&
			x.ChargeBytes(execution.Stored, bytes)
}

// chargeVisit charges extra for visiting one item of k during a search. The charge applies only if
// k has return slots, because it then keeps the items that have come back from leases in a tree.
func chargeVisit(x *Execution, k *keyspace.List) bool {
	return k.Slots() == 0 || x.ChargeWork(execution.Steps, VisitSteps)
}

// PriceOf returns an operation's fixed price in steps, and the amount of Editor.Cost that counts as
// one further step.
func PriceOf(o *execution.Operation) (steps, cost int) {
	switch kind := execution.KindOf(o); {
	case kind == kindScan, kind == kindScanType, kind == kindCount, kind == KindFlush,
		kind == kindFlushAll:
		return walkSteps, execution.WalkCostPerStep
	case o.Read:
		return readSteps, CostPerStep
	}
	return writeSteps, CostPerStep
}

// ChargeParsing calls charge with the steps for each argument that is expensive to parse as a
// number (IsHardNumeral). It considers only the commands that take scores or timeouts: those whose
// name begins with z, and blocking commands.
func (c *Command) ChargeParsing(arguments [][]byte, charge func(steps int)) {
	if c.Name[0] != 'z' && c.Flags&Blocking == 0 {
		return
	}
	for _, argument := range arguments {
		if IsHardNumeral(argument) {
			charge(NumeralSteps + len(argument))
		}
	}
}

// IsHardNumeral reports whether an argument may be a number whose rounding needs arbitrary
// precision, because it has many digits or a three-digit exponent.
func IsHardNumeral(argument []byte) bool {
	const maxEasyBytes = 25
	exponent := len(argument)
	for i, b := range argument {
		switch {
		case b == 'e' || b == 'E', i == exponent && (b == '+' || b == '-'):
			exponent = i + 1
		case (b < '0' || b > '9') && strings.IndexByte("+-.(_"+Spaces, b) < 0:
			return false
		}
	}
	return len(argument) > maxEasyBytes || len(argument)-exponent > 2
}
