package redis

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

var listOperations = []*execution.Operation{
	declareWait(KindPopAny, "popAny", canPopAny, popAny),
	declareMove(),
	declareWrite(KindTrim, "trim", trim, frees),
	declareWrite(KindRemove, "remove", removeItems, frees),
	declareWrite(kindSetItem, "setItem", setItem, 0),
	declareWrite(kindInsert, "insert", insertItem, 0),
	declareRead(kindRange, "items", itemRange),
	declareRead(kindFind, "find", find),
}

func declareMove() *execution.Operation {
	o := declareWait(KindMove, "move", canMove, move)
	o.Frees = false // a move may create a list
	o.Awaited = func(command []byte) []string { return o.Names(command)[:1] }
	return o
}

var listCommands = []*Command{
	data("lpush", -3, Writes, oneKey, planPush(keyspace.Top, false)),
	data("rpush", -3, Writes, oneKey, planPush(keyspace.Bottom, false)),
	data("lpushx", -3, Writes, oneKey, planPush(keyspace.Top, true)),
	data("rpushx", -3, Writes, oneKey, planPush(keyspace.Bottom, true)),
	data("lpop", -2, Writes, oneKey, planPop(keyspace.Top)),
	data("rpop", -2, Writes, oneKey, planPop(keyspace.Bottom)),
	data("lmpop", -4, Writes, noKeys, planLMPop).withKeys(counted(0)),
	data("lmove", 5, Writes, twoKeys, planLMove),
	data("rpoplpush", 3, Writes, twoKeys, planRPopLPush),
	data("blpop", -3, Writes|Blocking|NotInScript, allButLast, planBlockingPop(keyspace.Top)),
	data("brpop", -3, Writes|Blocking|NotInScript, allButLast, planBlockingPop(keyspace.Bottom)),
	data("blmpop", -5, Writes|Blocking, noKeys, planBLMPop).withKeys(counted(1)),
	data("blmove", 6, Writes|Blocking|NotInScript, twoKeys, planLMove),
	data("brpoplpush", 4, Writes|Blocking|NotInScript, twoKeys, planRPopLPush),
	data("llen", 2, Reads, oneKey, planLLen),
	data("lindex", 3, Reads, oneKey, planLIndex),
	data("lrange", 4, Reads, oneKey, planLRange),
	data("lpos", -3, Reads, oneKey, planLPos),
	data("lset", 4, Writes, oneKey, planLSet),
	data("linsert", 5, Writes, oneKey, planLInsert),
	data("ltrim", 4, Writes, oneKey, planLTrim),
	data("lrem", 4, Writes, oneKey, planLRem),
}

func planPush(end keyspace.End, mustExist bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		for _, value := range a[2:] {
			p.value(value)
		}
		addStep(p, native.Push{Stack: p.str(a[1]), Values: a[2:], End: end, MustExist: mustExist},
			formatSize)
	}
}

func planPop(end keyspace.End) PlanFunc {
	return func(p *Plan, a [][]byte) {
		c := native.Pop{Stack: p.str(a[1]), End: end, Count: 1}
		switch len(a) {
		case 2:
			addStep(p, c, formatValue)
		case 3:
			c.Count = uint64(p.IntegerFrom(0, a[2], "ERR value is out of range, must be positive"))
			addStep(p, c, formatPopped)
		default:
			p.Fail(ReplyError(WrongArity(p.Name).Error()))
		}
	}
}

func formatPopped(f *Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case len(r.Values) == 0 && r.Size == 0:
		f.NullArray()
	default:
		f.array(ReplyWriter.Bulk)
	}
}

// planBlockingPop plans BLPOP and BRPOP.
func planBlockingPop(end keyspace.End) PlanFunc {
	return func(p *Plan, a [][]byte) {
		names := a[1 : len(a)-1]
		readTimeout(p, a[len(a)-1])
		if len(names) > 1 {
			addStep(p, PopAny{Stacks: names, End: end, Count: 1}, formatNamed("", false))
			return
		}
		name := string(names[0]) // encoded like a pop over HTTP
		addStep(p, native.Pop{Stack: name, End: end, Count: 1}, formatNamed(name, false))
	}
}

