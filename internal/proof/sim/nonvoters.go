package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/raft"
)

// nonVoters is the property that a member is a non-voter exactly if it joined as one, with this or
// an earlier data directory, and no operator has promoted it.
const nonVoters = "Non-Voters"

var (
	markNonVoter         = newMark("non-voter")          // a non-voter was admitted
	markNonVoterPromoted = newMark("non-voter promoted") // by an operator
	markNonVoterReplaced = newMark("non-voter replaced") // by an operator, or by a repair
)

// role is the checker's record of a node ID's role, across all data directories with that ID.
type role struct {
	nonVoter bool
	promoted bool // it was a non-voter, and is now a voter
	asked    bool // an operator has asked to promote it
}

// drawNonVoter reports whether this start has --non-voter. Half of the machines that come after the
// founders join with that flag. An existing member gets it at random, which must not change its
// role.
func (h *server) drawNonVoter(opened storage.Startup) bool {
	w := h.world
	if w.story != nil {
		return h.record.nonVoter
	}
	if w.program(h.index) < api.NonVotersSince {
		return false
	}
	chance := random{w.Options.Seed<<24 + uint64(h.index)<<16}
	if opened.Identity.Cluster != "" || h.record.repaired {
		chance = random{chance.next() + uint64(h.boot)}
		return chance.below(2) == 0
	}
	isJoiner := h.index >= w.plan.nodes && h.founders == nil && !slices.Contains(w.careless.doubles, h)
	h.record.nonVoter = isJoiner && chance.below(2) == 0
	return h.record.nonVoter
}

// checkRoles is called when the configuration now is committed after was. It updates the role that
// each member should have, voter or non-voter, and checks that the roster agrees.
func (c *checker) checkRoles(was, now *configuration, at raft.Index) {
	w := c.world
	for _, id := range now.All() {
		r := c.roles[id]
		held, _ := now.Roster.Holder(uint64(id))
		if !members.IsMember(was.Members, uint64(id)) {
			w.reachIf(r.nonVoter, markNonVoterReplaced)
			r.nonVoter = r.nonVoter || c.askedAsNonVoter[held.Incarnation] && !r.promoted
			if r.nonVoter {
				w.reach(markNonVoter)
				w.challengeRole(id)
			}
		}
		if r.nonVoter && now.IsVoter(id) {
			if !r.asked {
				w.fail(nonVoters, "entry %d makes the non-voter n%d a voter, unasked", at, id)
			}
			w.reach(markNonVoterPromoted)
			r = role{promoted: true}
			w.challengeRole(id)
		}
		c.roles[id] = r
		if held.NonVoter != r.nonVoter {
			w.fail(nonVoters, "entry %d has n%d as a non-voter: %t, but it should be %t", at, id,
				held.NonVoter, r.nonVoter)
		}
	}
}

// challengeRole may soon promote, replace or damage a member whose role has just been set. The
// random faults, which choose among all members, would seldom hit this member.
func (w *world) challengeRole(id raft.NodeID) {
	if w.story != nil {
		return
	}
	r := &w.operators.random
	w.disturb(r.spread(2*second), func() {
		machines, l := w.machinesOf(w.check.latest()), w.leader()
		at := slices.IndexFunc(machines, func(h *server) bool { return h.id == id })
		if at < 0 || l == nil {
			return
		}
		switch h := machines[at]; {
		case w.plan.every[faultRot] > 0 && r.below(2) == 0:
			w.strike(faultRot, h)
		case !w.strikes(churn):
		case w.check.roles[id].nonVoter && r.below(2) == 0:
			l.asked(api.AdminRequest{Op: api.AdminPromote, Node: uint64(id)}, 3000)
		case r.below(2) == 0:
			w.wipe(h)
			l.asked(api.AdminRequest{Op: api.AdminReplace, Node: uint64(id)}, 3000)
		}
	})
}

// checkConfirmations checks that a configuration that a leader appends marks a non-voter as
// confirmed only after it has joined.
func (c *checker) checkConfirmations(h *server, f *configuration) {
	for _, e := range f.Roster {
		if e.Confirmed && c.directories[e.Incarnation].cluster == "" {
			h.fail(nonVoters, "confirms n%d before it has joined", e.Node)
		}
	}
}

// blamedNonVoter checks the status of a degraded node. If the status gives an unresponsive
// non-voter as its reason, blamedNonVoter returns a description of that mistake, and otherwise "".
func blamedNonVoter(s *api.Status) string {
	for _, m := range s.Members {
		if !m.Voter && strings.Contains(s.Reason, fmt.Sprintf("node %d is not responding", m.ID)) {
			return "that node is not a voter"
		}
	}
	return ""
}

// hasItsRole reports whether a member has reached its final role. It must be a voter, or else a
// non-voter that is confirmed and not under repair.
func (w *world) hasItsRole(f *configuration, h *server) bool {
	if w.check.roles[h.id].nonVoter {
		held, _ := f.Roster.Holder(uint64(h.id))
		return held.Confirmed && (!h.record.repaired || h.record.repairEnded)
	}
	return f.IsVoter(h.id)
}
