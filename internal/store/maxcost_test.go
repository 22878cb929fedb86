package store_test

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// drawMetered draws a command of either protocol, often one with a bound on its cost.
func drawMetered(d *model.RedisDrawer) []byte {
	put := func() any {
		return native.PutKey{Key: d.Name(), Value: d.Value(), TTL: operation.Duration(d.Below(20))}
	}
	push := func() any { return native.Push{Stack: d.Name(), Values: [][]byte{d.Value(), d.Value()}} }
	end := keyspace.End(d.Below(2))
	switch d.Below(10) {
	case 0:
		return native.Operations.Encode(nil, put())
	case 1:
		return native.Operations.Encode(nil, push())
	case 2:
		return native.Operations.Encode(nil, native.Pop{Stack: d.Name(), End: end, Count: 1})
	case 3:
		reserve := native.Reserve{Stack: d.Name(), End: end, LeaseMs: uint64(1 + d.Below(50))}
		return native.Operations.Encode(nil, reserve)
	case 5:
		return native.Operations.Encode(nil, native.ReserveMany{
			Stacks: []string{d.Name(), d.Name(), d.Name()}, Count: uint64(1 + d.Below(5)),
			Each: native.Reserve{End: end, LeaseMs: 20},
		})
	case 6:
		hash := redis.Typed{Name: d.Name(), Type: keyspace.Hash}
		set := redis.SetMembers{Typed: hash, Elements: [][]byte{d.Value(), d.Value()}}
		return redis.Operations.Encode(nil, set)
	case 4:
		return redis.Operations.Encode(nil, redis.Exec{Steps: steps(put(), push(), put(), put())})
	}
	return d.Draw(false)
}

// A command whose allowance is its bound gets no checkpoint. It must have the effect, the cost and
// the reply that it has without an allowance.
func TestMaxCostIsAnUpperBound(t *testing.T) {
	for version := uint64(3); version <= api.ClusterVersion; version++ {
		r := rand.New(rand.NewPCG(version, 0))
		d := &model.RedisDrawer{
			Below: r.IntN, Version: version,
			Name: func() string {
				return strings.Repeat(string(rune('a'+r.IntN(4))), []int{1, keyspace.MaxNameBytes}[r.IntN(2)])
			},
			Value: func() []byte { return make([]byte, []int{0, 10, 1024, 5000}[r.IntN(4)]) },
		}
		free, metered, bounded := store.New(), store.New(), 0
		ctx := statemachine.Context{Settings: api.DefaultSettings(), Now: 1}
		for i := range 10_000 {
			if ctx.Version = version; i%500 < 100 {
				ctx.Version = 3 // items return into the deque, and long values stay in their rows
			}
			if ctx.LogTime++; r.IntN(20) == 0 {
				free.Expire(new(ctx))
				metered.Expire(&ctx)
			}
			ctx.Op++
			cmd, own := drawMetered(d), ctx
			bound := metered.MaxCost(&own, cmd)
			if bound < keyspace.UnknownCost {
				own.Allowance, bounded = max(bound, 1), bounded+1
			}
			want, got := free.Apply(&ctx, cmd), metered.Apply(&own, cmd)
			if ctx.Cost > bound || own.Cost != ctx.Cost || !bytes.Equal(got, want) ||
				metered.Hash() != free.Hash() {
				t.Fatalf("version %d, command %d, %s: it costs %d, and %d with an allowance of %d",
					version, i, store.WriteOf(cmd).Name, ctx.Cost, own.Cost, bound)
			}
		}
		if bounded < 4000 {
			t.Errorf("version %d: only %d commands have a bound", version, bounded)
		}
	}
}
