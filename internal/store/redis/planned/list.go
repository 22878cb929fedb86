package planned

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

var listCommands = []*redis.Command{
	redis.Row("lpush", -3, redis.Writes, redis.OneKey, planPush(keyspace.Top, false)).NotIdempotent(),
	redis.Row("rpush", -3, redis.Writes, redis.OneKey, planPush(keyspace.Bottom, false)).
		NotIdempotent(),
	redis.Row("lpushx", -3, redis.Writes, redis.OneKey, planPush(keyspace.Top, true)).NotIdempotent(),
	redis.Row("rpushx", -3, redis.Writes, redis.OneKey, planPush(keyspace.Bottom, true)).
		NotIdempotent(),
	redis.Row("lpop", -2, redis.Writes, redis.OneKey, planPop(keyspace.Top)),
	redis.Row("rpop", -2, redis.Writes, redis.OneKey, planPop(keyspace.Bottom)),
	redis.Row("lmpop", -4, redis.Writes, redis.NoKeys, planLMPop).WithKeys(redis.CountedKeys(0)),
	redis.Row("lmove", 5, redis.Writes, redis.TwoKeys, planLMove),
	redis.Row("rpoplpush", 3, redis.Writes, redis.TwoKeys, planRPopLPush),
	redis.Row("blpop", -3, redis.Writes|redis.Blocking|redis.NotInScript, redis.AllButLast,
		planBlockingPop(keyspace.Top)),
	redis.Row("brpop", -3, redis.Writes|redis.Blocking|redis.NotInScript, redis.AllButLast,
		planBlockingPop(keyspace.Bottom)),
	redis.Row("blmpop", -5, redis.Writes|redis.Blocking, redis.NoKeys, planBLMPop).
		WithKeys(redis.CountedKeys(1)),
	redis.Row("blmove", 6, redis.Writes|redis.Blocking|redis.NotInScript, redis.TwoKeys, planLMove),
	redis.Row("brpoplpush", 4, redis.Writes|redis.Blocking|redis.NotInScript, redis.TwoKeys,
		planRPopLPush),
	redis.Row("llen", 2, redis.Reads, redis.OneKey, planLLen),
	redis.Row("lindex", 3, redis.Reads, redis.OneKey, planLIndex),
	redis.Row("lrange", 4, redis.Reads, redis.OneKey, planLRange),
	redis.Row("lpos", -3, redis.Reads, redis.OneKey, planLPos),
	redis.Row("lset", 4, redis.Writes, redis.OneKey, planLSet),
	redis.Row("linsert", 5, redis.Writes, redis.OneKey, planLInsert).NotIdempotent(),
	redis.Row("ltrim", 4, redis.Writes, redis.OneKey, planLTrim).NotIdempotentIf(lTrimRemovesAgain),
	redis.Row("lrem", 4, redis.Writes, redis.OneKey, planLRem).NotIdempotentIf(lRemHasCount),
}

func planPush(end keyspace.End, mustExist bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		for _, value := range a[2:] {
			p.StoredValue(value)
		}
		redis.AddStep(p, native.Push{
			Stack: p.StringOf(a[1]), Values: a[2:], End: end, MustExist: mustExist,
		},
			formatSize)
	}
}

func planPop(end keyspace.End) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		c := native.Pop{Stack: p.StringOf(a[1]), End: end, Count: 1}
		switch len(a) {
		case 2:
			redis.AddStep(p, c, formatValue)
		case 3:
			c.Count = uint64(p.IntegerAtLeast(0, a[2], "ERR value is out of range, must be positive"))
			redis.AddStep(p, c, formatPopped)
		default:
			p.Fail(redis.ReplyError(redis.WrongArity(p.Name).Error()))
		}
	}
}

func formatPopped(f *redis.Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case len(r.Values) == 0 && r.Size == 0:
		f.NullArray()
	default:
		f.ElementArray(redis.ReplyWriter.Bulk)
	}
}

