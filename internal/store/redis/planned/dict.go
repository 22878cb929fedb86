package planned

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// planCountMembers plans a command like HLEN key.
func planCountMembers(of keyspace.Type) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.CountMembers{Typed: redis.Typed{Name: p.StringOf(a[1]), Type: of}},
			formatSize)
	}
}

// planDeleteMembers plans a command like HDEL key member….
func planDeleteMembers(of keyspace.Type) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.DeleteMembers{
			Typed: redis.Typed{Name: p.StringOf(a[1]), Type: of}, Members: a[2:],
		}, formatSize)
	}
}

// planGetMembers plans a command like HMGET key member….
func planGetMembers(of keyspace.Type, withValues bool, f redis.Format) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		redis.AddStep(p, redis.GetMembers{
			Typed: redis.Typed{Name: p.StringOf(a[1]), Type: of}, Members: a[2:], WithValues: withValues,
		}, f)
	}
}

// orNull adapts write to the elements of a GetMembers reply. An empty element means a missing
// member, and is written as null. In any other element, the value follows the first byte.
func orNull(write func(redis.ReplyWriter, []byte)) func(redis.ReplyWriter, []byte) {
	return func(w redis.ReplyWriter, element []byte) {
		if len(element) == 0 {
			w.Null()
		} else {
			write(w, element[1:])
		}
	}
}

// formatArray writes the elements of the reply as an array.
func formatArray(write func(redis.ReplyWriter, []byte)) redis.Format {
	return func(f *redis.Formatter) {
		if r := f.Next(); !f.Failed(r) {
			f.ElementArray(write)
		}
	}
}

// planScanMembers plans a command like HSCAN key cursor [MATCH pattern] [COUNT count]. writeValue
// writes every second element of the page, which is the value or the score in a hash or a sorted
// set.
func planScanMembers(of keyspace.Type, writeValue func(redis.ReplyWriter, []byte)) redis.PlanFunc {
	format := func(f *redis.Formatter) {
		if r := f.Next(); !f.Failed(r) {
			f.ChargeElements()
			f.Array(2)
			f.String(strconv.FormatUint(r.Size, 10))
			write, other := redis.ReplyWriter.Bulk, writeValue
			f.ElementArray(func(w redis.ReplyWriter, element []byte) {
				write(w, element)
				write, other = other, write
			})
		}
	}
	return func(p *redis.Plan, a [][]byte) {
		q := redis.ScanMembers{
			Typed: redis.Typed{Name: p.StringOf(a[1]), Type: of}, Cursor: readCursor(p, a[2]),
		}
		if p.Err == nil {
			q.Pattern, q.Count = readScanOptions(p, a[3:], nil)
			redis.AddStep(p, q, format)
			failIf(p, a[1], of, writeEmptyPage)
		}
	}
}

func writeEmptyPage(w redis.ReplyWriter) {
	w.Array(2)
	w.String("0")
	w.Array(0)
}
