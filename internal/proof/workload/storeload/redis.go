package storeload

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// drawRedis draws an operation of the Redis protocol, on the same names that the operations of the
// HTTP API use.
func (s *Store) drawRedis(stack int, read bool) []byte {
	now := s.log.Context()
	d := model.RedisDrawer{
		Below: s.Below, Now: now.Now, Op: now.Op, Version: s.log.Version,
		Name: func() string {
			name := pick(s, s.Names[stack], s.Names[s.Below(s.Stacks)])
			return pick(s, name, name, nameFor("key", name), "other "+name)
		},
		Value: func() []byte { return pick(s, s.Value(), strconv.AppendInt(nil, int64(s.Below(3)), 10)) },
	}
	return d.Draw(read)
}

// sortedQueue is the sorted set for which clients wait. Some of these clients also pass the name of
// the awaited stack as a second sorted set. That tests that they do not consume the wake-ups that
// are meant for pops of the stack.
const sortedQueue = "sorted queue"

// drawForQueue draws a write that fills, or takes from, one of the two objects for which clients
// wait: the stack queue, and sortedQueue. waits reports whether the client should block. Some pops
// also name the list "empty", which no client fills.
func (s *Store) drawForQueue(queue string) (command []byte, waits bool) {
	push := native.Push{Stack: queue, Values: [][]byte{s.Value()}}
	pop := native.Pop{Stack: queue, Count: 1, End: keyspace.Bottom}
	both := dispatch.Exec{Steps: [][]byte{
		dispatch.Operations.Encode(nil, push), dispatch.Operations.Encode(nil, pick[any](s, push, pop)),
	}}
	command = dispatch.Operations.Encode(nil, pick[any](s, push, both, pop,
		redis.Move{From: s.Names[0], To: queue},
		redis.Move{From: queue, To: "moved"},
		redis.PopAny{Stacks: [][]byte{[]byte("empty"), []byte(queue)}, Count: 1},
		redis.PopAny{Stacks: [][]byte{[]byte(queue), []byte("empty")}, Count: 2}))
	if s.log.Version >= api.TypesSince && s.Below(3) == 0 {
		add := redis.AddScored{
			Name: sortedQueue, Members: push.Values, Scores: redis.Scores{}.With(float64(s.Below(3))),
		}
		sets := [][]byte{[]byte(sortedQueue), []byte(pick(s, sortedQueue, queue))}
		take := redis.PopScored{Sets: sets, Count: 1}
		command = dispatch.Operations.Encode(nil, pick[any](s, add, take))
	}
	if s.log.Version >= api.ScriptsSince && s.Below(6) == 0 {
		command = s.drawWakingScript(queue)
	}
	names := s.Awaited(command).Names
	return command, len(names) > 0 && names[0] != s.Names[0] && s.Below(10) > 0
}
