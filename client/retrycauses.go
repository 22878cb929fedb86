package client

import (
	"cmp"
	"slices"
)

// failure is the latest error of a call at one endpoint.
type failure struct {
	err      *Error
	outdated bool // a node has sent err, and has not responded to a later attempt
}

// urgency orders the causes of a failed call: the highest must be fixed first.
type urgency int

const (
	urgencyUnreachable urgency = iota
	urgencySilent
	urgencyCertificate
	urgencyOtherCluster
	urgencyUnanswered // a write was sent, and got no response
	urgencyOldRelease
	urgencyNotDrystone
	urgencyTLSRequired
	urgencyDraining
	urgencyBootstrapping
	urgencyQuarantined
	urgencyOutdated
	urgencyRefused
	urgencyNoLeader // the repair of a single node needs a majority
	urgencyNoSpace  // full disks can be why there is no leader
	urgencyDecided  // the cluster has a leader, so a node that reports none is only cut off
)

var urgencyOfCode = map[string]urgency{
	CodeOtherCluster: urgencyOtherCluster, codeNotFound: urgencyOldRelease,
	CodeNotDrystone: urgencyNotDrystone, codeTLSRequired: urgencyTLSRequired,
	codeDraining: urgencyDraining, codeBootstrapping: urgencyBootstrapping,
	codeQuarantined: urgencyQuarantined, codeNoLeader: urgencyNoLeader, "no_space": urgencyNoSpace,
	codeNotReady: urgencyDecided, codeTableFull: urgencyDecided, codeWindowFull: urgencyDecided,
	"too_many_sessions": urgencyDecided, "too_many_fences": urgencyDecided,
}

func (f failure) urgency() urgency {
	u, listed := urgencyOfCode[f.err.Code]
	switch {
	case listed:
	case f.err.Status != 0:
		u = urgencyRefused
	case f.err.Outcome == OutcomeUnknown:
		u = urgencyUnanswered
	case f.err.isEndpointUnusable:
		u = urgencyCertificate
	case f.err.Code == CodeNoAnswer:
		u = urgencySilent
	}
	if f.outdated {
		return min(u, urgencyOutdated)
	}
	return u
}

// failures has one failure for each endpoint that a call has tried.
type failures []failure

// add records an error. A node's answer, or an unknown outcome, is not replaced by later silence.
func (fs *failures) add(err *Error) {
	i := slices.IndexFunc(*fs, func(f failure) bool { return f.err.source == err.source })
	if i < 0 {
		*fs = append(*fs, failure{err: err})
		return
	}
	f := &(*fs)[i]
	if err.Status == 0 && (f.err.Status != 0 || f.err.Outcome == OutcomeUnknown) {
		f.outdated = true
		return
	}
	*f = failure{err: err}
}

// mostUrgent returns the error whose cause must be fixed first. The order in which the endpoints
// were tried has no effect on its code. fs must not be empty.
func (fs failures) mostUrgent() *Error {
	return slices.MaxFunc(fs, func(a, b failure) int {
		return cmp.Or(cmp.Compare(a.urgency(), b.urgency()), cmp.Compare(a.err.Code, b.err.Code))
	}).err
}

// mayLackMajority reports whether the only nodes that responded are out of service themselves,
// while other endpoints did not respond.
func (fs failures) mayLackMajority() bool {
	cause := fs.mostUrgent()
	return slices.Contains([]string{codeDraining, codeBootstrapping, codeQuarantined}, cause.Code) &&
		slices.ContainsFunc(fs, func(f failure) bool { return f.err.Status == 0 })
}
