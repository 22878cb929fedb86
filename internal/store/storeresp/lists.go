package storeresp

import (
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/resp"
	"github.com/drystone-store/drystone/internal/store"
)

func push(end store.End, mustExist bool) planFunc {
	return func(p *plan, a [][]byte) {
		for _, value := range a[2:] {
			p.value(value)
		}
		p.step(store.Push{Stack: string(a[1]), Values: a[2:], End: end, MustExist: mustExist}, formatSize)
	}
}

func pop(end store.End) planFunc {
	return func(p *plan, a [][]byte) {
		c := store.Pop{Stack: string(a[1]), End: end, Count: 1}
		switch len(a) {
		case 2:
			p.step(c, formatValue)
		case 3:
			c.Count = uint64(p.integerFrom(0, a[2], "ERR value is out of range, must be positive"))
			p.step(c, formatPopped)
		default:
			p.fail(replyError(wrongArity(p.name).Error()))
		}
	}
}

func formatPopped(f *formatter) {
	switch r := f.next(); {
	case f.failed(r):
	case len(r.Values) == 0 && r.Size == 0:
		f.NullArray()
	default:
		f.array((*resp.Writer).Bulk)
	}
}

// blockingPop plans BLPOP and BRPOP.
func blockingPop(end store.End) planFunc {
	return func(p *plan, a [][]byte) {
		names := a[1 : len(a)-1]
		p.block(a[len(a)-1])
		if len(names) > 1 {
			p.step(store.PopAny{Stacks: names, End: end, Count: 1}, formatNamed("", false))
			return
		}
		name := string(names[0]) // encoded like a pop over HTTP
		p.step(store.Pop{Stack: name, End: end, Count: 1}, formatNamed(name, false))
	}
}

// formatNamed writes the name of a list, and its popped value or an array of them. If name is "",
// the reply has it.
func formatNamed(name string, several bool) format {
	return func(f *formatter) {
		r := f.next()
		if f.failed(r) {
			return
		} else if len(r.Values) == 0 {
			f.NullArray()
			return
		}
		f.Array(2)
		if f.String(name + r.Next); several {
			f.Array(len(r.Values))
		}
		f.each((*resp.Writer).Bulk)
	}
}

// lmpop plans LMPOP numkeys key... LEFT|RIGHT [COUNT count].
func lmpop(p *plan, a [][]byte) { p.step(p.popAny(a[1:]), formatNamed("", true)) }

// blmpop plans the same with a timeout in front, which Redis checks last.
func blmpop(p *plan, a [][]byte) {
	c := p.popAny(a[2:])
	p.block(a[1])
	p.step(c, formatNamed("", true))
}

func (p *plan) popAny(a [][]byte) (c store.PopAny) {
	names := p.integerFrom(1, a[0], "ERR numkeys should be greater than 0")
	if p.err != nil || names >= int64(len(a)-1) {
		p.fail(errSyntax)
		return c
	}
	c.Stacks, c.End, c.Count = a[1:1+names], p.end(a[1+names]), 1
	options := a[2+names:]
	if len(options) >= 2 && is(options[0], "count") {
		c.Count = uint64(p.integerFrom(1, options[1], "ERR count should be greater than 0"))
		options = options[2:]
	}
	if len(options) > 0 {
		p.fail(errSyntax)
	}
	return c
}

// lmove plans LMOVE and BLMOVE.
func lmove(p *plan, a [][]byte) { p.move(a[1], a[2], p.end(a[3]), p.end(a[4]), a[5:]) }

// rpoplpush plans RPOPLPUSH and BRPOPLPUSH.
func rpoplpush(p *plan, a [][]byte) { p.move(a[1], a[2], store.Bottom, store.Top, a[3:]) }

func (p *plan) move(from, to []byte, fromEnd, toEnd store.End, timeout [][]byte) {
	f := formatValue
	if len(timeout) > 0 {
		if p.block(timeout[0]); !p.conn.multi.open {
			f = p.awaitMove(string(to))
		}
	}
	p.step(store.Move{From: string(from), To: string(to), FromEnd: fromEnd, ToEnd: toEnd}, f)
}

// doomedWait is how long a move waits for an item if its destination is not a list. Redis would
// wait on, and then fail. Here an item may go to a later client first, and the mistake stay hidden.
const doomedWait = time.Second

