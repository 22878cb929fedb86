package store_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway/budget"
	"github.com/drystone-store/drystone/internal/protocol/watch"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

var benchValue = make([]byte, 128)

func benchName(i int) string { return fmt.Sprintf("key:%012d", i) }

func putArgument(i int) any { return native.PutKey{Key: benchName(i), Value: benchValue} }
func getArgument(i int) any { return redis.GetString{Key: benchName(i)} }

func expiringArgument(i int) any {
	hour := redis.Expiry{Mode: redis.After, Ms: 3_600_000}
	return redis.SetKey{Key: benchName(i), Value: benchValue, Expiry: hour}
}

func pushArgument(i int) any {
	return native.Push{Stack: benchName(i), Values: [][]byte{benchValue}}
}

// commandLoad is one operation on random names, all of which exist.
type commandLoad struct {
	name           string
	fill, argument func(name int) any
	names          int
	steps          int  // of a pipeline; 1: the command is alone
	http, metered  bool // metered: it has an allowance
}

var commandLoads = []commandLoad{
	{"SET", putArgument, putArgument, 10_000, 1, false, false},
	{"SET metered", putArgument, putArgument, 10_000, 1, false, true},
	{"SET pipeline", putArgument, putArgument, 10_000, 16, false, false},
	{"SET pipeline metered", putArgument, putArgument, 10_000, 16, false, true},
	{"SET million", putArgument, putArgument, 1_000_000, 1, false, false},
	{"SET million pipeline", putArgument, putArgument, 1_000_000, 16, false, false},
	{"SET EX", expiringArgument, expiringArgument, 10_000, 1, false, false},
	{"GET expiring", expiringArgument, getArgument, 10_000, 1, false, false},
	{"GET", putArgument, getArgument, 10_000, 1, false, false},
	{"GET pipeline", putArgument, getArgument, 10_000, 16, false, false},
	{"LPUSH", pushArgument, pushArgument, 1, 1, false, false},
	{"LPUSH pipeline", pushArgument, pushArgument, 1, 16, false, false},
	{"put", putArgument, putArgument, 10_000, 1, true, false},
	{"push", pushArgument, pushArgument, 1000, 1, true, false},
	{"push million", pushArgument, pushArgument, 1_000_000, 1, true, false},
}

// encode returns a command or a query, with the names that next returns.
func (l *commandLoad) encode(next func() int) []byte {
	if l.http {
		return native.Operations.Encode(nil, l.argument(next()))
	}
	var steps [][]byte
	for range l.steps {
		steps = append(steps, dispatch.Operations.Encode(nil, l.argument(next())))
	}
	switch {
	case l.steps == 1:
		return steps[0]
	case dispatch.StepOf(steps[0]).Read:
		return dispatch.Operations.Encode(nil, dispatch.ReadExec{Exec: dispatch.Exec{Steps: steps}})
	}
	return dispatch.Operations.Encode(nil, dispatch.Exec{Steps: steps, Pipelined: true})
}

// prepare fills a store that has a watch history, as on a node, and returns a function that
// executes the next request.
func (l *commandLoad) prepare() (execute func()) {
	s := store.New()
	watch.NewHub(budget.New(64<<20), 0).Attach(s)
	ctx := &statemachine.Context{
		Settings: api.DefaultSettings(), Version: api.ClusterVersion, Op: 1 << 22,
		LogTime: 86_400_000, Now: 1_800_000_000_000,
	}
	for i := range l.names {
		ctx.Op++
		s.Apply(ctx, dispatch.Operations.Encode(nil, l.fill(i)))
	}
	random := rand.New(rand.NewPCG(1, 2))
	requests := make([][]byte, max(l.names, 10_000)/l.steps)
	for i := range requests {
		requests[i] = l.encode(func() int { return random.IntN(l.names) })
	}
	do, next := s.Apply, 0
	if store.WriteOf(requests[0]) == nil {
		do = s.Query
	}
	execute = func() {
		if ctx.Op++; l.metered {
			ctx.Allowance = api.SmallReply + 2*len(requests[next])
		}
		do(ctx, requests[next])
		next = (next + 1) % len(requests)
	}
	for range max(len(requests), 500_000/l.steps) { // until the history is full, and the heap too
		execute()
	}
	return execute
}

// BenchmarkCommand reports what the store takes for one command, also if it is a step of a
// pipeline.
func BenchmarkCommand(b *testing.B) {
	for _, l := range commandLoads {
		var execute func()
		b.Run(l.name, func(b *testing.B) {
			if execute == nil {
				execute = l.prepare()
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += l.steps {
				execute()
			}
		})
	}
}
