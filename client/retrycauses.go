package client

import (
	"cmp"
	"slices"
)

// failure is the latest error of a call at one endpoint.
type failure struct {
	err      *Error
	outdated bool // err is a node's answer or an unknown outcome, and a later attempt got no response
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
	urgencyNoLeader // outranks one node's fault, whose repair needs a majority
	urgencyNoSpace  // outranks a missing leader, which full disks can cause
	urgencyDecided  // the error proves that there is a leader, so no_leader is one node's fault
)

var urgencyOfCode = map[string]urgency{
	CodeOtherCluster: urgencyOtherCluster, codeNotFound: urgencyOldRelease,
	CodeNotDrystone: urgencyNotDrystone, codeTLSRequired: urgencyTLSRequired,
	codeDraining: urgencyDraining, codeBootstrapping: urgencyBootstrapping,
	codeQuarantined: urgencyQuarantined, codeNoLeader: urgencyNoLeader, codeNoSpace: urgencyNoSpace,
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

// add records err as the latest failure at its endpoint. But if err got no response, it does not
// replace a node's earlier answer or an unknown outcome, and only marks that failure as outdated.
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
