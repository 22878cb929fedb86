package sim

import "github.com/drystone-store/drystone/internal/core/api"

// hasQuota reports whether the cluster has a small max_data_bytes, and its nodes compare their
// states often. It takes no random number, so the other seeds run as they would without it.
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

// compareMs is how often the nodes compare their states. They must never find a difference.
func (w *world) compareMs() uint64 {
	if w.hasQuota() {
		return 1000
	}
	return 0
}

// progress counts the requests that the cluster has decided. A refusal for the quota is one: it
// takes a committed entry, and the model checks it. Decisions alone can fill the quota for good.
func (c *clients) progress() int { return c.acked + c.overQuota }
