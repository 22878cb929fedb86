package redis

import (
	"cmp"
	"fmt"
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

var nameOperations = []*execution.Operation{
	declareWrite(KindDelete, "delete", deleteNames, frees),
	declareWrite(KindExpire, "expire", expire, frees),
	declareWrite(kindRename, "rename", rename, 0),
	declareWrite(KindFlush, "flush", flush, frees|adminOnly),
	declareRead(kindDescribe, "describe", describe),
	declareRead(kindScan, "scan", scan),
	declareRead(kindCount, "count", countNames),
	declareRead(kindClock, "clock", clock),
}

var nameCommands = []*Command{
	data("del", -2, Writes, AllKeys, planDel),
	data("unlink", -2, Writes, AllKeys, planDel),
	data("exists", -2, Reads, AllKeys, planExists),
	data("touch", -2, Reads, AllKeys, planExists),
	data("type", 2, Reads, oneKey, planDescribe(writeType)),
	data("rename", 3, Writes, twoKeys, planRename(false)),
	data("renamenx", 3, Writes, twoKeys, planRename(true)),
	data("expire", -3, Writes, oneKey, planExpire(inSeconds)),
	data("pexpire", -3, Writes, oneKey, planExpire(inMilliseconds)),
	data("expireat", -3, Writes, oneKey, planExpire(atSecond)),
	data("pexpireat", -3, Writes, oneKey, planExpire(atMillisecond)),
	data("persist", 2, Writes, oneKey, planPersist),
	data("ttl", 2, Reads, oneKey, planDescribe(writeDeadline(inSeconds))),
	data("pttl", 2, Reads, oneKey, planDescribe(writeDeadline(inMilliseconds))),
	data("expiretime", 2, Reads, oneKey, planDescribe(writeDeadline(atSecond))),
	data("pexpiretime", 2, Reads, oneKey, planDescribe(writeDeadline(atMillisecond))),
	data("keys", 2, Reads, noKeys, planKeys),
	data("scan", -2, Reads, noKeys, planScan),
	data("dbsize", 1, Reads, noKeys, planDBSize),
	data("flushdb", -1, Writes, noKeys, planFlush(Flush{})),
	data("flushall", -1, Writes, noKeys, planFlush(FlushAll{})),
	data("time", 1, Reads, noKeys, planTime),
	Container("memory", data("memory|usage", -3, Reads, KeyPositions{2, 2, 1}, planMemoryUsage)),
}

func planDel(p *Plan, a [][]byte) {
	if len(a) == 2 { // encoded like the deletion of a key over HTTP
		addStep(p, native.DeleteKey{Key: p.str(a[1])}, formatDone)
	} else {
		addStep(p, Delete{Keys: a[1:]}, formatSize)
	}
}

// planExists plans EXISTS and TOUCH.
func planExists(p *Plan, a [][]byte) {
	for _, name := range a[1:] {
		addStep(p, Describe{Name: p.str(name)}, formatExisting)
	}
}

func formatExisting(f *Formatter) {
	count := int64(0)
	for f.left() > 0 {
		r := f.Next()
		if f.Failed(r) {
			f.skip()
			return
		}
		count += int64(min(r.Object.Type, 1))
	}
	f.Integer(count)
}

// planDescribe plans a command that writes something about the name in its first argument.
func planDescribe(write func(*Formatter, *execution.ObjectInfo)) PlanFunc {
	f := func(f *Formatter) {
		if r := f.Next(); !f.Failed(r) {
			write(f, r.Object)
		}
	}
	return func(p *Plan, a [][]byte) { addStep(p, Describe{Name: p.str(a[1])}, f) }
}

func writeType(f *Formatter, o *execution.ObjectInfo) {
	f.Status(cmp.Or(o.Type.Class(), "none"))
}

// writeDeadline is the reply of TTL, PTTL, EXPIRETIME or PEXPIRETIME.
func writeDeadline(unit timeUnit) func(*Formatter, *execution.ObjectInfo) {
	return func(f *Formatter, o *execution.ObjectInfo) {
		logTime, unix := f.now(o)
		ms := int64(o.Expires) - logTime
		if unit.mode == At {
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

var describeBytes = planDescribe(func(f *Formatter, o *execution.ObjectInfo) {
	if o.Type == 0 {
		f.Null()
	} else {
		f.Integer(int64(o.Bytes))
	}
})

// planMemoryUsage plans MEMORY USAGE key [SAMPLES count].
func planMemoryUsage(p *Plan, a [][]byte) {
	if len(a) == 5 && Is(a[3], "samples") {
		p.Integer(a[4])
	} else if len(a) != 3 {
		p.Fail(ErrSyntax)
	}
	describeBytes(p, a[1:])
}

var expireConditions = map[string]ExpireIf{
	"nx": IfPersistent, "xx": IfVolatile, "gt": IfLater, "lt": IfEarlier,
}

func planExpire(unit timeUnit) PlanFunc {
	return func(p *Plan, a [][]byte) {
		c := Expire{Name: p.str(a[1])}
		for _, option := range a[3:] {
			condition := expireConditions[Lowered(option)]
			c.If |= condition
			if condition == 0 {
				p.Fail(ReplyError("ERR Unsupported option " + Excerpt(option)))
			}
		}
		const both = IfLater | IfEarlier
		if c.If&IfPersistent != 0 && c.If != IfPersistent {
			p.Fail(ReplyError("ERR NX and XX, GT or LT options at the same time are not compatible"))
		} else if c.If&both == both {
			p.Fail(ReplyError("ERR GT and LT options at the same time are not compatible"))
		}
		c.Expiry = readExpiry(p, unit, a[2], math.MinInt64)
		addStep(p, c, formatDone)
	}
}

func planPersist(p *Plan, a [][]byte) {
	addStep(p, Expire{Name: p.str(a[1]), If: IfVolatile}, formatDone)
}

func planRename(ifAbsent bool) PlanFunc {
	f := func(f *Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case r.Code == execution.NoSuchKey:
			f.Error(errNoSuchKey)
		case !ifAbsent:
			f.Status("OK")
		case r.Code == execution.OK:
			f.Integer(1)
		default:
			f.Integer(0)
		}
	}
	return func(p *Plan, a [][]byte) {
		addStep(p, Rename{From: p.str(a[1]), To: p.str(a[2]), IfAbsent: ifAbsent}, f)
	}
}

// planFlush plans FLUSHDB and FLUSHALL.
func planFlush(argument any) PlanFunc {
	return func(p *Plan, a [][]byte) {
		if len(a) > 2 || len(a) == 2 && !Is(a[1], "sync") && !Is(a[1], "async") {
			p.Fail(ErrSyntax)
		}
		p.Step(argument, formatOK)
	}
}

func planDBSize(p *Plan, _ [][]byte) { addStep(p, Count{}, formatSize) }

func readPattern(p *Plan, argument []byte) []byte {
	if len(argument) > MaxPatternBytes {
		p.Fail(errLongPattern)
	}
	return argument
}

func planKeys(p *Plan, a [][]byte) {
	addStep(p, Scan{Pattern: readPattern(p, a[1]), Strings: true, Lists: true}, formatElements)
}

func readCursor(p *Plan, argument []byte) uint64 {
	cursor, err := strconv.ParseUint(string(argument), 10, 64)
	if err != nil {
		p.Fail(ReplyError("ERR invalid cursor"))
	}
	return cursor
}

// readScanOptions reads MATCH and COUNT, and TYPE unless setType is nil.
func readScanOptions(p *Plan, a [][]byte, setType func([]byte)) (pattern []byte, count uint64) {
	for pattern, count = []byte("*"), 10; len(a) > 0; a = a[min(2, len(a)):] {
		switch {
		case len(a) == 1:
			p.Fail(ErrSyntax)
		case Is(a[0], "match"):
			pattern = readPattern(p, a[1])
		case Is(a[0], "type") && setType != nil:
			setType(a[1])
		case Is(a[0], "count"):
			n := p.Integer(a[1])
			if count = uint64(n); n < 1 {
				p.Fail(ErrSyntax)
			}
		default:
			p.Fail(ErrSyntax)
		}
	}
	return pattern, count
}

// planScan plans SCAN cursor [MATCH pattern] [COUNT count] [TYPE type].
func planScan(p *Plan, a [][]byte) {
	q := Scan{Cursor: readCursor(p, a[1]), Strings: true, Lists: true}
	q.From = p.Caller.NameOfCursor(q.Cursor)
	var class []byte
	q.Pattern, q.Count = readScanOptions(p, a[2:], func(argument []byte) {
		class = argument
		q.Strings = Is(argument, "string")
		q.Lists = Is(argument, "list")
	})
	for _, of := range keyspace.DictTypes {
		if Is(class, of.Class()) {
			addStep(p, ScanType{q, of}, formatScan)
			return
		}
	}
	addStep(p, q, formatScan)
}

func formatScan(f *Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.chargeElements()
		f.Array(2)
		f.String(strconv.FormatUint(f.Replies.CursorOf(r.Next), 10))
		f.array(ReplyWriter.Bulk)
	}
}

// planTime plans TIME. It is the cluster's, by which EXPIREAT goes.
func planTime(p *Plan, _ [][]byte) {
	addStep(p, Clock{}, func(f *Formatter) {
		if r := f.Next(); !f.Failed(r) {
			_, ms := f.now(r.Object)
			f.time(ms)
		}
	})
}

func (f *Formatter) time(ms int64) {
	f.Array(2)
	f.String(strconv.FormatInt(ms/1000, 10))
	f.String(strconv.FormatInt(ms%1000*1000, 10))
}

var errLongPattern = ReplyError(
	fmt.Sprintf("ERR a pattern may have at most %d bytes", MaxPatternBytes))

// copyObject runs COPY source destination [DB database] [REPLACE].
func copyObject(c *call, a [][]byte) {
	database, replace := c.database(), false
	for o := a[2:]; len(o) > 0; o = o[1:] {
		if Is(o[0], "replace") {
			replace = true
			continue
		}
		c.expect(Is(o[0], "db") && len(o) > 1, ErrSyntax)
		o = o[1:]
		database, c.Err = ParseDatabase(o[0])
	}
	c.expect(database != c.database() || string(a[0]) != string(a[1]),
		"ERR source and destination objects are the same")
	if c.duplicate(a[0], a[1], database, replace) {
		c.replyInteger(1)
	} else {
		c.replyInteger(0)
	}
}

func randomKey(c *call, _ [][]byte) {
	if name := c.randomName(); name != "" {
		c.replyString(name)
	} else {
		c.replyNull()
	}
}

// objectRefCount runs OBJECT REFCOUNT key. No two names share an object.
func objectRefCount(c *call, a [][]byte) {
	if c.typeOf(a[0]) != 0 {
		c.replyInteger(1)
	} else {
		c.replyNull()
	}
}

// objectEncoding runs OBJECT ENCODING key. It replies with the nearest encoding of Redis 7.0.
func objectEncoding(c *call, a [][]byte) {
	switch of := c.typeOf(a[0]); of {
	case 0:
		c.replyNull()
	case keyspace.Stack:
		c.replyString("quicklist")
	case keyspace.Stream:
		c.replyString("stream")
	case keyspace.Key, keyspace.Decision:
		c.replyString(stringEncoding(c.text(a[0])))
	default:
		c.replyString(dictEncoding(c, c.dict(of, a[0])))
	}
}

// The longest string, and the longest member or value, in the compact encodings of Redis.
const maxEmbeddedBytes, maxListpackBytes = 44, 64

func stringEncoding(value []byte) string {
	if _, isInteger := ParseInteger(value); isInteger {
		return "int"
	} else if len(value) <= maxEmbeddedBytes {
		return "embstr"
	}
	return "raw"
}

func dictEncoding(c *call, d *keyspace.Dict) string {
	isSet := d.Type() == keyspace.Set
	isCompact := d.Packed() && walk(d, ranks{0, d.Len()}, false, func(member, value string) bool {
		c.paySteps(visitSteps)
		if isSet {
			return stringEncoding([]byte(member)) == "int"
		}
		return max(len(member), len(value)) <= maxListpackBytes
	})
	switch {
	case isCompact && isSet:
		return "intset"
	case isCompact:
		return "listpack"
	case d.Type() == keyspace.SortedSet:
		return "skiplist"
	}
	return "hashtable"
}
