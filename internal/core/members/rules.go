package members

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
)

// Rules lists the membership features that a cluster version allows, so that other code can test a
// field instead of comparing versions.
type Rules struct {
	Version       uint64 // the applied cluster version; 0 before the first entry
	Names         bool   // the roster has names and non-voters, and waiting nodes can be added
	Confirmations bool   // the roster has Entry.Confirmed
	Founding      bool   // a hello may have a list of founders

	// Required is the version that a joiner must support. It may be above Version, because the leader
	// may have raised the version in an entry that is not applied yet.
	Required uint64
	// NamesSoon is set if Names may be about to become true: the cluster is new, or the leader has
	// raised the version far enough in an entry that may not be applied yet.
	NamesSoon bool
	// NamedReplacements is set if a request to replace a member must name the member's incarnation.
	// Only release 0.1 sends such requests without one.
	NamedReplacements bool
}

// RulesOf returns the rules of the cluster version that a node has applied, or that a release
// supports.
func RulesOf(version uint64) Rules { return LeaderRules(version, version) }

// LeaderRules returns the rules for a leader. applied is the cluster version that the leader has
// applied, and required is the version that a joiner must support.
func LeaderRules(applied, required uint64) Rules {
	return Rules{
		Version:           applied,
		Names:             applied >= api.NamesSince,
		Confirmations:     applied >= api.ConfirmationsSince,
		Founding:          applied >= api.FoundingSince,
		Required:          required,
		NamesSoon:         applied == 0 || required >= api.NamesSince,
		NamedReplacements: required > 1,
	}
}

// TooEarly returns the refusal for a request that needs member names or non-voters, in a cluster
// whose version does not allow them yet.
func (r Rules) TooEarly() *Refusal {
	return Refuse(api.CodeNeedsUpgrade, "non-voters and names of members need cluster version %d, "+
		"but this cluster is at version %d: upgrade all nodes, and run them without --hold-upgrades",
		api.NonVotersSince, max(1, r.Version))
}

// FormatOutdated describes a node whose release supports too low a cluster version.
func FormatOutdated(node, supports, required uint64) string {
	return fmt.Sprintf("node %d runs an older drystone that supports cluster version %d, but this "+
		"cluster is at version %d. Start node %[1]d with the release that the other nodes run",
		node, max(1, supports), required)
}
