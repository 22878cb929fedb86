package sim

import (
	"math"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
)

// hasQuota reports whether the cluster has a small max_data_bytes, and its nodes compare their
// states often. It takes no random number, so the other seeds run as they would without it.
func (w *world) hasQuota() bool {
	return w.story == nil && w.Options.application == nil && w.Options.Seed%7 == 6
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

// sizedStore is the model of the store with a size. The model knows nothing of overheads, so the
// size comes from a real store that applies the same log and is never restored from a snapshot. A
// replica that counts differently after a restart refuses other writes than the model does.
type sizedStore struct {
	*model.Store
	counter *store.Store
}

func (s sizedStore) Apply(ctx *statemachine.Context, command []byte) []byte {
	counted := *ctx
	if ctx.Trial { // a node gives every trial an allowance, so that the store can undo it
		counted.Allowance = math.MaxInt32
	}
	if s.counter.Apply(&counted, command); counted.OverQuota {
		ctx.OverQuota, ctx.Steps = true, counted.Steps
		return nil
	}
	return s.Store.Apply(ctx, command)
}

func (s sizedStore) Expire(ctx *statemachine.Context) {
	s.counter.Expire(new(*ctx))
	s.Store.Expire(ctx)
}

func (s sizedStore) Traits() statemachine.Traits {
	t := s.Store.Traits()
	t.Expire, t.Bytes, t.ExemptByKind = s.Expire, s.counter.BytesAt, s.counter.ExemptByKind
	return t
}
