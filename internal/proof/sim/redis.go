package sim

import (
	"bytes"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// In a third of the seeds, every other client uses the operations of the Redis protocol, on the
// same names as the others.

// speaksRedis takes no random number, so the other seeds run as they would without it.
func (c *clients) speaksRedis(op *operation) bool {
	w := c.world
	return w.Options.Seed%3 == 2 && op.client%2 == 0 && w.story == nil && !w.plan.stacksOnly &&
		w.truth.Version >= api.RedisSince
}

func (c *clients) drawRedis(op *operation) {
	r, t := &c.random, &c.world.truth
	op.redis = true
	if op.stack == c.world.plan.stacks {
		c.drawForQueue(op)
		return
	}
	now := t.Context()
	d := model.RedisDrawer{
		Below: r.below, Now: now.Now, Op: now.Op, Version: t.Version,
		Name: func() string {
			name := pick(r, c.names[op.stack], c.names[r.below(c.world.plan.stacks)])
			return pick(r, name, name, nameFor("key", name), "other "+name)
		},
		Value: func() []byte { return pick(r, c.value(), strconv.AppendInt(nil, int64(r.below(3)), 10)) },
	}
	op.command = d.Draw(op.read)
}

// sortedQueue is the sorted set for which clients wait. Some also wait for a sorted set under the
// name of the stack, and must not take the wake-ups of its pops.
const sortedQueue = "sorted queue"

// drawForQueue draws a write that fills the stack for which clients wait, or waits for it. No
// client fills the other list that some wait for.
func (c *clients) drawForQueue(op *operation) {
	r, queue := &c.random, c.names[op.stack]
	push := native.Push{Stack: queue, Values: [][]byte{c.value()}}
	pop := native.Pop{Stack: queue, Count: 1, End: keyspace.Bottom}
	both := redis.Exec{Steps: [][]byte{
		redis.Operations.Encode(nil, push), redis.Operations.Encode(nil, pick[any](r, push, pop)),
	}}
	op.command = redis.Operations.Encode(nil, pick[any](r, push, both, pop,
		redis.Move{From: c.names[0], To: queue},
		redis.Move{From: queue, To: "moved"},
		redis.PopAny{Stacks: [][]byte{[]byte("empty"), []byte(queue)}, Count: 1},
		redis.PopAny{Stacks: [][]byte{[]byte(queue), []byte("empty")}, Count: 2}))
	if c.world.truth.Version >= api.TypesSince && r.below(3) == 0 {
		add := redis.AddScored{
			Name: sortedQueue, Members: push.Values, Scores: redis.Scores{}.With(float64(r.below(3))),
		}
		sets := [][]byte{[]byte(sortedQueue), []byte(pick(r, sortedQueue, queue))}
		take := redis.PopScored{Sets: sets, Count: 1}
		op.command = redis.Operations.Encode(nil, pick[any](r, add, take))
	}
	if c.world.truth.Version >= api.ScriptsSince && r.below(6) == 0 {
		op.command = c.drawWakingScript(queue)
	}
	names := awaited(op.command)
	op.waits = len(names) > 0 && names[0] != c.names[0] && r.below(10) > 0
}

// compareDatabases checks the objects of every database of a replica against the log.
func (t *truth) compareDatabases(h *server) {
	for n, database := range t.store.Databases() {
		queries := []any{redis.Count{}}
		for name := range database.All(t.Index) {
			queries = append(queries, redis.ReadObject{Name: name, Limit: redis.PageRows})
		}
		for _, q := range queries {
			query := redis.EncodeIn(nil, n, q)
			if got, want := h.state.Query(query), t.answer(query, t.Index); !bytes.Equal(got, want) {
				h.fail(equalState, "has %+v of database %d as %s; the log says %s", q, n, inWords(got),
					inWords(want))
			}
		}
	}
}

// awaited returns the names on which a command of the store waits, if it is a blocking one.
func awaited(command []byte) []string {
	switch o := store.WriteOf(command); {
	case !o.MayWait():
		return nil
	case o.Awaited != nil:
		return o.Awaited(command)
	default:
		return o.Names(command)
	}
}