// formatNamed writes the name of a list, and its popped value or an array of them. If name is "",
// the reply has it.
func formatNamed(name string, several bool) Format {
	return func(f *Formatter) {
		r := f.Next()
		if f.Failed(r) {
			return
		} else if len(r.Values) == 0 {
			f.NullArray()
			return
		}
		f.chargeElements()
		f.Array(2)
		f.String(name + r.Name)
		if several {
			f.Array(len(r.Values))
		}
		f.each(ReplyWriter.Bulk)
	}
}

// planLMPop plans LMPOP numkeys key... LEFT|RIGHT [COUNT count].
func planLMPop(p *Plan, a [][]byte) { addStep(p, addPopAny(p, a[1:]), formatNamed("", true)) }

// planBLMPop plans the same with a timeout in front, which Redis checks last.
func planBLMPop(p *Plan, a [][]byte) {
	c := addPopAny(p, a[2:])
	readTimeout(p, a[1])
	addStep(p, c, formatNamed("", true))
}

func addPopAny(p *Plan, a [][]byte) (c PopAny) {
	c.Stacks, c.Count = readMultiPop(p, a, func(end []byte) { c.End = p.end(end) })
	return c
}

const errNoKeys ReplyError = "ERR numkeys should be greater than 0"

// readMultiPop reads numkeys key… end [COUNT count].
func readMultiPop(p *Plan, a [][]byte, readEnd func([]byte)) (_ [][]byte, count uint64) {
	names := p.IntegerFrom(1, a[0], errNoKeys)
	if p.Err != nil || names >= int64(len(a)-1) {
		p.Fail(ErrSyntax)
		return nil, 0
	}
	readEnd(a[1+names])
	count, options := 1, a[2+names:]
	if len(options) >= 2 && Is(options[0], "count") {
		count = uint64(p.IntegerFrom(1, options[1], "ERR count should be greater than 0"))
		options = options[2:]
	}
	if len(options) > 0 {
		p.Fail(ErrSyntax)
	}
	return a[1 : 1+names], count
}

// planLMove plans LMOVE and BLMOVE.
func planLMove(p *Plan, a [][]byte) { addMove(p, a[1], a[2], p.end(a[3]), p.end(a[4]), a[5:]) }

// planRPopLPush plans RPOPLPUSH and BRPOPLPUSH.
func planRPopLPush(p *Plan, a [][]byte) {
	addMove(p, a[1], a[2], keyspace.Bottom, keyspace.Top, a[3:])
}

func addMove(p *Plan, from, to []byte, fromEnd, toEnd keyspace.End, timeout [][]byte) {
	f := formatValue
	if len(timeout) > 0 {
		readTimeout(p, timeout[0])
		if p.MayBlock {
			f, p.Destination = formatAwaitedMove, p.str(to)
		}
	}
	addStep(p, Move{From: p.str(from), To: p.str(to), FromEnd: fromEnd, ToEnd: toEnd}, f)
}

var (
	formatAwaitedMove = formatMove(ReplyWriter.NullArray)
	formatDoomedMove  = formatMove(func(w ReplyWriter) { w.Error(errWrongType) })
)

func formatMove(timedOut func(ReplyWriter)) Format {
	return func(f *Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case len(r.Values) == 0:
			timedOut(f.ReplyWriter)
		default:
			f.value(r)
		}
	}
}

// DoomedWaitMs is how long a move waits for an item if its destination is not a list. Redis would
// wait on, and then fail. Here an item may go to a later client first, and the mistake stay hidden.
const DoomedWaitMs = 1000

