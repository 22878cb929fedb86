package execution

// Scripts is what the scripts of one request have used.
type Scripts struct {
	// Trial gives the scripts only a few steps, so that they cannot delay other clients for long. One
	// that reaches any limit sets Stopped, and is not undone by itself: a write is then refused whole,
	// a pipeline ends before that script, and a read is answered from a view.
	Trial, Stopped bool
	Changed        bool // the last script has changed something

	Steps       int64 // all, with those of compiling
	SharedSteps int64 // those that count towards the limit which the scripts of a MULTI share
	Written     int64 // bytes

	Draws uint64 // the request's random pops so far, also outside scripts
	Nonce uint64 // differs for each query, so that it draws other numbers; 0 for a write

	maxCopies int // of the current operation
	maxBytes  int // the limit on the memory of the current script
}

// BeginInScript gives an operation of a script limits of its own, and a Cost of 0. bytes is as for
// RaiseLimits. The caller must restore Budget and Cost after the script.
func (x *Execution) BeginInScript(steps, maxCost, bytes, room int) {
	x.Values.Reset()
	x.Cost, x.allowance, x.returned, x.touched, x.extraSteps, x.Stream = 0, 0, 0, 0, 0, nil
	x.maxCost, x.copies, x.room = maxCost, min(maxCost, 2*MaxReplyBytes), room
	x.members, x.maxExtraSteps = steps/MemberSteps+2, steps
	if x.InScript = true; bytes > 0 { // a lack of steps must not look like one of memory
		x.copies = minMemory
	}
	x.RaiseLimits(0, bytes)
	x.Scripts.maxCopies = x.copies
	x.Scripts.maxBytes = bytes
	x.replyLimit = 0
	x.largest = 0
}

// UsedInScript returns the steps of MayTouch and MayWork, and the bytes of MayCopy, since
// BeginInScript.
func (b *Budget) UsedInScript() (steps, copied int) {
	return b.touched*MemberSteps + b.extraSteps, b.Scripts.maxCopies - b.copies
}