// awaitMove returns the format of a blocking move, and shortens its wait if it cannot succeed.
func (p *plan) awaitMove(to string) format {
	timedOut := (*resp.Writer).NullArray
	if c := p.conn; p.wait > doomedWait {
		if c.flushPipeline(); c.isString(to, api.Stale) && c.isString(to, api.Linearizable) {
			p.wait, timedOut = doomedWait, func(w *resp.Writer) { w.Error(errWrongType) }
		}
	}
	return func(f *formatter) {
		switch r := f.next(); {
		case f.failed(r):
		case len(r.Values) == 0:
			timedOut(f.Writer)
		default:
			f.value(r)
		}
	}
}

func (c *conn) isString(name string, consistency api.Consistency) bool {
	r, ok := c.read(store.Describe{Name: name}, operation.Reader, consistency)
	return ok && (r.Object.Type == store.Key || r.Object.Type == store.Decision)
}

func llen(p *plan, a [][]byte) { p.step(store.Describe{Name: string(a[1])}, formatListLength) }

func lrange(p *plan, a [][]byte) {
	p.step(store.Range{Stack: string(a[1]), Start: p.integer(a[2]), Stop: p.integer(a[3])},
		formatElements)
}

var formatItem, formatIndex = formatFirst((*resp.Writer).Bulk), formatFirst(writeDecimal)

func lindex(p *plan, a [][]byte) {
	index := p.integer(a[2])
	p.step(store.Range{Stack: string(a[1]), Start: index, Stop: index}, formatItem)
	p.failIf(a[1], store.Stack, (*resp.Writer).Null)
}

func lset(p *plan, a [][]byte) {
	c := store.SetItem{Stack: string(a[1]), Value: p.value(a[3]), Index: p.integer(a[2])}
	p.step(c, func(f *formatter) {
		switch r := f.next(); {
		case r.Code == store.NoSuchStack:
			f.Error(errNoSuchKey)
		case r.Code == store.OutOfRange:
			f.Error("ERR index out of range")
		case !f.failed(r):
			f.Status("OK")
		}
	})
	p.failIf(a[1], store.Stack, func(w *resp.Writer) { w.Error(errNoSuchKey) })
}

func linsert(p *plan, a [][]byte) {
	c := store.Insert{Stack: string(a[1]), Pivot: a[3], Value: p.value(a[4]), Below: is(a[2], "after")}
	if !c.Below && !is(a[2], "before") {
		p.fail(errSyntax)
	}
	p.step(c, func(f *formatter) {
		if r := f.next(); r.Code == store.OutOfRange {
			f.Integer(-1)
		} else if !f.failed(r) {
			f.Integer(int64(r.Size))
		}
	})
}

func ltrim(p *plan, a [][]byte) {
	p.step(store.Trim{Stack: string(a[1]), Start: p.integer(a[2]), Stop: p.integer(a[3])}, formatOK)
}

func lrem(p *plan, a [][]byte) {
	end, count := fromEitherEnd(p.integer(a[2]))
	p.step(store.Remove{Stack: string(a[1]), Value: a[3], End: end, Count: count}, formatSize)
}

// fromEitherEnd splits a number that counts from the bottom if it is negative.
func fromEitherEnd(n int64) (store.End, uint64) {
	if n < 0 {
		return store.Bottom, -uint64(n)
	}
	return store.Top, uint64(n)
}

func lpos(p *plan, a [][]byte) {
	q, f := store.Find{Stack: string(a[1]), Value: a[2], Count: 1}, formatIndex
	for a = a[3:]; len(a) > 0 && p.err == nil; a = a[min(2, len(a)):] {
		switch {
		case len(a) == 1:
			p.fail(errSyntax)
		case is(a[0], "rank"):
			rank := p.integer(a[1])
			if q.End, q.Skip = fromEitherEnd(rank); rank == 0 {
				p.fail(replyError("ERR RANK can't be zero: use 1 to start from the first match, 2 from the " +
					"second ... or use negative to start from the end of the list"))
			}
			q.Skip--
		case is(a[0], "count"):
			q.Count, f = uint64(p.integerFrom(0, a[1], "ERR COUNT can't be negative")), formatIndexes
		case is(a[0], "maxlen"):
			q.MaxItems = uint64(p.integerFrom(0, a[1], "ERR MAXLEN can't be negative"))
		default:
			p.fail(errSyntax)
		}
	}
	p.step(q, f)
}

func formatIndexes(f *formatter) {
	if r := f.next(); !f.failed(r) {
		f.array(writeDecimal)
	}
}
