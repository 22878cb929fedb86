package planned

import (
	"cmp"
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

var nameCommands = []*redis.Command{
	redis.Row("del", -2, redis.Writes, redis.AllKeys, planDel),
	redis.Row("unlink", -2, redis.Writes, redis.AllKeys, planDel),
	redis.Row("exists", -2, redis.Reads, redis.AllKeys, planExists),
	redis.Row("touch", -2, redis.Reads, redis.AllKeys, planExists),
	redis.Row("type", 2, redis.Reads, redis.OneKey, planDescribe(writeType)),
	redis.Row("rename", 3, redis.Writes, redis.TwoKeys, planRename(false)).NotIdempotent(),
	redis.Row("renamenx", 3, redis.Writes, redis.TwoKeys, planRename(true)).NotIdempotent(),
	redis.Row("expire", -3, redis.Writes, redis.OneKey, planExpire(inSeconds)),
	redis.Row("pexpire", -3, redis.Writes, redis.OneKey, planExpire(inMilliseconds)),
	redis.Row("expireat", -3, redis.Writes, redis.OneKey, planExpire(atSecond)),
	redis.Row("pexpireat", -3, redis.Writes, redis.OneKey, planExpire(atMillisecond)),
	redis.Row("persist", 2, redis.Writes, redis.OneKey, planPersist),
	redis.Row("ttl", 2, redis.Reads, redis.OneKey, planDescribe(writeDeadline(inSeconds))),
	redis.Row("pttl", 2, redis.Reads, redis.OneKey, planDescribe(writeDeadline(inMilliseconds))),
	redis.Row("expiretime", 2, redis.Reads, redis.OneKey, planDescribe(writeDeadline(atSecond))),
	redis.Row("pexpiretime", 2, redis.Reads, redis.OneKey, planDescribe(writeDeadline(atMillisecond))),
	redis.Row("keys", 2, redis.Reads, redis.NoKeys, planKeys),
	redis.Row("scan", -2, redis.Reads, redis.NoKeys, planScan),
	redis.Row("dbsize", 1, redis.Reads, redis.NoKeys, planDBSize),
	redis.Row("flushdb", -1, redis.Writes, redis.NoKeys, planFlush(redis.Flush{})),
	redis.Row("flushall", -1, redis.Writes, redis.NoKeys, planFlush(redis.FlushAll{})),
	redis.Row("time", 1, redis.Reads, redis.NoKeys, planTime),
	redis.Container("memory", redis.Row("memory|usage", -3, redis.Reads,
		redis.KeyPositions{First: 2, Last: 2, Step: 1}, planMemoryUsage)),
}

func planDel(p *redis.Plan, a [][]byte) {
	if len(a) == 2 { // a single key uses the same operation as a deletion over HTTP
		redis.AddStep(p, native.DeleteKey{Key: p.StringOf(a[1])}, formatDone)
	} else {
		redis.AddStep(p, redis.Delete{Keys: a[1:]}, formatSize)
	}
}

// planExists plans EXISTS and TOUCH.
func planExists(p *redis.Plan, a [][]byte) {
	for _, name := range a[1:] {
		redis.AddStep(p, redis.Describe{Name: p.StringOf(name)}, formatExisting)
	}
}

func formatExisting(f *redis.Formatter) {
	count := int64(0)
	for f.Left() > 0 {
		r := f.Next()
		if f.Failed(r) {
			f.Skip()
			return
		}
		count += int64(min(r.Object.Type, 1))
	}
	f.Integer(count)
}

// planDescribe plans a command, such as TYPE or TTL, that reads the metadata of the key in its
// first argument. write formats the reply from that metadata.
func planDescribe(write func(*redis.Formatter, *execution.ObjectInfo)) redis.PlanFunc {
	f := func(f *redis.Formatter) {
		if r := f.Next(); !f.Failed(r) {
			write(f, r.Object)
		}
	}
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.Describe{Name: p.StringOf(a[1])}, f)
	}
}

func writeType(f *redis.Formatter, o *execution.ObjectInfo) {
	f.Status(cmp.Or(o.Type.Class(), "none"))
}

