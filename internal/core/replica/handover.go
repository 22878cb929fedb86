package replica

import (
	"cmp"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// handOver transfers the leadership to the best other voter, if this leader has little disk space
// (space.go) or lags in applying the log (lag.go).
func (r *Replica) handOver() {
	l := r.lead
	if l == nil {
		return
	}
	// The new leader's api.Space must be below needed (a higher value is a fuller disk). Transfers
	// need a backoff between them, because each stops proposals for up to an election timeout.
	needed, backoffMs := api.SpaceLow, 2*r.config.RetryMs
	if r.lagsAsLeader() {
		needed, backoffMs = api.SpaceNone, max(backoffMs, r.config.ApplyTimeoutMs/5)
	} else if r.space.own < api.SpaceLow {
		return
	}
	if r.handedAt > 0 && r.now-r.handedAt < backoffMs {
		return
	}
	s := r.Status()
	quiet := int(r.config.RetryMs / max(1, r.config.TickMs))
	able := slices.DeleteFunc(slices.Clone(s.Progress), func(p raft.Progress) bool {
		peer := l.peers[p.ID]
		// Assume the worst: the peer's applier may have hung ever since its last report of its lag.
		mayBeBehind := r.exceeds(peer.lagMs+r.now-max(l.since, peer.reportedAt), 1)
		return p.ID == r.config.ID || !s.Members.IsVoter(p.ID) || p.QuietTicks > quiet ||
			peer.space >= needed || mayBeBehind || r.space.own < api.SpaceLow && r.keptPace(peer)
	})
	if len(able) == 0 || !r.prepareTransfer() {
		return
	}
	// Prefer the voter that was offered the leadership longest ago, so that the voters are tried in
	// turn. A transfer may fail for a reason that the voter's reports do not show.
	best := slices.MaxFunc(able, func(a, b raft.Progress) int {
		return cmp.Or(cmp.Compare(l.peers[b.ID].offeredAt, l.peers[a.ID].offeredAt),
			cmp.Compare(a.Match, b.Match))
	})
	peer := l.peers[best.ID]
	r.handedAt, peer.offeredAt = r.now, r.now
	l.peers[best.ID] = peer
	_ = r.Engine().Transfer(best.ID) // it fails if this node no longer leads, or already hands over
}

// prepareTransfer reports whether a planned transfer of the leadership may begin; see
// Config.PrepareTransfer.
func (r *Replica) prepareTransfer() bool {
	return r.config.PrepareTransfer == nil || r.config.PrepareTransfer()
}
