package planned

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

var hashCommands = []*redis.Command{
	redis.Row("hset", -4, redis.Writes, redis.OneKey,
		planSetMembers(keyspace.Hash, false, formatSize)),
	redis.Row("hmset", -4, redis.Writes, redis.OneKey,
		planSetMembers(keyspace.Hash, false, redis.FormatOK)),
	redis.Row("hsetnx", 4, redis.Writes, redis.OneKey,
		planSetMembers(keyspace.Hash, true, formatSize)).
		NotIdempotent(),
	redis.Row("hget", 3, redis.Reads, redis.OneKey,
		planGetMembers(keyspace.Hash, true, formatFirst(writeFound))),
	redis.Row("hmget", -3, redis.Reads, redis.OneKey,
		planGetMembers(keyspace.Hash, true, formatArray(writeFound))),
	redis.Row("hexists", 3, redis.Reads, redis.OneKey,
		planGetMembers(keyspace.Hash, false, formatFirst(writeExists))),
	redis.Row("hstrlen", 3, redis.Reads, redis.OneKey,
		planGetMembers(keyspace.Hash, false, formatSize)),
	redis.Row("hdel", -3, redis.Writes, redis.OneKey, planDeleteMembers(keyspace.Hash)),
	redis.Row("hlen", 2, redis.Reads, redis.OneKey, planCountMembers(keyspace.Hash)),
	redis.Row("hgetall", 2, redis.Reads, redis.OneKey,
		planListMembers(keyspace.Hash, true, true, formatMap)),
	redis.Row("hkeys", 2, redis.Reads, redis.OneKey,
		planListMembers(keyspace.Hash, true, false, formatElements)),
	redis.Row("hvals", 2, redis.Reads, redis.OneKey,
		planListMembers(keyspace.Hash, false, true, formatElements)),
	redis.Row("hincrby", 4, redis.Writes, redis.OneKey, planHIncrBy).NotIdempotent(),
	redis.Row("hincrbyfloat", 4, redis.Writes, redis.OneKey, planHIncrByFloat).NotIdempotent(),
	redis.Row("hscan", -3, redis.Reads, redis.OneKey,
		planScanMembers(keyspace.Hash, redis.ReplyWriter.Bulk)),
}

var writeFound = orNull(redis.ReplyWriter.Bulk)

// writeExists writes 1 if a member exists, and otherwise 0. element comes from a GetMembers without
// values, which returns one byte for an existing member and no bytes for a missing one.
func writeExists(w redis.ReplyWriter, element []byte) { w.Integer(int64(len(element))) }

func formatMap(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.ChargeElements()
		f.Map(f.Elements / 2)
		f.Each(redis.ReplyWriter.Bulk)
	}
}

func planSetMembers(of keyspace.Type, ifAbsent bool, f redis.Format) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		if of == keyspace.Hash && len(a)%2 != 0 {
			p.Fail(redis.ReplyError(redis.WrongArity(p.Name).Error()))
		}
		c := redis.SetMembers{
			Typed: redis.Typed{Name: p.StringOf(a[1]), Type: of}, Elements: a[2:], IfAbsent: ifAbsent,
		}
		for i, element := range c.Elements {
			if c.IsHashValue(i) {
				p.Fail(p.Caller.CheckHashValue(len(element)))
			} else {
				p.StoredValue(element)
			}
		}
		redis.AddStep(p, c, f)
	}
}

func planListMembers(of keyspace.Type, members, values bool, f redis.Format) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.ListMembers{
			Typed: redis.Typed{Name: p.StringOf(a[1]), Type: of}, Members: members, Values: values,
		}, f)
	}
}

func planHIncrBy(p *redis.Plan, a [][]byte) {
	p.Integer(a[3])
	redis.AddStep(p, redis.IncrField{
		Name: p.StringOf(a[1]), Field: p.StringOf(p.StoredValue(a[2])), By: a[3], Float: false,
	}, func(f *redis.Formatter) {
		if r := f.Next(); r.Code == execution.NotANumber {
			f.Error("ERR hash value is not an integer")
		} else if !f.Failed(r) {
			redis.WriteDecimal(f.ReplyWriter, r.Values[0])
		}
	})
}

func planHIncrByFloat(p *redis.Plan, a [][]byte) {
	if by, _ := redis.ParseFloat(a[3]); by == nil {
		p.Fail(redis.ReplyError("ERR value is not a valid float"))
	} else if by.IsInf() {
		p.Fail(redis.ReplyError("ERR value is NaN or Infinity"))
	}
	redis.AddStep(p, redis.IncrField{
		Name: p.StringOf(a[1]), Field: p.StringOf(p.StoredValue(a[2])), By: a[3], Float: true,
	}, func(f *redis.Formatter) {
		switch r := f.Next(); {
		case r.Code == execution.NotANumber:
			f.Error("ERR hash value is not a float")
		case r.Code == execution.Overflow:
			f.Error("ERR increment would produce NaN or Infinity")
		case !f.Failed(r):
			f.Value(r)
		}
	})
}
