package execution

// Budget bounds the work, the memory and the reply of one command. The two protocols use it
// differently:
//
//   - An HTTP operation works first, and stops early when Fits or Overdrawn report a limit. If its
//     cost exceeds the allowance, the store rolls it back.
//   - A Redis operation calls ChargeWork and ChargeBytes before it changes anything, because it can
//     be part of a pipeline, which is not rolled back when one operation fails. Call SetLimits
//     first.
type Budget struct {
	allowance int // the limit that the command's batch puts on Editor.Cost; 0 means no limit
	limit     thresholds

	// These fields count the resources that the command has used. One more counter, Editor.Cost,
	// belongs to the keyspace, which adds to it directly.
	steps          int // work that neither Editor.Cost nor touchedMembers covers
	touchedMembers int
	CopiedBytes    int // the size of the stored values that the command has written again
	memoryLeft     int // the bytes that the command may still allocate
	returnedBytes  int // the size of the elements in a Redis reply
	// replyBytesLeft is how many more bytes the reply may have. It is negative if the reply's first
	// value alone exceeded the size limit.
	replyBytesLeft int
	largestElement int // the largest element so far, in bytes; tracked only if MayStretch
	Scripts        Scripts

	// OutOfMemory is set if the last charge for a copy or for memory exceeded the memory limit.
	OutOfMemory bool
	// ScansNames is set for an operation that scans the names of the keyspace, such as SCAN. Its cost
	// is also charged as steps, at the rate WalkCostPerStep.
	ScansNames bool
	// InScript is set for the operations of a script.
	InScript bool
	// InTransaction is set for the commands of a MULTI.
	InTransaction bool
	// AllOrNothing makes a pop fail at a limit, instead of taking fewer items than Redis would.
	AllOrNothing bool

	// Stream is set for a read of a frozen copy of the store. Such a read does not delay the log, so
	// its work and its reply have no limits.
	Stream *Stream
}

// Stream receives the reply of a read element by element. It is unrelated to Redis's stream type.
type Stream struct {
	Each    func(element []byte) bool // receives an element, and reports whether to continue
	Stopped func() bool               // reports whether the client has stopped reading
}

// Limits describes how much a Redis request may use.
type Limits struct {
	// Cost is the base limit on Editor.Cost: the amount that the request may use whatever the value of
	// Steps. The base limits on members, steps, copies and memory are proportional to Cost.
	Cost int
	// Steps limits the request's total work, converted to steps. As long as the total is below Steps,
	// the request may exceed the base limits on cost, members and steps.
	Steps int
	// MemoryBytes, unless it is 0, raises the base limits on memory and copies.
	MemoryBytes int
	// ReplyBytes is the size limit of the reply.
	ReplyBytes int
	// StretchReply lets the reply exceed ReplyBytes for one oversized element; see Headroom.
	StretchReply bool
}

// thresholds holds the limits on the counters of a Budget. Charging never changes these limits.
type thresholds struct {
	// Each unit of work (see WorkUnit) has a base limit. A request may exceed a base limit as long as
	// all its work, converted to steps, stays below totalSteps.
	baseCost, baseMembers, baseSteps int
	totalSteps                       int

	copiedBytes int
	// unstretchedReply is the reply's size limit before it is raised for an oversized element (see
	// Headroom). It is 0 if the limit may not be raised.
	unstretchedReply int
	scriptMemory     int // the memory limit of the running script, in bytes
}

const (
	// costPerCopy divides the cost limit to give the limit on copied bytes. That limit is lower
	// because a copy takes memory as well as time: watchers receive each copied value.
	costPerCopy = 10

	// CostPerMember divides the cost limit to give the limit on touched members. Finding one member in
	// a large tree takes as long as copying this many bytes.
	CostPerMember = 8192

	// minMemory is the number of bytes that a write may allocate, however low max_script_bytes is.
	minMemory = 32 << 20
)

// SetLimits sets the limits for the rest of the command. The cost and the steps that the command
// has already used count towards the new limits.
func (b *Budget) SetLimits(limits Limits) {
	b.limit = thresholds{
		baseCost:    limits.Cost,
		baseMembers: b.touchedMembers + limits.Cost/CostPerMember,
		baseSteps:   limits.Cost / WalkCostPerStep,
		totalSteps:  limits.Steps,
		copiedBytes: max(limits.Cost/costPerCopy, limits.MemoryBytes/2),
	}
	b.CopiedBytes = 0
	b.returnedBytes = 0
	b.replyBytesLeft = limits.ReplyBytes
	b.memoryLeft = min(limits.Cost, minMemory)
	if limits.MemoryBytes != 0 {
		b.memoryLeft = max(limits.MemoryBytes, minMemory)
	}
	if limits.StretchReply {
		b.AllowStretch(limits.ReplyBytes)
	}
}

// Overdrawn reports whether the command's cost plus extraCost exceeds the allowance of its batch.
// An overdrawn command can stop at once, because the store rolls it back.
func (x *Execution) Overdrawn(extraCost int) bool {
	return x.allowance > 0 && x.Cost+extraCost > x.allowance
}

// ExceedsLimits reports whether the code means that the command ran out of budget.
func (c Code) ExceedsLimits() bool {
	return c == ResultsTooLarge || c == TooCostly || c == TooManyMembers
}