// planBlockingPop plans BLPOP and BRPOP. Each attempt examines all keys in order. So unlike in
// Redis, a waiting pop gets WRONGTYPE if an earlier key changes its type before a later key gets an
// item.
func planBlockingPop(end keyspace.End) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		names := a[1 : len(a)-1]
		readTimeout(p, a[len(a)-1])
		if len(names) > 1 {
			redis.AddStep(p, redis.PopAny{Stacks: names, End: end, Count: 1}, formatNamed("", false))
			return
		}
		name := string(names[0]) // a single list uses the same operation as a pop over HTTP
		redis.AddStep(p, native.Pop{Stack: name, End: end, Count: 1}, formatNamed(name, false))
	}
}

// formatNamed returns a format that writes the name of a list, followed by the popped value, or by
// an array of values if several is set. If name is "", it uses Reply.Name.
func formatNamed(name string, several bool) redis.Format {
	return func(f *redis.Formatter) {
		r := f.Next()
		if f.Failed(r) {
			return
		} else if len(r.Values) == 0 {
			f.NullArray()
			return
		}
		f.ChargeElements()
		f.Array(2)
		f.String(name + r.Name)
		if several {
			f.Array(len(r.Values))
		}
		f.Each(redis.ReplyWriter.Bulk)
	}
}

// planLMPop plans LMPOP numkeys key... LEFT|RIGHT [COUNT count].
func planLMPop(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, addPopAny(p, a[1:]), formatNamed("", true))
}

// planBLMPop plans BLMPOP, which is LMPOP with a timeout as its first argument. Like Redis, it
// checks the timeout last.
func planBLMPop(p *redis.Plan, a [][]byte) {
	c := addPopAny(p, a[2:])
	readTimeout(p, a[1])
	redis.AddStep(p, c, formatNamed("", true))
}

func addPopAny(p *redis.Plan, a [][]byte) (c redis.PopAny) {
	c.Stacks, c.Count = readMultiPop(p, a, func(end []byte) { c.End = p.End(end) })
	return c
}

// readMultiPop reads numkeys key… end [COUNT count].
func readMultiPop(p *redis.Plan, a [][]byte, readEnd func([]byte)) (_ [][]byte, count uint64) {
	names := p.IntegerAtLeast(1, a[0], redis.ErrNoKeys)
	if p.Err != nil || names >= int64(len(a)-1) {
		p.Fail(redis.ErrSyntax)
		return nil, 0
	}
	readEnd(a[1+names])
	count, options := 1, a[2+names:]
	if len(options) >= 2 && redis.Is(options[0], "count") {
		count = uint64(p.IntegerAtLeast(1, options[1], "ERR count should be greater than 0"))
		options = options[2:]
	}
	if len(options) > 0 {
		p.Fail(redis.ErrSyntax)
	}
	return a[1 : 1+names], count
}

// planLMove plans LMOVE and BLMOVE.
func planLMove(p *redis.Plan, a [][]byte) {
	addMove(p, a[1], a[2], p.End(a[3]), p.End(a[4]), a[5:])
}

// planRPopLPush plans RPOPLPUSH and BRPOPLPUSH.
func planRPopLPush(p *redis.Plan, a [][]byte) {
	addMove(p, a[1], a[2], keyspace.Bottom, keyspace.Top, a[3:])
}

func addMove(p *redis.Plan, from, to []byte, fromEnd, toEnd keyspace.End, timeout [][]byte) {
	f := formatValue
	if len(timeout) > 0 {
		readTimeout(p, timeout[0])
		if p.MayBlock {
			f, p.Destination = redis.FormatBlockingMove, p.StringOf(to)
		}
	}
	redis.AddStep(p, redis.Move{
		From: p.StringOf(from), To: p.StringOf(to), FromEnd: fromEnd, ToEnd: toEnd,
	}, f)
}

func planLLen(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.Describe{Name: p.StringOf(a[1])}, formatListLength)
}

func planLRange(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.Range{
		Stack: p.StringOf(a[1]), Start: p.Integer(a[2]), Stop: p.Integer(a[3]),
	},
		formatElements)
}

