package client

// decision is what the error of one attempt means for its call.
type decision int

const (
	retryCall    decision = iota // try the next endpoint, and this one again in the next round
	dropEndpoint                 // try the next endpoint, and never this one again
	keepWaiting                  // the operation blocks: resend it at once, with a long wait
	endCall                      // begin no further attempt
)

// decide returns what an error means for a call. awaitsUpgrade reports whether the call still waits
// for the cluster to raise its version.
func decide(k *call, err *Error, awaitsUpgrade bool) decision {
	switch {
	case err.Refused:
		return endCall
	case !k.repeatable() && err.Outcome != OutcomeNotApplied:
		return endCall
	case err.Code == codeNotReady && k.byName:
		return keepWaiting
	case err.Code == codeNotFound && (k.byName || k.streams):
		return dropEndpoint // a node with a later release may have the route
	case err.Code == codeNeedsUpgrade && !awaitsUpgrade:
		return endCall
	case err.Code == codeTableFull && k.makesRoom:
		return endCall
	case err.Code == codeNoSpace && k.failsAtQuota:
		return endCall
	case err.isEndpointUnusable, err.Code == CodeOtherCluster:
		return dropEndpoint
	case err.isRetryable():
		return retryCall
	case err.Code == CodeNotDrystone:
		return dropEndpoint
	}
	return endCall
}

// holdsForAllAttempts reports whether an error is the result of the whole call, regardless of how
// the call's other attempts end.
func holdsForAllAttempts(k *call, err *Error) bool {
	return !k.write || err.Refused || err.Outcome == OutcomeApplied ||
		err.Code == codeKeyReused || err.Code == codeFenced
}
