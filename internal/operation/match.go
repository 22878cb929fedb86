package operation

import (
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/codec"
)

// Match is what a caller expects of a thing: an operation that finds it otherwise does nothing.
type Match struct {
	Code      uint64     // one of the codes below
	Revisions []Revision // with codeList: any of these, in ascending order
}

// Revision is the op that changed a thing last.
type Revision uint64

// The codes of a Match. They are stored in the log.
const (
	codeAnything = iota
	codeMissing
	codePresent
	codeRevision // plus the revision

	codeList = math.MaxUint64 // from ListVersion on; a list of revisions follows
)

// What can be expected, besides revisions.
var (
	Anything = Match{Code: codeAnything}
	Missing  = Match{Code: codeMissing}
	Present  = Match{Code: codePresent}
)

// MostRevision is the highest revision that there can be.
const MostRevision = 1 << 62

// ListVersion is the cluster version from which a Match may have Revisions.
const ListVersion = 4

// MatchRevision expects a thing as one of the ops with these numbers left it. Equal sets give equal
// encodings, so a retry is the same command. Only two or more revisions need ListVersion.
func MatchRevision(ops ...uint64) Match {
	ops = slices.Compact(slices.Sorted(slices.Values(ops)))
	switch len(ops) {
	case 0:
		return Match{Code: codeRevision} // ops count from 1, so this is never met
	case 1:
		return Match{Code: codeRevision + ops[0]}
	}
	m := Match{Code: codeList}
	for _, op := range ops {
		m.Revisions = append(m.Revisions, Revision(op))
	}
	return m
}

// Record is its encoding.
func (m *Match) Record(r *codec.Record) {
	if r.Uvarint(&m.Code); m.Code == codeList {
		codec.List(r, &m.Revisions)
	}
}

// Record is its encoding.
func (v *Revision) Record(r *codec.Record) { r.Uvarint((*uint64)(v)) }

// Met says whether a thing is as it was expected. revision is the op that changed it last.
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
