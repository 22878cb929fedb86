package model

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// RedisDrawer draws operations of dispatch.Operations for tests that compare a store with this
// model.
type RedisDrawer struct {
	Below func(n int) int // returns a random number from 0 to n-1
	Name  func() string
	Value func() []byte
	// Now is an estimate of the Unix time in ms at which the operation will be executed. Op is an
	// estimate of the op (request number) that it will get.
	Now, Op uint64
	Version uint64 // the cluster version; operations of later versions are not drawn
}

func oneOf[T any](d *RedisDrawer, all ...T) T { return all[d.Below(len(all))] }

// Draw returns an encoded query if read is true, and otherwise an encoded command. Every declared
// operation can be drawn, with two exceptions: "return", which no client sends, and the operations
// of package handlers, which other tests compare with redis-server.
func (d *RedisDrawer) Draw(read bool) []byte {
	for {
		if o := d.operation(); o.Read == read {
			return d.encode(o)
		}
	}
}

// operation picks a random operation. It favours pushes, so that the store has lists to work on,
// and rarely picks a flush.
func (d *RedisDrawer) operation() *execution.Operation {
	o := oneOf(d, dispatch.Operations.All...)
	for o.MinVersion > max(d.Version, api.RedisSince) || !isModelled(o) {
		o = oneOf(d, dispatch.Operations.All...)
	}
	if d.Below(5) == 0 || o.Role == operation.Admin && d.Below(4) > 0 {
		return dispatch.Operations.Named("push")
	}
	// Favour scripts, because they have many cases to cover.
	if d.Version >= api.ScriptsSince && d.Below(8) == 0 {
		return dispatch.Operations.Named(oneOf(d, "eval", "eval", "eval", "readEval"))
	}
	return o
}

func isModelled(o *execution.Operation) bool {
	switch o.Name {
	case "words", "readWords", "poll", "xreadgroup", "probeGroups", "return":
		return false
	}
	return true
}

func (d *RedisDrawer) encode(o *execution.Operation) []byte {
	return dispatch.EncodeIn(nil, d.database(), d.argument(o.Value(o.New())))
}

