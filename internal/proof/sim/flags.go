package sim

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/raft"
)

// flags are what a node is started with. They need not be those of the others, nor of its last
// start: the settings count only as long as the cluster has none, and the rest is the node's own.
type flags struct {
	settings      api.Settings
	segmentBytes  int64
	trailingBytes int
	maxInflight   int
	snapEntries   uint64
	snapBytes     int64
}

// drawFlags draws what a node is started with.
func (w *world) drawFlags() flags {
	p, r := &w.plan, &w.random
	f := p.flags
	f.trailingBytes = p.raft.TrailingBytes
	if !p.mixed {
		return f
	}
	s := &f.settings
	s.MaxValueBytes = pick(r, s.MaxValueBytes, 64, 4096, 1<<20)
	s.MaxSessions = pick(r, s.MaxSessions, 2, 4, 10_000)
	s.SessionTTLMs = pick(r, s.SessionTTLMs, 300, 2_000, 10_000, 3_600_000)
	s.RequestRetentionMs = pick(r, s.RequestRetentionMs, retentionMin, 600_000)
	if p.keyed <= 300_000 && p.inSession == 0 { // the others go on when the table is full
		s.MaxRequestsBytes = pick(r, s.MaxRequestsBytes, 32<<10, 256<<20)
	}
	f.segmentBytes = pick(r, f.segmentBytes, 16<<10, 64<<10, 256<<10)
	f.trailingBytes = pick(r, f.trailingBytes, 0, 500, 8<<10, 1<<20)
	f.maxInflight = pick(r, f.maxInflight, 4<<10, 64<<20)
	f.snapEntries = pick(r, f.snapEntries, 3, 20, 200, 100_000)
	f.snapBytes = pick(r, f.snapBytes, 1<<10, 64<<10, 1<<30)
	return f
}

// retentionMin is in ms: the least that a node is told in a seed whose clients repeat keys.
const retentionMin = 60_000

// retentionMs is how long a reply under a key is sure to be kept, in log time.
func (w *world) retentionMs() int64 {
	if !w.truth.SettingsSet { // nobody knows whose settings count
		return min(retentionMin, int64(w.plan.settings.RequestRetentionMs))
	}
	return int64(w.truth.Settings.RequestRetentionMs)
}

// In some seeds a cluster is upgraded while it runs: some machines begin with a program that knows
// an older cluster version, and any start may find the new one.

const newerNeeded = "Cluster Version" // nobody gets an entry that its program does not know

// program draws what a new machine begins with. The draws are the machine's own, so that they shift
// nobody else's.
func (w *world) program(index int) (knows uint64) {
	chance := random{w.Options.Seed*hostsMax + uint64(index)}
	fromLastRelease := beginsWithLastRelease(w.Options.Seed)
	if w.story == nil && (w.Options.Seed%3 == 0 || fromLastRelease) && chance.below(2) == 0 {
		if fromLastRelease {
			return w.plan.lastRelease()
		}
		return 1 + uint64(chance.below(api.ClusterVersion-1))
	}
	return api.ClusterVersion
}

// beginsWithLastRelease reports whether the old machines of a seed have the last release. Half of
// these seeds have Redis clients.
func beginsWithLastRelease(seed uint64) bool { return seed%9 == 0 || seed%9 == 5 }

// lastRelease returns the cluster version of those old machines. A seed with limits and without
// groups takes the last version whose limits have other rules, so that its upgrade changes them.
func (p *plan) lastRelease() uint64 {
	if p.limits && !p.jobGroups {
		return api.InheritTokensSince - 1
	}
	return api.ClusterVersion - 1
}

func (h *server) hasOldRelease() bool { return h.knows < api.ClusterVersion }

// upgrade may put the new program on a machine before it starts. Nobody brings an old one to a
// cluster that is past it.
func (h *server) upgrade() {
	chance := random{h.world.Options.Seed<<16 + uint64(h.index)<<8 + uint64(h.boot)}
	if h.world.truth.Version > h.knows || h.boot > 1 && chance.below(2) == 0 {
		h.upgraded, h.knows = h.upgraded || h.knows < api.ClusterVersion, api.ClusterVersion
	}
}

// comparesLineups reports whether a start runs a release after 0.7.
//
// A scenario is about what follows the founding. Its nodes found as in 0.7, because each further
// handshake would change the runs that the lessons and scripts have recorded.
func (h *server) comparesLineups() bool {
	w := h.world
	if w.Options.Scenario != "" || w.story != nil {
		return false
	}
	w.reachIf(h.knows == api.FoundingSince && h.listed != nil && h.boot == 1, markFounderOf07)
	return h.knows > api.FoundingSince
}

var markFounderOf07 = newMark("founder of 0.7")

// outdated is told why this node is not taken. Somebody upgrades it.
func (h *server) outdated(code wire.HelloCode) {
	if code == wire.HelloVersion && h.knows < api.ClusterVersion {
		h.installRelease()
	}
}

// installRelease gives a machine the new release, and kills its process so that it restarts.
func (h *server) installRelease() {
	h.world.trace.line(h, "is upgraded")
	h.upgraded = true
	h.knows = api.ClusterVersion
	h.crash(lifeKilled)
}

// leadersHaveVersion reports whether any node that leads from now on has applied a cluster version.
func (w *world) leadersHaveVersion(version uint64) bool {
	return w.truth.Version >= version && !slices.ContainsFunc(w.hosts, func(h *server) bool {
		return h.up && h.seen.status.Role == raft.Leader && h.state.Point().Version < version
	})
}

// raised checks that all members support the version of an entry, also those that are down.
func (c *checker) raised(at raft.Index, version uint64) {
	for _, h := range c.world.machinesOf(c.configAt(at)) {
		if h.knows < version {
			h.fail(newerNeeded, "supports version %d, but entry %d raises it to %d", h.knows, at, version)
		}
	}
}

// understood checks that a node's state is none that its program could not have.
func (c *checker) understood(h *server, at statemachine.Point) {
	if at.Version > h.knows {
		h.fail(newerNeeded, "is at entry %d, where the cluster version is %d, but its binary supports "+
			"only %d",
			at.Index, at.Version, h.knows)
	}
	if settings, _ := h.state.Settings(); settings.MaxDataBytes > 0 && h.knows < api.QuotaSince {
		h.fail(newerNeeded, "has the setting max_data_bytes, which its binary does not support")
	}
	c.world.reachIf(at.Version > 0 && h.upgraded, markRaised)
}
