package drystonetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/service/application"
)

// Upgrade tests that the release to can replace the release from in a rolling upgrade.
//
// It runs random histories of the old release's operations on both releases. While old nodes are
// members, the new release must return the same results for writes, reach the same state, and
// restore the old release's snapshots. Then the state is upgraded ([drystone.App.Upgrade]), which
// must be deterministic. From there the new release is tested as in [Check], with the invariants.
//
// Inputs are generated as in Check. A changed rule is found only if an input reaches it, so use
// [Inputs] to cover both sides of it. Any panic fails the test, so also use Inputs to avoid the
// calls that panic in the old release. Test the new rule itself with [NewMachine], which also
// reveals a missing App.Upgrade.
//
// Upgrade also compares the types of the state and of the inputs. It logs a warning for each change
// that could stop a node, whether or not a history runs into it; `go test -v` shows these.
//
// Keep the old release's functions, or a copy of them, for as long as you support upgrades from it.
// If the state and its operations have their own package, the test can import a copy of it.
func Upgrade[Old, New any](
	t *testing.T, from *drystone.App[Old], to *drystone.App[New], invariants ...func(*New) error,
) {
	t.Helper()
	before, after := underTest(from), underTest(to)
	after.RoundsFloats = true
	for _, finding := range after.TypeChanges(before) {
		t.Log("warning: " + finding)
	}
	seen, seenLater := newTally(before), newTally(after)
	seen.when, seenLater.when = "before the upgrade", "after the upgrade"
	for _, o := range before.Operations {
		seenLater.excused[o.Name] = true // only those that are new must be done after the upgrade
	}
	histories(t, []*tally{seen, seenLater}, func(r *rand.Rand) {
		t.Helper()
		old, later := newRun(t, before, r, seen), newRun(t, after, r, seenLater)
		old.upgrade()
		old.told = later
		old.isSplit = after.SplitsStateWithoutVersion(before)
		for range 2 { // a node with the new release may begin with a snapshot of any time
			later.now = later.restored(old.saved()())
			old.steps(r.IntN(stepsMost / 2))
		}
		later.at, later.draws, later.calls = old.at, old.draws, old.calls
		later.holds = allHold(invariants)
		later.upgrade()
		later.calls = append(later.calls, "the upgrade")
		later.steps(r.IntN(stepsMost / 2))
	})
}

// useVersion is the advice for a release that changes what a write or the timer does.
const useVersion = "During a rolling upgrade, old and new nodes must behave the same. " +
	"Put the new behavior behind `if ctx.Version >= N`, and declare that version with " +
	"App.Upgrade(N, nil): it takes effect when all nodes run the new release."

// same has the new release do what the old one did, which led to a state that saved returns. It
// returns how they differ.
func (h *run) same(
	what string, read bool, reply []byte, saved func() []byte, do func(*application.Machine) []byte,
) string {
	got, panicked := h.guarded(h.now, do)
	switch {
	case panicked != "":
		return what + " panics in the new release: " + panicked
	case read: // it runs on one node, and may answer as that likes
	case !bytes.Equal(got, reply) && !isRefusal(got) && onlyAdds(got, reply) != nil:
		return fmt.Sprintf("%s has a different result in the new release: %s. Tag a new field of a "+
			"result with `json:\",omitzero\"`, and leave it zero until ctx.Version reaches the new "+
			"release's version. %s", what, areNew(onlyAdds(got, reply)), useVersion)
	case !bytes.Equal(got, reply):
		return what + " has a different result in the new release.\n\told: " + shown(reply) +
			"\n\tnew: " + shown(got) + "\n" + useVersion
	}
	old := h.restored(saved())
	if field, differ := h.now.Differ(old); differ {
		return fmt.Sprintf("after %s, the field %s of the state differs from the old release. %s", what,
			field, useVersion)
	}
	if h.now.Due() != old.Due() {
		return "after " + what + ", the timer returns a different duration than in the old release. " +
			useVersion
	}
	return ""
}

func areNew(fields []string) string {
	if len(fields) == 1 {
		return "its field " + fields[0] + " is new"
	}
	return "its fields " + strings.Join(fields, " and ") + " are new"
}

// onlyAdds returns the fields that a result has beside those of an old one, by their names; nil: it
// differs in something else, too.
func onlyAdds(reply, old []byte) []string {
	var now, before any
	if len(reply) == 0 || len(old) == 0 || reply[0] != old[0] ||
		json.Unmarshal(reply[1:], &now) != nil || json.Unmarshal(old[1:], &before) != nil {
		return nil
	}
	added := map[string]bool{}
	if !covers(now, before, added) {
		return nil
	}
	return slices.Sorted(maps.Keys(added))
}

// covers says whether a value in JSON is equal to an old one, but for members that are new. It adds
// their names.
func covers(now, old any, added map[string]bool) bool {
	switch now := now.(type) {
	case map[string]any:
		old, ok := old.(map[string]any)
		for name, value := range now {
			if was, had := old[name]; !had {
				added[name] = true
			} else if !covers(value, was, added) {
				return false
			}
		}
		for name := range old {
			_, has := now[name]
			ok = ok && has
		}
		return ok
	case []any:
		old, ok := old.([]any)
		if !ok || len(now) != len(old) {
			return false
		}
		for i := range now {
			if !covers(now[i], old[i], added) {
				return false
			}
		}
		return true
	}
	return now == old
}
