package sim

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/health"
	"github.com/drystone-store/drystone/raft"
)

// honestStatus: what a node says of itself is true, and one that says that all is well can serve.
const honestStatus = "Honest Status"

// view is what a node knows of itself and of its cluster, of which it tells others.
func (h *server) view() health.View {
	if h.core == nil {
		v := h.membership.View(h.clock(), raft.Status{})
		v.Forming = cmp.Or(h.membership.Obstacle(), "it does not take part")
		return v
	}
	v, x := h.membership.View(h.clock(), h.core.Status()), &h.writer
	h.replica.Advance(h.clock())
	v.Applied, v.StaleMs = *health.StateOf(h.state), h.replica.StaleMs()
	v.LagMs = h.node.LagMs()
	v.NonVoters = h.node.NonVoterProblems()
	v.FullLearners = h.node.FullLearners()
	v.Voters = h.node.Availabilities()
	v.Disk = health.Disk{
		Name: "it", Space: h.space.Left(), Full: h.space.Full(),
		TimeoutMs: uint64(h.world.plan.raft.DiskTicks) * 10,
	}
	if x.busy {
		v.Disk.StalledMs = uint64((h.watch.now(h.world.now) - h.watch.now(x.since)) / ms)
	}
	return v
}

// says checks what a node says of itself now, and returns it.
func (c *checker) says(h *server) api.Status {
	v, wrong := h.view(), ""
	s := v.Status()
	o, led := c.leaders[raft.Term(s.Term)]
	switch {
	case s.LeaderID != 0 && (!led || c.world.hosts[o.machine].id != raft.NodeID(s.LeaderID)):
		wrong = "that node was not elected in that term"
	case s.Applied > s.Commit || s.Commit > uint64(len(c.committed)):
		wrong = "not all of those entries are committed"
	case s.Health == api.HealthOK:
		wrong = c.world.serves(h, &v)
	case s.Health == api.HealthDegraded:
		wrong = blamedNonVoter(&s)
	}
	if wrong != "" {
		h.fail(honestStatus, "reports %s (%s), leader n%d in term %d, applied %d of %d, but %s", s.Health,
			s.Reason, s.LeaderID, s.Term, s.Applied, s.Commit, wrong)
	}
	return s
}

// allSayOK reports whether all members find themselves healthy, or the model explains why not.
func (w *world) allSayOK() bool {
	tableFills := uint64(w.truth.Bytes()) > w.truth.Settings.MaxRequestsBytes/2
	return !slices.ContainsFunc(w.machinesOf(w.check.latest()), func(h *server) bool {
		switch s := w.check.says(h); s.Health {
		case api.HealthOK:
			return false
		case api.HealthDegraded:
			return !tableFills || s.Warning == ""
		case api.HealthMemoryFull:
			return !w.hasQuota() || s.Warning == ""
		}
		return true
	})
}

// checkConnected checks that a node does not count a peer as connected without a connection. A
// leader would refuse to repair that peer.
func (h *server) checkConnected(p *contact) {
	v := h.membership.View(h.clock(), raft.Status{})
	if p.in == nil && p.out == nil && v.Contact(uint64(p.id)).Connected {
		h.fail(honestStatus, "counts n%d as connected, although it has no connection to it", p.id)
	}
}

// serves says why a node cannot serve, and must have noticed by now; "" if it may.
func (w *world) serves(h *server, v *health.View) string {
	const patience = 5 * second // by the slowest clock
	switch {
	case h.core == nil || h.identity.Removed != "":
		return "it does not take part"
	case v.Disk.StalledMs > v.Disk.TimeoutMs:
		return "its disk hangs"
	case h.applier.step != 0 && (h.ticks-h.applier.since)*10 > applyTimeoutMs+second/ms:
		return "its applier hangs"
	case w.phase == phaseCore && w.healing && h.ill && w.now-max(w.phaseSince, h.halted) > patience &&
		len(w.check.latest().All()) > 1:
		for _, peer := range w.hosts {
			if peer != h && !(w.net.cut[h.index][peer.index] && w.net.cut[peer.index][h.index]) {
				return ""
			}
		}
		return "it is partitioned from all nodes"
	}
	return ""
}
