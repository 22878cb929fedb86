package storeload

import (
	"math"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
)

// sizedStore adds a size in bytes to the model of the store. The model does not track overheads, so
// the size comes from a real store, counter, which applies the same log and is never restored from
// a snapshot. If a replica counts differently after a restart, it refuses different writes than the
// model, and the run fails.
type sizedStore struct {
	*model.Store
	counter *store.Store
}

func (s sizedStore) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	counted := *ctx
	s.AtQuota = ctx.Settings.AtQuota(s.counter.BytesAt(ctx.Version))
	if ctx.Trial { // as on a node, a first attempt gets an allowance, so that it can be undone
		counted.Allowance = math.MaxInt32
	}
	outcome := s.counter.Apply(&counted, command)
	if outcome.Refusal == statemachine.OverQuota {
		return statemachine.Outcome{Refusal: statemachine.OverQuota, Steps: outcome.Steps}
	}
	return s.Store.Apply(ctx, command)
}

func (s sizedStore) Expire(ctx *statemachine.Context) statemachine.Outcome {
	s.counter.Expire(ctx)
	return s.Store.Expire(ctx)
}

func (s sizedStore) Traits() statemachine.Traits {
	t := s.Store.Traits()
	t.Expiry.Expire = s.Expire
	t.Quota = s.counter.Traits().Quota
	t.Raised = func(ctx *statemachine.Context, from uint64) {
		s.counter.Traits().Raised(ctx, from)
		s.Raised(ctx, from)
	}
	return t
}
