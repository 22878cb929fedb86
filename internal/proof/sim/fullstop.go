package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// In some seeds the cluster begins below the floor (api.MinClusterVersion). All its machines then
// stop at once, and start with this release, as the upgrade of such a cluster requires. They come
// back one by one, so the first leader often has to raise the version while a member is down.
//
// Before the stop, the machines run today's code at a lower version. They write the entries of that
// version, but send today's messages.

var markFullStop = newMark("full stop") // a cluster with entries below the floor was upgraded

// fullStop is the state of a cluster's upgrade from below the floor.
type fullStop struct {
	isDone   bool
	lastTerm raft.Term // the last term in which a leader below the floor has proposed an entry
}

// beginsBelowFloor reports whether a run has a full stop. One seed in nine does, unless its plan
// has a focus or was made by a test.
func (w *world) beginsBelowFloor() bool {
	return w.Options.Seed%9 == 3 && w.plan.trials && w.Options.Scenario == "" && w.story == nil
}

// versionBelowFloor returns the cluster version of all machines before the full stop. It is at
// least the last version without lists of commands, which a seed with such lists always has. The
// simulator's clients and its check of the wall clock need the features of that version.
func (w *world) versionBelowFloor() uint64 {
	const lowest = api.ListsSince - 1
	if w.sendsLists() {
		return lowest
	}
	return lowest + mix(w.Options.Seed, 0)%(api.MinClusterVersion-lowest)
}

func (h *server) isBelowFloor() bool { return h.knows < api.MinClusterVersion }

// planFullStop schedules the upgrade of a cluster below the floor, for the second quarter of the
// safety phase.
func (w *world) planFullStop() {
	if !slices.ContainsFunc(w.hosts, (*server).isBelowFloor) {
		return
	}
	chance := random{w.Options.Seed << 37}
	quarter := w.Options.Duration.Microseconds() / 4
	w.always(chance.between(quarter, 2*quarter), func() {
		w.fullStop.isDone = true
		w.reachIf(w.truth.SettingsSet, markFullStop)
		for _, h := range w.hosts {
			h.installRelease()
		}
	})
}

// checkFloor checks, after an entry with requests was applied, that no leader with the floor has
// proposed it for an older version.
func (t *truth) checkFloor(e *raft.Entry) {
	if w := t.world; t.Version < api.MinClusterVersion && e.Term > w.fullStop.lastTerm {
		w.fail(newerNeeded, "entry %d has new requests, but cluster version %d is below the floor",
			e.Index, t.Version)
	}
}
