package storeresp

import (
	"fmt"
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/resp"
	"github.com/drystone-store/drystone/internal/store"
)

func del(p *plan, a [][]byte) {
	if len(a) == 2 { // encoded like the deletion of a key over HTTP
		p.step(store.DeleteKey{Key: string(a[1])}, formatDone)
	} else {
		p.step(store.Delete{Keys: a[1:]}, formatSize)
	}
}

// exists plans EXISTS and TOUCH.
func exists(p *plan, a [][]byte) {
	for _, name := range a[1:] {
		p.step(store.Describe{Name: string(name)}, formatExisting)
	}
}

func formatExisting(f *formatter) {
	count := int64(0)
	for f.left() > 0 {
		r := f.next()
		if f.failed(r) {
			f.skip()
			return
		}
		count += int64(min(r.Object.Type, 1))
	}
	f.Integer(count)
}

// describe plans a command that writes something about the name in its first argument.
func describe(write func(*formatter, *store.ObjectInfo)) planFunc {
	format := func(f *formatter) {
		if r := f.next(); !f.failed(r) {
			write(f, r.Object)
		}
	}
	return func(p *plan, a [][]byte) { p.step(store.Describe{Name: string(a[1])}, format) }
}

func writeType(f *formatter, o *store.ObjectInfo) {
	names := [...]string{"none", store.Stack: "list", store.Key: "string", store.Decision: "string"}
	f.Status(names[o.Type])
}

// writeDeadline is the reply of TTL, PTTL, EXPIRETIME or PEXPIRETIME.
func writeDeadline(unit timeUnit) func(*formatter, *store.ObjectInfo) {
	return func(f *formatter, o *store.ObjectInfo) {
		logTime, unix := f.now(o)
		ms := int64(o.Expires) - logTime
		if unit.mode == store.At {
			ms += unix
		}
		switch {
		case o.Type == 0:
			f.Integer(-2)
		case o.Expires == 0:
			f.Integer(-1)
		default:
			f.Integer((max(0, ms) + unit.ms/2) / unit.ms)
		}
	}
}

var describeBytes = describe(func(f *formatter, o *store.ObjectInfo) {
	if o.Type == 0 {
		f.Null()
	} else {
		f.Integer(int64(o.Bytes))
	}
})

// memoryUsage plans MEMORY USAGE key [SAMPLES count].
func memoryUsage(p *plan, a [][]byte) {
	if len(a) == 5 && is(a[3], "samples") {
		p.integer(a[4])
	} else if len(a) != 3 {
		p.fail(errSyntax)
	}
	describeBytes(p, a[1:])
}

var expireConditions = map[string]store.ExpireIf{
	"nx": store.IfPersistent, "xx": store.IfVolatile, "gt": store.IfLater, "lt": store.IfEarlier,
}

func expire(unit timeUnit) planFunc {
	return func(p *plan, a [][]byte) {
		c := store.Expire{Name: string(a[1])}
		for _, option := range a[3:] {
			condition := expireConditions[lowered(option)]
			if c.If |= condition; condition == 0 {
				p.fail(replyError("ERR Unsupported option " + excerpt(option)))
			}
		}
		const both = store.IfLater | store.IfEarlier
		if c.If&store.IfPersistent != 0 && c.If != store.IfPersistent {
			p.fail(replyError("ERR NX and XX, GT or LT options at the same time are not compatible"))
		} else if c.If&both == both {
			p.fail(replyError("ERR GT and LT options at the same time are not compatible"))
		}
		c.Expiry = p.expiry(unit, a[2], math.MinInt64)
		p.step(c, formatDone)
	}
}

func persist(p *plan, a [][]byte) {
	p.step(store.Expire{Name: string(a[1]), If: store.IfVolatile}, formatDone)
}

func rename(ifAbsent bool) planFunc {
	format := func(f *formatter) {
		switch r := f.next(); {
		case f.failed(r):
		case r.Code == store.NoSuchKey:
			f.Error(errNoSuchKey)
		case !ifAbsent:
			f.Status("OK")
		case r.Code == store.OK:
			f.Integer(1)
		default:
			f.Integer(0)
		}
	}
	return func(p *plan, a [][]byte) {
		p.step(store.Rename{From: string(a[1]), To: string(a[2]), IfAbsent: ifAbsent}, format)
	}
}

// flush plans FLUSHDB and FLUSHALL.
func flush(p *plan, a [][]byte) {
	if len(a) > 2 || len(a) == 2 && !is(a[1], "sync") && !is(a[1], "async") {
		p.fail(errSyntax)
	}
	p.step(store.Flush{}, formatOK)
}

func dbsize(p *plan, _ [][]byte) { p.step(store.Count{}, formatSize) }

func (p *plan) pattern(argument []byte) []byte {
	if len(argument) > store.MaxPatternBytes {
		p.fail(replyError(fmt.Sprintf("ERR a pattern may have at most %d bytes", store.MaxPatternBytes)))
	}
	return argument
}

func keys(p *plan, a [][]byte) {
	p.step(store.Scan{Pattern: p.pattern(a[1]), Strings: true, Lists: true}, formatElements)
}

// scan plans SCAN cursor [MATCH pattern] [COUNT count] [TYPE type].
func scan(p *plan, a [][]byte) {
	cursor, err := strconv.ParseUint(string(a[1]), 10, 64)
	if err != nil {
		p.fail(replyError("ERR invalid cursor"))
	}
	q := store.Scan{Cursor: cursor, Pattern: []byte("*"), Strings: true, Lists: true, Count: 10}
	q.From = p.conn.server.cursors.name(cursor)
	for a = a[2:]; len(a) > 0; a = a[min(2, len(a)):] {
		switch {
		case len(a) == 1:
			p.fail(errSyntax)
		case is(a[0], "match"):
			q.Pattern = p.pattern(a[1])
		case is(a[0], "type"):
			q.Strings, q.Lists = is(a[1], "string"), is(a[1], "list")
		case is(a[0], "count"):
			count := p.integer(a[1])
			if q.Count = uint64(count); count < 1 {
				p.fail(errSyntax)
			}
		default:
			p.fail(errSyntax)
		}
	}
	p.step(q, func(f *formatter) {
		if r := f.next(); !f.failed(r) {
			f.Array(2)
			f.String(strconv.FormatUint(f.conn.server.cursors.of(r.Next), 10))
			f.array((*resp.Writer).Bulk)
		}
	})
}

// clock plans TIME. It is the cluster's, by which EXPIREAT goes.
func clock(p *plan, _ [][]byte) {
	p.step(store.Clock{}, func(f *formatter) {
		if r := f.next(); !f.failed(r) {
			_, ms := f.now(r.Object)
			f.Array(2)
			f.String(strconv.FormatInt(ms/1000, 10))
			f.String(strconv.FormatInt(ms%1000*1000, 10))
		}
	})
}
