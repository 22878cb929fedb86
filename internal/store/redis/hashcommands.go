package redis

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const (
	kindSetMembers  execution.Kind = 46
	kindListMembers execution.Kind = 47
	kindIncrField   execution.Kind = 48
)

var hashOperations = since(api.TypesSince,
	declareWrite(kindSetMembers, "setMembers", setMembers, 0),
	declareRead(kindListMembers, "listMembers", listMembers),
	declareWrite(kindIncrField, "incrField", incrField, 0),
)

var hashCommands = []*Command{
	data("hset", -4, Writes, oneKey, planSetMembers(keyspace.Hash, false, formatSize)),
	data("hmset", -4, Writes, oneKey, planSetMembers(keyspace.Hash, false, formatOK)),
	data("hsetnx", 4, Writes, oneKey, planSetMembers(keyspace.Hash, true, formatSize)),
	data("hget", 3, Reads, oneKey, planGetMembers(keyspace.Hash, true, formatFirst(writeFound))),
	data("hmget", -3, Reads, oneKey, planGetMembers(keyspace.Hash, true, formatArray(writeFound))),
	data("hexists", 3, Reads, oneKey, planGetMembers(keyspace.Hash, false, formatFirst(writeExists))),
	data("hstrlen", 3, Reads, oneKey, planGetMembers(keyspace.Hash, false, formatSize)),
	data("hdel", -3, Writes, oneKey, planDeleteMembers(keyspace.Hash)),
	data("hlen", 2, Reads, oneKey, planCountMembers(keyspace.Hash)),
	data("hgetall", 2, Reads, oneKey, planListMembers(keyspace.Hash, true, true, formatMap)),
	data("hkeys", 2, Reads, oneKey, planListMembers(keyspace.Hash, true, false, formatElements)),
	data("hvals", 2, Reads, oneKey, planListMembers(keyspace.Hash, false, true, formatElements)),
	data("hincrby", 4, Writes, oneKey, planHIncrBy),
	data("hincrbyfloat", 4, Writes, oneKey, planHIncrByFloat),
	data("hscan", -3, Reads, oneKey, planScanMembers(keyspace.Hash, ReplyWriter.Bulk)),
}

var writeFound = orNull(ReplyWriter.Bulk)

// writeExists writes an element of GetMembers without values as 0 or 1.
func writeExists(w ReplyWriter, element []byte) { w.Integer(int64(len(element))) }

func formatMap(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.chargeElements()
		f.Map(f.elements / 2)
		f.each(ReplyWriter.Bulk)
	}
}

func planSetMembers(of keyspace.Type, ifAbsent bool, f Format) PlanFunc {
	return func(p *Plan, a [][]byte) {
		if of == keyspace.Hash && len(a)%2 != 0 {
			p.Fail(ReplyError(WrongArity(p.Name).Error()))
		}
		c := SetMembers{Typed{p.str(a[1]), of}, a[2:], ifAbsent}
		for i, element := range c.Elements {
			if c.isHashValue(i) {
				p.Fail(p.Caller.CheckHashValue(len(element)))
			} else {
				p.value(element)
			}
		}
		addStep(p, c, f)
	}
}

func planListMembers(of keyspace.Type, members, values bool, f Format) PlanFunc {
	return func(p *Plan, a [][]byte) {
		addStep(p, ListMembers{Typed{p.str(a[1]), of}, members, values}, f)
	}
}

func planHIncrBy(p *Plan, a [][]byte) {
	p.Integer(a[3])
	addStep(p, IncrField{p.str(a[1]), p.str(p.value(a[2])), a[3], false}, func(f *Formatter) {
		if r := f.Next(); r.Code == execution.NotANumber {
			f.Error("ERR hash value is not an integer")
		} else if !f.Failed(r) {
			writeDecimal(f.ReplyWriter, r.Values[0])
		}
	})
}

func planHIncrByFloat(p *Plan, a [][]byte) {
	if by, _ := parseFloat(a[3]); by == nil {
		p.Fail(ReplyError("ERR value is not a valid float"))
	} else if by.IsInf() {
		p.Fail(ReplyError("ERR value is NaN or Infinity"))
	}
	addStep(p, IncrField{p.str(a[1]), p.str(p.value(a[2])), a[3], true}, func(f *Formatter) {
		switch r := f.Next(); {
		case r.Code == execution.NotANumber:
			f.Error("ERR hash value is not a float")
		case r.Code == execution.Overflow:
			f.Error("ERR increment would produce NaN or Infinity")
		case !f.Failed(r):
			f.value(r)
		}
	})
}
