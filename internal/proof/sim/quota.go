package sim

import "github.com/drystone-store/drystone/internal/core/api"

// hasQuota reports whether the cluster has a small max_data_bytes, and its nodes compare their
// states often. It draws no random number, so it does not affect the runs of other seeds.
func (w *world) hasQuota() bool {
	return w.story == nil && w.Options.Application == nil && w.Options.Seed%7 == 6
}

// firstSettings are the settings that a node proposes if it is the first leader.
func (h *server) firstSettings() api.Settings {
	s := h.flags.settings
	if h.world.hasQuota() {
		s.MaxDataBytes = 1000 << (h.world.Options.Seed % 4)
	}
	return s
}

// compareMs returns the interval at which the nodes compare their states, or 0 in a run without a
// quota. They must never find a difference.
func (w *world) compareMs() uint64 {
	if w.hasQuota() {
		return 1000
	}
	return 0
}

// progress returns the number of requests that were acknowledged, or refused because the quota was
// full. Such a refusal counts as progress, because it takes a committed entry and the model checks
// it. Otherwise a run could stall, since the values of "decide" requests can fill the quota
// permanently.
func (c *clients) progress() int { return c.acked + c.overQuota }