// Doom shortens the wait of a move whose Destination is not a list, and makes it end in an error.
func (p *Plan) Doom() { p.WaitMs, p.Format = DoomedWaitMs, formatDoomedMove }

func planLLen(p *Plan, a [][]byte) { addStep(p, Describe{Name: p.str(a[1])}, formatListLength) }

func planLRange(p *Plan, a [][]byte) {
	addStep(p, Range{Stack: p.str(a[1]), Start: p.Integer(a[2]), Stop: p.Integer(a[3])},
		formatElements)
}

var formatItem, formatIndex = formatFirst(ReplyWriter.Bulk), formatFirst(writeDecimal)

func planLIndex(p *Plan, a [][]byte) {
	index := p.Integer(a[2])
	addStep(p, Range{Stack: p.str(a[1]), Start: index, Stop: index}, formatItem)
	failIf(p, a[1], keyspace.Stack, ReplyWriter.Null)
}

func planLSet(p *Plan, a [][]byte) {
	c := SetItem{Stack: p.str(a[1]), Value: p.value(a[3]), Index: p.Integer(a[2])}
	addStep(p, c, func(f *Formatter) {
		switch r := f.Next(); {
		case r.Code == execution.NoSuchStack:
			f.Error(errNoSuchKey)
		case r.Code == execution.OutOfRange:
			f.Error("ERR index out of range")
		case !f.Failed(r):
			f.Status("OK")
		}
	})
	failIf(p, a[1], keyspace.Stack, func(w ReplyWriter) { w.Error(errNoSuchKey) })
}

func planLInsert(p *Plan, a [][]byte) {
	c := Insert{Stack: p.str(a[1]), Pivot: a[3], Value: p.value(a[4]), Below: Is(a[2], "after")}
	if !c.Below && !Is(a[2], "before") {
		p.Fail(ErrSyntax)
	}
	addStep(p, c, func(f *Formatter) {
		if r := f.Next(); r.Code == execution.OutOfRange {
			f.Integer(-1)
		} else if !f.Failed(r) {
			f.Integer(int64(r.Size))
		}
	})
}

func planLTrim(p *Plan, a [][]byte) {
	addStep(p, Trim{Stack: p.str(a[1]), Start: p.Integer(a[2]), Stop: p.Integer(a[3])}, formatOK)
}

func planLRem(p *Plan, a [][]byte) {
	end, count := fromEitherEnd(p.Integer(a[2]))
	addStep(p, Remove{Stack: p.str(a[1]), Value: a[3], End: end, Count: count}, formatSize)
}

// fromEitherEnd splits a number that counts from the bottom if it is negative.
func fromEitherEnd(n int64) (keyspace.End, uint64) {
	if n < 0 {
		return keyspace.Bottom, -uint64(n)
	}
	return keyspace.Top, uint64(n)
}

func planLPos(p *Plan, a [][]byte) {
	q, f := Find{Stack: p.str(a[1]), Value: a[2], Count: 1}, formatIndex
	for a = a[3:]; len(a) > 0 && p.Err == nil; a = a[min(2, len(a)):] {
		switch {
		case len(a) == 1:
			p.Fail(ErrSyntax)
		case Is(a[0], "rank"):
			rank := p.Integer(a[1])
			if q.End, q.Skip = fromEitherEnd(rank); rank == 0 {
				p.Fail(ReplyError("ERR RANK can't be zero: use 1 to start from the first match, 2 from the " +
					"second ... or use negative to start from the end of the list"))
			}
			q.Skip--
		case Is(a[0], "count"):
			q.Count, f = uint64(p.IntegerFrom(0, a[1], "ERR COUNT can't be negative")), formatIndexes
		case Is(a[0], "maxlen"):
			q.MaxItems = uint64(p.IntegerFrom(0, a[1], "ERR MAXLEN can't be negative"))
		default:
			p.Fail(ErrSyntax)
		}
	}
	addStep(p, q, f)
}

func formatIndexes(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.array(writeDecimal)
	}
}
