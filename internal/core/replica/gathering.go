package replica

// minGathered is the smallest number of requests that a gathering waits for. With fewer, a shared
// entry saves too little to risk a delay of lingerMs.
const minGathered = 8

// gathering is a wait for the callers that have just been answered (linger.go).
type gathering struct {
	until    uint64 // monotonic ms; 0: there have been no replies since the last requests left
	expected int    // the number of requests that were in progress
}

// begin starts a gathering, when callers have been answered.
func (g *gathering) begin(now uint64, expected int) {
	g.until = now + lingerMs
	g.expected = expected
}

// missing returns how many more requests to wait for, if so many have arrived.
func (g *gathering) missing(now uint64, arrived int, isEager bool) int {
	if now >= g.until || g.expected < minGathered || isEager {
		return 0
	}
	return max(0, min(g.expected, maxHeld)-arrived)
}

// end is called when the requests leave.
func (g *gathering) end() { g.until = 0 }
