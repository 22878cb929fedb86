package store_test

import (
	"math/rand/v2"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// Prefetch gets commands before they are checked, so also malformed ones.
func TestPrefetchChangesNothing(t *testing.T) {
	const names = 10_000
	s, random := store.New(), rand.New(rand.NewPCG(1, 2))
	ctx := &statemachine.Context{Settings: api.DefaultSettings(), Version: api.ClusterVersion}
	argument := func(i int) any { return []func(int) any{putArgument, pushArgument}[i%2](i) }
	for i := range 2 * names { // the second pass fills the index
		ctx.Op++
		s.Apply(ctx, dispatch.Operations.Encode(nil, argument(i%names)))
	}
	requests := make([]api.Request, 1000)
	for i := range requests {
		load := commandLoad{argument: argument, steps: 1 + random.IntN(2)*random.IntN(100)}
		command := load.encode(func() int { return random.IntN(2 * names) })
		if requests[i].Command = command; i%3 == 0 {
			requests[i].Command = command[:random.IntN(len(command))]
		}
	}
	before := s.Hash()
	for len(requests) > 0 {
		covered := s.Prefetch(requests)
		if covered < 1 || covered > 32 {
			t.Fatalf("Prefetch has covered %d of %d requests", covered, len(requests))
		}
		requests = requests[covered:]
	}
	if s.Hash() != before {
		t.Error("the hash has changed")
	}
}
