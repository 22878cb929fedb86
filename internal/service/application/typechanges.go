package application

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// TypeChanges compares the types of this release with those of an earlier one. It returns a message
// for each change that may stop a node which reads the earlier release's log or snapshots, or which
// compares its state with a node of that release.
func (a *App) TypeChanges(old *App) (findings []string) {
	for _, before := range old.Operations {
		now := a.Operation(before.Name)
		if now == nil || before.Read {
			continue
		}
		for _, change := range before.input.Shape().ChangesTo(now.input.Shape()).Refused {
			findings = append(findings, fmt.Sprintf("in the input of %s, %s: a node stops if its log "+
				"has a call that the new type cannot hold", before.Name, change))
		}
	}
	changes := a.stateChanges(old)
	for _, change := range changes.Refused {
		findings = append(findings, fmt.Sprintf("in the state, %s: a node stops if its snapshot has "+
			"a value that the new type cannot hold", change))
	}
	if len(changes.Split) > 0 {
		findings = append(findings, fmt.Sprintf("in the state, a struct type is split at %s: a node "+
			"stops if the old and the new type share a pointer or a Go map in its snapshot",
			strings.Join(changes.Split, " and ")))
	}
	regrouped := append(changes.Split, changes.Merged...)
	if len(regrouped) > 0 && a.comparesContentWith(old) {
		findings = append(findings, fmt.Sprintf("in the state, a struct type is split or merged at "+
			"%s, which changes the state's hash: declare a new version with App.Upgrade, or the new "+
			"nodes stop as diverged", strings.Join(regrouped, " and ")))
	}
	return findings
}

// stateChanges compares the state's type in the old release with its type in this release. It
// returns no changes if either release saves the state with its own code (App.Freeze).
func (a *App) stateChanges(old *App) exact.Changes {
	if old.stateErr != nil || a.stateErr != nil || old.Freeze != nil || a.Freeze != nil {
		return exact.Changes{}
	}
	return old.stateType.Shape().ChangesTo(a.stateType.Shape())
}

// comparesContentWith reports whether nodes of this release and nodes of the old release compare
// their states by Machine.ContentHash. They do if this release has no App.Hash, and both have the
// same version.
func (a *App) comparesContentWith(old *App) bool {
	return a.Hash == nil && a.Version() == old.Version()
}

// SplitsStateWithoutVersion reports whether this release has split a struct type of the state into
// several types (see exact.Changes) without declaring a new version or App.Hash. The split changes
// Machine.ContentHash, so old and new nodes would seem to have diverged.
func (a *App) SplitsStateWithoutVersion(old *App) bool {
	return len(a.stateChanges(old).Split) > 0 && a.comparesContentWith(old)
}

// ContentHash returns the built-in hash of the whole state, or 0 if the state cannot be saved.
func (m *Machine) ContentHash() uint64 {
	hash, _ := m.app.stateType.Freeze(m.state).Hash()
	return hash
}