// writeDeadline returns a function that writes the reply of TTL, PTTL, EXPIRETIME or PEXPIRETIME,
// depending on unit.
func writeDeadline(unit timeUnit) func(*redis.Formatter, *execution.ObjectInfo) {
	return func(f *redis.Formatter, o *execution.ObjectInfo) {
		logTime, unix := f.Now(o)
		ms := int64(o.Expires) - logTime
		if unit.mode == redis.At {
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

var describeBytes = planDescribe(func(f *redis.Formatter, o *execution.ObjectInfo) {
	if o.Type == 0 {
		f.Null()
	} else {
		f.Integer(int64(o.Bytes))
	}
})

// planMemoryUsage plans MEMORY USAGE key [SAMPLES count].
func planMemoryUsage(p *redis.Plan, a [][]byte) {
	if len(a) == 5 && redis.Is(a[3], "samples") {
		p.Integer(a[4])
	} else if len(a) != 3 {
		p.Fail(redis.ErrSyntax)
	}
	describeBytes(p, a[1:])
}

var expireConditions = map[string]redis.ExpireIf{
	"nx": redis.IfPersistent, "xx": redis.IfVolatile, "gt": redis.IfLater, "lt": redis.IfEarlier,
}

func planExpire(unit timeUnit) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		c := redis.Expire{Name: p.StringOf(a[1])}
		for _, option := range a[3:] {
			condition := expireConditions[redis.Lowered(option)]
			c.If |= condition
			if condition == 0 {
				p.Fail(redis.ReplyError("ERR Unsupported option " + redis.Excerpt(option)))
			}
		}
		const both = redis.IfLater | redis.IfEarlier
		if c.If&redis.IfPersistent != 0 && c.If != redis.IfPersistent {
			p.Fail(redis.ReplyError("ERR NX and XX, GT or LT options at the same time are not compatible"))
		} else if c.If&both == both {
			p.Fail(redis.ReplyError("ERR GT and LT options at the same time are not compatible"))
		}
		c.Expiry = readExpiry(p, unit, a[2], math.MinInt64)
		redis.AddStep(p, c, formatDone)
	}
}

func planPersist(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.Expire{Name: p.StringOf(a[1]), If: redis.IfVolatile}, formatDone)
}

func planRename(ifAbsent bool) redis.PlanFunc {
	f := func(f *redis.Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case r.Code == execution.NoSuchKey:
			f.Error(redis.ErrNoSuchKey)
		case !ifAbsent:
			f.Status("OK")
		case r.Code == execution.OK:
			f.Integer(1)
		default:
			f.Integer(0)
		}
	}
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.Rename{From: p.StringOf(a[1]), To: p.StringOf(a[2]), IfAbsent: ifAbsent},
			f)
	}
}

// planFlush plans FLUSHDB and FLUSHALL.
func planFlush(argument any) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		if len(a) > 2 || len(a) == 2 && !redis.Is(a[1], "sync") && !redis.Is(a[1], "async") {
			p.Fail(redis.ErrSyntax)
		}
		p.Step(argument, redis.FormatOK)
	}
}

func planDBSize(p *redis.Plan, _ [][]byte) { redis.AddStep(p, redis.Count{}, formatSize) }

func readPattern(p *redis.Plan, argument []byte) []byte {
	if len(argument) > redis.MaxPatternBytes {
		p.Fail(redis.ErrLongPattern)
	}
	return argument
}

func planKeys(p *redis.Plan, a [][]byte) {
	redis.AddStep(p, redis.Scan{Pattern: readPattern(p, a[1]), Strings: true, Lists: true},
		formatElements)
}

func readCursor(p *redis.Plan, argument []byte) uint64 {
	cursor, err := strconv.ParseUint(string(argument), 10, 64)
	if err != nil {
		p.Fail(redis.ReplyError("ERR invalid cursor"))
	}
	return cursor
}

// readScanOptions reads MATCH and COUNT, and TYPE unless setType is nil.
func readScanOptions(
	p *redis.Plan, a [][]byte, setType func([]byte),
) (pattern []byte, count uint64) {
	for pattern, count = []byte("*"), 10; len(a) > 0; a = a[min(2, len(a)):] {
		switch {
		case len(a) == 1:
			p.Fail(redis.ErrSyntax)
		case redis.Is(a[0], "match"):
			pattern = readPattern(p, a[1])
		case redis.Is(a[0], "type") && setType != nil:
			setType(a[1])
		case redis.Is(a[0], "count"):
			n := p.Integer(a[1])
			if count = uint64(n); n < 1 {
				p.Fail(redis.ErrSyntax)
			}
		default:
			p.Fail(redis.ErrSyntax)
		}
	}
	return pattern, count
}

// planScan plans SCAN cursor [MATCH pattern] [COUNT count] [TYPE type].
func planScan(p *redis.Plan, a [][]byte) {
	q := redis.Scan{Cursor: readCursor(p, a[1]), Strings: true, Lists: true}
	q.From = p.Caller.NameOfCursor(q.Cursor)
	var class []byte
	q.Pattern, q.Count = readScanOptions(p, a[2:], func(argument []byte) {
		class = argument
		q.Strings = redis.Is(argument, "string")
		q.Lists = redis.Is(argument, "list")
	})
	for _, of := range keyspace.DictTypes {
		if redis.Is(class, of.Class()) {
			redis.AddStep(p, redis.ScanType{Scan: q, Type: of}, formatScan)
			return
		}
	}
	redis.AddStep(p, q, formatScan)
}

func formatScan(f *redis.Formatter) {
	if r := f.Next(); !f.Failed(r) {
		f.ChargeElements()
		f.Array(2)
		f.String(strconv.FormatUint(f.Replies.CursorOf(r.Next), 10))
		f.ElementArray(redis.ReplyWriter.Bulk)
	}
}

// planTime plans TIME. It reports the cluster's clock, which is also the clock that EXPIREAT uses.
func planTime(p *redis.Plan, _ [][]byte) {
	redis.AddStep(p, redis.Clock{}, func(f *redis.Formatter) {
		if r := f.Next(); !f.Failed(r) {
			_, ms := f.Now(r.Object)
			f.Time(ms)
		}
	})
}
