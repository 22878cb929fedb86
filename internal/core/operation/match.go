package operation

import (
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// Match is a precondition on an object, like If-Match in HTTP: the object must be missing, be
// present, or have a certain revision. If the precondition fails, the operation changes nothing.
type Match struct {
	Code      uint64     // one of the codes below
	Revisions []Revision // if Code is codeList: the accepted revisions, in ascending order
}

// Revision is the version of an object: the number of the request that last changed it. Executed
// requests are numbered from 1 (statemachine.Context.Op).
type Revision uint64

// The codes of a Match. They are stored in the log.
const (
	codeAnything = iota
	codeMissing
	codePresent
	codeRevision // codeRevision+n requires revision n

	codeList = math.MaxUint64 // a list of revisions follows; see api.MatchListsSince
)

// The preconditions that do not name a revision.
var (
	Anything = Match{Code: codeAnything}
	Missing  = Match{Code: codeMissing}
	Present  = Match{Code: codePresent}
)

// MostRevision is the highest possible revision.
const MostRevision = 1 << 62

// MatchRevision returns the precondition that an object has one of the given revisions. They are
// sorted and deduplicated, so that a retry encodes to the same command. A Match with two or more
// revisions needs cluster version api.MatchListsSince.
func MatchRevision(ops ...uint64) Match {
	ops = slices.Compact(slices.Sorted(slices.Values(ops)))
	switch len(ops) {
	case 0:
		return Match{Code: codeRevision} // revision 0 does not exist, so nothing matches
	case 1:
		return Match{Code: codeRevision + ops[0]}
	}
	m := Match{Code: codeList}
	for _, op := range ops {
		m.Revisions = append(m.Revisions, Revision(op))
	}
	return m
}

// Record encodes or decodes the precondition.
func (m *Match) Record(r *codec.Record) {
	if r.Uvarint(&m.Code); m.Code == codeList {
		codec.List(r, &m.Revisions)
	}
}

// Record encodes or decodes the revision.
func (v *Revision) Record(r *codec.Record) { r.Uvarint((*uint64)(v)) }

// Met reports whether an object satisfies the precondition, given whether it exists and its current
// revision.
func (m Match) Met(found bool, revision uint64) bool {
	switch m.Code {
	case codeAnything:
		return true
	case codeMissing:
		return !found
	case codePresent:
		return found
	case codeList:
		return found && slices.Contains(m.Revisions, Revision(revision))
	}
	return found && m.Code == codeRevision+revision
}
