package execution

// Scripts holds the state and the counters that the scripts of one request share.
type Scripts struct {
	// Trial is set during the first attempt at a request, whose low step limit keeps it from delaying
	// other clients for long.
	Trial bool
	// TrialExceeded is set when a trial reaches a limit. A write is then refused as a whole. A
	// pipeline ends before the script that reached the limit. A read runs again on a frozen copy of
	// the store.
	TrialExceeded bool
	// Changed is set if the last script has changed the store.
	Changed bool

	Steps int64 // the steps of all scripts, including their compilation
	// SharedSteps counts the steps that the scripts have used beyond a small number that each script
	// has for itself. The scripts of a MULTI share one limit on these steps.
	SharedSteps int64
	Written     int64 // the bytes that the scripts have written

	RandomDraws uint64 // counts random commands, even outside scripts, so that each gets a new seed
	Nonce       uint64 // gives each query its own random seed; 0 for a write
}

// BeginInScript resets the counters and sets the limits for one operation of a script. memoryBytes
// is the script's memory limit, or 0 if the rules do not charge operations for memory. The caller
// must restore Budget and Cost after the script.
func (x *Execution) BeginInScript(steps, maxCost, memoryBytes, replyBytes int) {
	x.Values.Reset()
	x.InScript = true
	x.Stream = nil
	x.allowance = 0
	x.limit = thresholds{
		baseCost:     maxCost,
		baseMembers:  steps/MemberSteps + 2,
		baseSteps:    steps,
		copiedBytes:  max(minMemory, memoryBytes/2),
		scriptMemory: memoryBytes,
	}
	if memoryBytes == 0 {
		x.limit.copiedBytes = min(max(maxCost, 0), 2*MaxReplyBytes)
	}

	x.Cost = 0
	x.steps = 0
	x.touchedMembers = 0
	x.CopiedBytes = 0
	x.memoryLeft = max(minMemory, memoryBytes)
	x.returnedBytes = 0
	x.replyBytesLeft = replyBytes
	x.largestElement = 0
}

// UsedInScript returns the steps and the copied bytes that were charged since BeginInScript. The
// steps do not include Editor.Cost.
func (b *Budget) UsedInScript() (steps, copiedBytes int) {
	return b.touchedMembers*MemberSteps + b.steps, b.CopiedBytes
}
