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
	"github.com/drystone-store/drystone/internal/application"
)

// Upgrade checks that a new release of an application can take the place of an old one, node by
// node. It runs random histories of the old release in both. While old nodes take part, the new
// release must give the same answers to writes, come to the same state, and open what the old one
// has saved. Then the state is upgraded (App.Upgrade), which must come out the same on all nodes.
// From there the new release goes on as in Check, and the invariants must hold.
//
// Operations are called as Check does. A changed rule is found only if an input reaches it: give
// Inputs on both sides of it.
//
// Keep the old release's functions, or a copy of them, for as long as somebody may upgrade from it.
func Upgrade[Old, New any](
	t *testing.T, from *drystone.App[Old], to *drystone.App[New], invariants ...func(*New) error,
) {
	t.Helper()
	before, after := underTest(from), underTest(to)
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

// waits says how a release changes what is done, and when.
const waits = "Old nodes do it the old way. So do it the new way `if ctx.Version >= N`, and declare that " +
	"version with App.Upgrade(N, nil): it comes when all nodes have the new release."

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
		return fmt.Sprintf("%s has another answer in the new release: %s. Tag a new field of a result "+
			"with `json:\",omitzero\"`, and leave it zero at first. %s", what, areNew(onlyAdds(got, reply)),
			waits)
	case !bytes.Equal(got, reply):
		return what + " has another answer in the new release.\n\told: " + shown(reply) + "\n\tnew: " +
			shown(got) + "\n" + waits
	}
	old := h.restored(saved())
	if field, differ := h.now.Differ(old); differ {
		return fmt.Sprintf("after %s, the field %s of the state is not as in the old release. %s", what,
			field, waits)
	}
	if h.now.Due() != old.Due() {
		return "after " + what + ", the timer returns another time than in the old release. " + waits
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