var formatItem, formatIndex = formatFirst(redis.ReplyWriter.Bulk), formatFirst(redis.WriteDecimal)

func planLIndex(p *redis.Plan, a [][]byte) {
	index := p.Integer(a[2])
	redis.AddStep(p, redis.Range{Stack: p.StringOf(a[1]), Start: index, Stop: index}, formatItem)
	failIf(p, a[1], keyspace.Stack, redis.ReplyWriter.Null)
}

func planLSet(p *redis.Plan, a [][]byte) {
	c := redis.SetItem{Stack: p.StringOf(a[1]), Value: p.StoredValue(a[3]), Index: p.Integer(a[2])}
	redis.AddStep(p, c, func(f *redis.Formatter) {
		switch r := f.Next(); {
		case r.Code == execution.NoSuchStack:
			f.Error(redis.ErrNoSuchKey)
		case r.Code == execution.OutOfRange:
			f.Error("ERR index out of range")
		case !f.Failed(r):
			f.Status("OK")
		}
	})
	failIf(p, a[1], keyspace.Stack, func(w redis.ReplyWriter) { w.Error(redis.ErrNoSuchKey) })
}

func planLInsert(p *redis.Plan, a [][]byte) {
	c := redis.Insert{
		Stack: p.StringOf(a[1]), Pivot: a[3], Value: p.StoredValue(a[4]), Below: redis.Is(a[2], "after"),
	}
	if !c.Below && !redis.Is(a[2], "before") {
		p.Fail(redis.ErrSyntax)
	}
	redis.AddStep(p, c, func(f *redis.Formatter) {
		if r := f.Next(); r.Code == execution.OutOfRange {
			f.Integer(-1)
		} else if !f.Failed(r) {
			f.Integer(int64(r.Size))
		}
	})
}

func planLTrim(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.Trim{
		Stack: p.StringOf(a[1]), Start: p.Integer(a[2]), Stop: p.Integer(a[3]),
	}, redis.FormatOK)
}

func planLRem(p *redis.Plan, a [][]byte) {
	end, count := fromEitherEnd(p.Integer(a[2]))
	redis.AddStep(p, redis.Remove{Stack: p.StringOf(a[1]), Value: a[3], End: end, Count: count},
		formatSize)
}

// fromEitherEnd converts a signed count, as in LREM, to the end of the list to start from and an
// unsigned count. A negative n starts from the bottom (Redis's right), and any other from the top.
func fromEitherEnd(n int64) (keyspace.End, uint64) {
	if n < 0 {
		return keyspace.Bottom, -uint64(n)
	}
	return keyspace.Top, uint64(n)
}

func planLPos(p *redis.Plan, a [][]byte) {
	q, f := redis.Find{Stack: p.StringOf(a[1]), Value: a[2], Count: 1}, formatIndex
	for a = a[3:]; len(a) > 0 && p.Err == nil; a = a[min(2, len(a)):] {
		switch {
		case len(a) == 1:
			p.Fail(redis.ErrSyntax)
		case redis.Is(a[0], "rank"):
			rank := p.Integer(a[1])
			if q.End, q.Skip = fromEitherEnd(rank); rank == 0 {
				p.Fail(redis.ReplyError(
					"ERR RANK can't be zero: use 1 to start from the first match, 2 from the " +
						"second ... or use negative to start from the end of the list"))
			}
			q.Skip--
		case redis.Is(a[0], "count"):
			q.Count, f = uint64(p.IntegerAtLeast(0, a[1], "ERR COUNT can't be negative")), formatIndexes
		case redis.Is(a[0], "maxlen"):
			q.MaxItems = uint64(p.IntegerAtLeast(0, a[1], "ERR MAXLEN can't be negative"))
		default:
			p.Fail(redis.ErrSyntax)
		}
	}
	redis.AddStep(p, q, f)
}

func formatIndexes(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.ElementArray(redis.WriteDecimal)
	}
}
