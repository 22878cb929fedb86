package model

import (
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
)

// RedisDrawer draws operations of store.Redis for tests that compare a store with this model.
type RedisDrawer struct {
	Below func(n int) int // returns a random number from 0 to n-1
	Name  func() string
	Value func() []byte
	// Now and Op are about the Unix time in ms and the op that the operation will meet.
	Now, Op uint64
}

func oneOf[T any](d *RedisDrawer, all ...T) T { return all[d.Below(len(all))] }

// Draw returns an encoded query, or an encoded command. Every declared operation can be drawn.
func (d *RedisDrawer) Draw(read bool) []byte {
	for {
		if o := d.operation(); o.Read == read {
			return d.encode(o)
		}
	}
}

// operation draws an operation. Pushes are frequent, so that there are lists, and flushes are rare.
func (d *RedisDrawer) operation() *store.Operation {
	o := oneOf(d, store.Redis.All...)
	if d.Below(5) == 0 || o.Name == "flush" && d.Below(4) > 0 {
		return store.Redis.Named("push")
	}
	return o
}

func (d *RedisDrawer) encode(o *store.Operation) []byte {
	return store.Redis.Encode(nil, d.argument(o.Value(o.New())))
}

// argument draws a value of the same type as zero.
func (d *RedisDrawer) argument(zero any) any {
	yes := func() bool { return d.Below(2) == 0 }
	end := func() store.End { return oneOf(d, store.Top, store.Bottom) }
	index := func() int64 { return int64(d.Below(9) - 4) }
	few := func() uint64 { return uint64(d.Below(3)) }
	match := func() operation.Match {
		return oneOf(d, operation.Anything, operation.Anything, operation.Missing, operation.Present)
	}
	switch zero.(type) {
	case store.Push:
		return store.Push{Stack: d.Name(), Values: d.several(d.Value), End: end(), MustExist: few() == 0}
	case store.Pop:
		return store.Pop{Stack: d.Name(), End: end(), Count: few()}
	case store.PopAny:
		return store.PopAny{Stacks: d.names(), End: end(), Count: 1 + few()}
	case store.Move:
		return store.Move{From: d.Name(), To: d.Name(), FromEnd: end(), ToEnd: end()}
	case store.Trim:
		return store.Trim{Stack: d.Name(), Start: index() / 2, Stop: index()}
	case store.Remove:
		return store.Remove{Stack: d.Name(), Value: d.Value(), End: end(), Count: few()}
	case store.SetItem:
		return store.SetItem{Stack: d.Name(), Index: index(), Value: d.Value()}
	case store.Insert:
		return store.Insert{Stack: d.Name(), Pivot: d.Value(), Value: d.Value(), Below: yes()}
	case store.Range:
		return store.Range{Stack: d.Name(), Start: index(), Stop: index()}
	case store.Find:
		return store.Find{
			Stack: d.Name(), Value: d.Value(), End: end(), Skip: few(), Count: few(), MaxItems: 3 * few(),
		}
	case store.PutKey:
		ttl := oneOf[operation.Duration](d, 0, 0, 1, 100)
		return store.PutKey{Key: d.Name(), Value: d.Value(), Match: match(), TTL: ttl}
	case store.SetKey:
		return store.SetKey{
			Key: d.Name(), Value: d.Value(), Match: match(), Expiry: d.expiry(), Get: yes(),
		}
	case store.SetKeys:
		c := store.SetKeys{Keys: d.names(), IfAbsent: yes()}
		for range c.Keys {
			c.Values = append(c.Values, d.Value())
		}
		return c
	case store.TakeKey:
		return store.TakeKey{Key: d.Name(), Expiry: d.expiry()}
	case store.Append:
		return store.Append{Key: d.Name(), Value: oneOf(d, []byte("1"), []byte("x"), nil)}
	case store.IncrKey:
		return store.IncrKey{Key: d.Name(), By: index()}
	case store.IncrFloat:
		return store.IncrFloat{Key: d.Name(), By: []byte(oneOf(d, "1", "-0.5", "2.50", "x"))}
	case store.Decide: // a decision takes its name for good
		return store.Decide{Name: oneOf(d, d.Name(), "d", "d", "d", "d", "d"), Value: d.Value()}
	case store.GetDecision:
		return store.GetDecision{Name: oneOf(d, d.Name(), "d")}
	case store.GetString:
		return store.GetString{Key: d.Name()}
	case store.DeleteKey:
		return store.DeleteKey{Key: d.Name()}
	case store.Delete:
		return store.Delete{Keys: d.names()}
	case store.Expire:
		condition := store.ExpireIf(1<<d.Below(8)) & (2*store.IfEarlier - 1)
		return store.Expire{Name: d.Name(), Expiry: d.expiry(), If: condition}
	case store.Rename:
		return store.Rename{From: d.Name(), To: d.Name(), IfAbsent: yes()}
	case store.Describe:
		return store.Describe{Name: d.Name()}
	case store.Scan:
		return store.Scan{
			Prefix: oneOf(d, "", "", d.Name()[:1]), Cursor: oneOf(d, 0, store.CursorOf(d.Name())),
			From: oneOf(d, "", "", d.Name()), Pattern: []byte(oneOf(d, "*", "*", d.Name()+"*", "?[0-2]")),
			Strings: few() > 0, Lists: few() > 0, Count: few(),
		}
	case store.Count:
		return store.Count{Prefix: oneOf(d, "", d.Name()[:1])}
	case store.Exec:
		return d.exec(false)
	case store.ReadExec:
		return store.ReadExec{Exec: d.exec(true)}
	}
	return zero // it has no arguments
}

func (d *RedisDrawer) exec(readOnly bool) (c store.Exec) {
	for range d.Below(2) * d.Below(3) {
		since := d.Op - min(d.Op, uint64(d.Below(20)))
		c.Watched = append(c.Watched, store.Watch{Name: d.Name(), Op: since})
	}
	for steps := d.Below(5); len(c.Steps) < steps; {
		o := d.operation()
		if o.Name != "exec" && o.Name != "readExec" && (o.Read || !readOnly) {
			c.Steps = append(c.Steps, d.encode(o))
		}
	}
	c.Pipelined = !readOnly && c.Watched == nil && d.Below(2) == 0
	return c
}

func (d *RedisDrawer) expiry() store.Expiry {
	e := store.Expiry{Mode: store.ExpiryMode(d.Below(4)), Ms: oneOf[int64](d, -1, 1, 100, 100, 5000)}
	if e.Mode == store.At {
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
