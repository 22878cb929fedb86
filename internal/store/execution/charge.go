package execution

// WorkUnit is a unit in which a command pays for CPU time. Each unit has a limit of its own (see
// Limits), and all units convert to steps for the limit on the total.
type WorkUnit uint8

const (
	// Steps is the unit of the setting max_script_steps. It measures work that has a fixed price.
	Steps WorkUnit = iota
	// Cost is the unit of Editor.Cost: about one byte that is read, compared or hashed.
	Cost
	// Members counts lookups, insertions and deletions in hashes, sets, sorted sets and streams.
	Members
)

// ByteUse is the purpose for which a command needs memory.
type ByteUse uint8

const (
	// Stored bytes stay in the keyspace after the command.
	Stored ByteUse = iota
	// Temporary bytes are freed when the operation ends. They must fit into the remaining memory, but
	// are not deducted from it.
	Temporary
	// Copied bytes belong to a stored value that the command writes again, as APPEND does.
	Copied
	// Returned bytes are one element of the reply.
	Returned
)

// The conversion rates between the units of work.
const (
	CostPerStep     = 16 // the cost, or the bytes of a reply, that count as one step
	WalkCostPerStep = 2  // the cost that counts as one step in a scan of the names
	MemberSteps     = 40 // the steps for touching one member
	returnSteps     = 4  // the steps for each element of a reply

	// SearchCost is added to Editor.Cost for each touched member. A batch has a limit on its cost, so
	// one batch can run only a few commands that touch the maximum number of members.
	SearchCost = 128
)

// ChargeWork charges an amount of work, and reports whether the command may go on. If not, the
// caller replies with TooManyMembers for Members, and with TooCostly for the other units.
func (x *Execution) ChargeWork(unit WorkUnit, amount int) bool {
	if x.Stream != nil {
		return !x.Stream.Stopped()
	}
	switch unit {
	case Cost:
		// Unlike the other units, cost counts even if it exceeds the limit.
		x.Cost += amount
		if x.ScansNames {
			x.steps += amount / WalkCostPerStep
		}
		if x.Cost > x.limit.baseCost && !x.hasSteps(0) {
			return false
		}
		return !x.Overdrawn(0)

	case Members:
		membersLeft := max(x.limit.baseMembers-x.touchedMembers, 0)
		if amount > membersLeft && !x.hasSteps(amount*MemberSteps) {
			return false
		}
		x.touchedMembers += amount
		x.Cost += amount * SearchCost
		return !x.Overdrawn(0)

	default: // Steps
		if !x.Rules.StepPrices {
			return true
		}
		if x.steps+amount > x.limit.baseSteps && !x.hasSteps(amount) {
			return false
		}
		x.steps += amount
		return true
	}
}

// ChargeBytes charges memory, and reports whether the command may go on. If not, the caller replies
// with ResultsTooLarge for Returned, and with TooCostly for the other uses.
func (x *Execution) ChargeBytes(use ByteUse, bytes int) bool {
	switch use {
	case Returned:
		return x.chargeReplyElement(bytes)

	case Copied:
		x.OutOfMemory = bytes > x.limit.copiedBytes-x.CopiedBytes
		if x.OutOfMemory {
			return false
		}
		x.CopiedBytes += bytes
		return x.ChargeWork(Cost, bytes)

	default: // Stored or Temporary
		x.OutOfMemory = x.Rules.StepPrices && bytes > x.memoryLeft
		if x.OutOfMemory {
			return false
		}
		if use == Stored {
			x.memoryLeft -= bytes
		}
		return true
	}
}

// RefundSteps gives back steps that the command has paid in advance and has not needed.
func (x *Execution) RefundSteps(steps int) {
	if x.Rules.StepPrices {
		x.steps -= steps
	}
}

// StepsUsed returns the command's work outside scripts, with all units converted to steps.
func (x *Execution) StepsUsed() int {
	return x.Cost/CostPerStep + x.touchedMembers*MemberSteps + x.steps
}

// StepsLeft returns the steps that the command may still use. It bounds work that can only be
// charged afterwards, such as matching a pattern.
func (x *Execution) StepsLeft() int {
	withinBase := (x.limit.baseCost - x.Cost) / CostPerStep
	withinTotal := x.limit.totalSteps - x.StepsUsed() - int(x.Scripts.SharedSteps)
	return max(withinBase, withinTotal, 0)
}

// hasSteps reports whether the request stays below its total step limit after adding extra steps.
func (x *Execution) hasSteps(extra int) bool {
	return x.StepsUsed()+int(x.Scripts.SharedSteps)+extra < x.limit.totalSteps
}