// argument returns a random argument for an operation. zero is the zero value of the argument's
// type.
func (d *RedisDrawer) argument(zero any) any {
	yes := func() bool { return d.Below(2) == 0 }
	end := func() keyspace.End { return oneOf(d, keyspace.Top, keyspace.Bottom) }
	index := func() int64 { return int64(d.Below(9) - 4) }
	few := func() uint64 { return uint64(d.Below(3)) }
	match := func() operation.Match {
		return oneOf(d, operation.Anything, operation.Anything, operation.Missing, operation.Present)
	}
	switch zero.(type) {
	case native.Push:
		return native.Push{Stack: d.Name(), Values: d.several(d.Value), End: end(), MustExist: few() == 0}
	case native.Pop:
		return native.Pop{Stack: d.Name(), End: end(), Count: few()}
	case redis.PopAny:
		return redis.PopAny{Stacks: d.names(), End: end(), Count: 1 + few()}
	case redis.Move:
		return redis.Move{From: d.Name(), To: d.Name(), FromEnd: end(), ToEnd: end()}
	case redis.Trim:
		return redis.Trim{Stack: d.Name(), Start: index() / 2, Stop: index()}
	case redis.Remove:
		return redis.Remove{Stack: d.Name(), Value: d.Value(), End: end(), Count: few()}
	case redis.SetItem:
		return redis.SetItem{Stack: d.Name(), Index: index(), Value: d.Value()}
	case redis.Insert:
		return redis.Insert{Stack: d.Name(), Pivot: d.Value(), Value: d.Value(), Below: yes()}
	case redis.Range:
		return redis.Range{Stack: d.Name(), Start: index(), Stop: index()}
	case redis.Find:
		return redis.Find{
			Stack: d.Name(), Value: d.Value(), End: end(), Skip: few(), Count: few(), MaxItems: 3 * few(),
		}
	case native.PutKey:
		ttl := oneOf[operation.Duration](d, 0, 0, 1, 100)
		return native.PutKey{Key: d.Name(), Value: d.Value(), Match: match(), TTL: ttl}
	case redis.SetKey:
		return redis.SetKey{
			Key: d.Name(), Value: d.Value(), Match: match(), Expiry: d.expiry(), Get: yes(),
		}
	case redis.SetKeys:
		c := redis.SetKeys{Keys: d.names(), IfAbsent: yes()}
		for range c.Keys {
			c.Values = append(c.Values, d.Value())
		}
		return c
	case redis.TakeKey:
		return redis.TakeKey{Key: d.Name(), Expiry: d.expiry()}
	case redis.Append:
		return redis.Append{Key: d.Name(), Value: oneOf(d, []byte("1"), []byte("x"), nil)}
	case native.IncrKey:
		return native.IncrKey{Key: d.Name(), By: index()}
	case redis.IncrFloat:
		return redis.IncrFloat{Key: d.Name(), By: []byte(oneOf(d, "1", "-0.5", "2.50", "x"))}
	// A decision is never deleted, so mostly use the name "d", and leave the other names free.
	case native.Decide:
		return native.Decide{Name: oneOf(d, d.Name(), "d", "d", "d", "d", "d"), Value: d.Value()}
	case native.GetDecision:
		return native.GetDecision{Name: oneOf(d, d.Name(), "d")}
	case redis.Publish:
		return redis.Publish{Channel: d.Name(), Payload: d.Value()}
	case redis.GetString:
		return redis.GetString{Key: d.Name()}
	case native.DeleteKey:
		return native.DeleteKey{Key: d.Name()}
	case redis.Delete:
		return redis.Delete{Keys: d.names()}
	case redis.Expire:
		condition := redis.ExpireIf(1<<d.Below(8)) & (2*redis.IfEarlier - 1)
		return redis.Expire{Name: d.Name(), Expiry: d.expiry(), If: condition}
	case redis.Rename:
		return redis.Rename{From: d.Name(), To: d.Name(), IfAbsent: yes()}
	case redis.ListObjects, redis.ReadObject, redis.DeleteObject:
		return d.routedArgument(zero)
	case redis.Describe:
		return redis.Describe{Name: d.Name()}
	case redis.Scan:
		return redis.Scan{
			Prefix: oneOf(d, "", "", d.Name()[:1]), Cursor: oneOf(d, 0, keyspace.CursorOf(d.Name())),
			From: oneOf(d, "", "", d.Name()), Pattern: []byte(oneOf(d, "*", "*", d.Name()+"*", "?[0-2]")),
			Strings: few() > 0, Lists: few() > 0, Count: few(),
		}
	case redis.Count:
		return redis.Count{Prefix: oneOf(d, "", d.Name()[:1])}
	case dispatch.Exec:
		return d.exec(false)
	case dispatch.ReadExec:
		return dispatch.ReadExec{Exec: d.exec(true)}
	}
	return d.scriptArgument(d.sortedArgument(d.hashArgument(zero)))
}

func (d *RedisDrawer) exec(readOnly bool) (c dispatch.Exec) {
	for range d.Below(2) * d.Below(3) {
		since := d.Op - min(d.Op, uint64(d.Below(20)))
		c.Watched = append(c.Watched,
			redis.Watch{Name: d.Name(), Op: since, Database: uint64(d.database())})
	}
	// The store may end a pipeline early, once it has worked on too many members of collections. The
	// model does not count members, so steps on members are never sent as a pipeline.
	onMembers := false
	for steps := d.Below(5); len(c.Steps) < steps; {
		o := d.operation()
		if o.Name != "exec" && o.Name != "readExec" && (o.Read || !readOnly) {
			c.Steps = append(c.Steps, d.encode(o))
			onMembers = onMembers || o.MinVersion > api.RedisSince && o.Name != "publish" && !o.Scripted
		}
	}
	c.Pipelined = !readOnly && c.Watched == nil && d.Below(2) == 0 && !onMembers
	return c
}

func (d *RedisDrawer) expiry() redis.Expiry {
	e := redis.Expiry{Mode: redis.ExpiryMode(d.Below(4)), Ms: oneOf[int64](d, -1, 1, 100, 100, 5000)}
	if e.Mode == redis.At {
		e.Ms += int64(d.Now)
	}
	return e
}

func (d *RedisDrawer) several(draw func() []byte) (all [][]byte) {
	for range 1 + d.Below(3) {
		all = append(all, draw())
	}
	return all
}

func (d *RedisDrawer) names() [][]byte {
	return d.several(func() []byte { return []byte(d.Name()) })
}
