package redis

import (
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// since keeps operations out of the log before a cluster version, and returns them.
func since(version uint64, operations ...*execution.Operation) []*execution.Operation {
	for _, o := range operations {
		o.MinVersion = version
	}
	return operations
}

const (
	kindGetMembers    execution.Kind = 42
	kindDeleteMembers execution.Kind = 43
	kindScanMembers   execution.Kind = 44
	kindCountMembers  execution.Kind = 45
	kindScanType      execution.Kind = 56
)

var dictOperations = since(api.TypesSince,
	declareRead(kindGetMembers, "getMembers", getMembers),
	declareWrite(kindDeleteMembers, "deleteMembers", deleteMembers, frees),
	declareRead(kindScanMembers, "scanMembers", scanMembers),
	declareRead(kindCountMembers, "countMembers", countMembers),
	declareRead(kindScanType, "scanType", scanType),
)

// planCountMembers plans a command like HLEN key.
func planCountMembers(of keyspace.Type) PlanFunc {
	return func(p *Plan, a [][]byte) { addStep(p, CountMembers{Typed{p.str(a[1]), of}}, formatSize) }
}

// planDeleteMembers plans a command like HDEL key member….
func planDeleteMembers(of keyspace.Type) PlanFunc {
	return func(p *Plan, a [][]byte) {
		addStep(p, DeleteMembers{Typed{p.str(a[1]), of}, a[2:]}, formatSize)
	}
}

// planGetMembers plans a command like HMGET key member….
func planGetMembers(of keyspace.Type, withValues bool, f Format) PlanFunc {
	return func(p *Plan, a [][]byte) {
		addStep(p, GetMembers{Typed{p.str(a[1]), of}, a[2:], withValues}, f)
	}
}

// orNull returns a function that writes the value in an element of GetMembers, or null.
func orNull(write func(ReplyWriter, []byte)) func(ReplyWriter, []byte) {
	return func(w ReplyWriter, element []byte) {
		if len(element) == 0 {
			w.Null()
		} else {
			write(w, element[1:])
		}
	}
}

// formatArray writes the elements of the reply as an array.
func formatArray(write func(ReplyWriter, []byte)) Format {
	return func(f *Formatter) {
		if r := f.Next(); !f.Failed(r) {
			f.array(write)
		}
	}
}

// planScanMembers plans a command like HSCAN key cursor [MATCH pattern] [COUNT count]. writeValue
// writes every second element.
func planScanMembers(of keyspace.Type, writeValue func(ReplyWriter, []byte)) PlanFunc {
	format := func(f *Formatter) {
		if r := f.Next(); !f.Failed(r) {
			f.chargeElements()
			f.Array(2)
			f.String(strconv.FormatUint(r.Size, 10))
			write, other := ReplyWriter.Bulk, writeValue
			f.array(func(w ReplyWriter, element []byte) {
				write(w, element)
				write, other = other, write
			})
		}
	}
	return func(p *Plan, a [][]byte) {
		q := ScanMembers{Typed: Typed{p.str(a[1]), of}, Cursor: readCursor(p, a[2])}
		if p.Err == nil {
			q.Pattern, q.Count = readScanOptions(p, a[3:], nil)
			addStep(p, q, format)
			failIf(p, a[1], of, writeEmptyPage)
		}
	}
}

func writeEmptyPage(w ReplyWriter) {
	w.Array(2)
	w.String("0")
	w.Array(0)
}

// randomMembers runs a command like HRANDFIELD key [count [option]]. The option adds the values. A
// negative count allows duplicates.
func randomMembers(of keyspace.Type, option string) handler {
	return func(c *call, a [][]byte) {
		if len(a) == 1 {
			randomMember(c, c.dict(of, a[0]))
			return
		}
		wanted, withValues := c.sampleCount(a[1]), len(a) == 3 && Is(a[2], option)
		count := int(min(max(wanted, -wanted), math.MaxInt))
		c.expect(len(a) == 2 || withValues, ErrSyntax)
		c.expect(!withValues || max(wanted, -wanted) <= math.MaxInt64/2, "ERR value is out of range")
		d := c.dict(of, a[0])
		if wanted > 0 || !d.Exists() {
			count = min(count, d.Len())
		}
		c.replyMembers(of, count, withValues, c.sample(d, count, wanted > 0))
	}
}

func randomMember(c *call, d *keyspace.Dict) {
	for member := range c.sample(d, min(1, d.Len()), false) {
		c.replyString(member)
		return
	}
	c.replyNull()
}
