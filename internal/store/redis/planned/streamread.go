package planned

import (
	"bytes"
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// planXRead plans XREAD [COUNT count] [BLOCK ms] STREAMS key… id…
func planXRead(p *redis.Plan, a [][]byte) {
	name := a[0]
	q := redis.ReadStreams{}
	waitMs := int64(0)
	for a = a[1:]; p.Err == nil && (len(a) < 2 || !redis.Is(a[0], "streams")); a = a[min(2, len(a)):] {
		switch {
		case len(a) > 1 && redis.Is(a[0], "count"):
			q.Count = uint64(max(p.Integer(a[1]), 0))
		case len(a) > 1 && redis.Is(a[0], "block") && p.Script != nil:
			p.Fail(redis.BlockInScript(name))
		case len(a) > 1 && redis.Is(a[0], "block"):
			waitMs = p.TimeoutMs(a[1])
		case len(a) > 2 && redis.Is(a[0], "group"), len(a) > 0 && redis.Is(a[0], "noack"):
			p.Fail(redis.ReplyError("ERR The " + strings.ToUpper(string(a[0])) +
				" option is only supported " +
				"by XREADGROUP. You called XREAD instead."))
		default:
			p.Fail(redis.ErrSyntax)
		}
	}
	if p.Err != nil || len(a)%2 == 0 {
		p.Fail(redis.ErrUnbalanced)
		return
	}
	names, ids := a[1:1+len(a)/2], a[1+len(a)/2:]
	if len(names) > redis.MaxStreams {
		p.Fail(redis.ErrManyStreams)
		return
	}
	q.From = make([]redis.Position, len(names))
	for i, name := range names {
		if q.From[i] = readPosition(p, name, ids[i]); p.Err != nil {
			checkTypesFirst(p, names[:i+1], keyspace.Stream)
			return
		}
	}
	if waitMs > 0 && p.MayBlock {
		awaitEntries(p, q, waitMs)
	} else {
		redis.AddStep(p, q, formatStreams)
	}
}

func readPosition(p *redis.Plan, name, id []byte) redis.Position {
	if redis.Is(id, "$") {
		return redis.Position{Name: string(name), AtEnd: true}
	} else if redis.Is(id, ">") {
		p.Fail(redis.ReplyError("ERR The > ID can be specified only when calling XREADGROUP using the " +
			"GROUP <group> <consumer> option."))
	}
	return redis.Position{Name: string(name), After: p.StreamID(id, 0)}
}

// awaitEntries plans a blocking XREAD. Its first read does not wait: it checks the types of the
// keys, and resolves each $ to an ID. If that read finds no entry, a second read waits for an entry
// after those IDs.
func awaitEntries(p *redis.Plan, q redis.ReadStreams, waitMs int64) {
	redis.AddStep(p, q, func(f *redis.Formatter) {
		r := f.Next()
		if q.Waiting = r.Code == execution.OK && r.Size == 0; !q.Waiting {
			writeStreams(f, r)
			return
		}
		rest := q.From
		f.Each(func(_ redis.ReplyWriter, id []byte) {
			for !rest[0].AtEnd {
				rest = rest[1:]
			}
			rest[0].After, rest[0].AtEnd = redis.StreamIDOf(id), false
		})
	})
	p.Blocks, p.FollowUp = true, func(p *redis.Plan) {
		if q.Count == 0 {
			q.Count = redis.WokenCount
		}
		if q.Waiting {
			p.Blocks, p.WaitMs = true, waitMs
			redis.AddStep(p, q, formatStreams)
		}
	}
}

func formatStreams(f *redis.Formatter) { writeStreams(f, f.Next()) }

// writeStreams writes r, the reply to a ReadStreams. r must be the last reply, because f.Each
// yields the elements of that reply.
func writeStreams(f *redis.Formatter, r *execution.Reply) {
	switch {
	case f.Failed(r):
		return
	case r.Size == 0:
		f.NullArray()
		return
	}
	f.ChargeElements()
	if f.IsRESP3() {
		f.Map(int(r.Size))
	} else {
		f.Array(int(r.Size))
	}
	left := int64(0) // the entries of the current stream that are still to be written
	f.Each(func(w redis.ReplyWriter, element []byte) {
		if left > 0 {
			left--
			redis.WriteEntry(w, element)
			return
		}
		count, name, _ := bytes.Cut(element, []byte(" "))
		if left, _ = redis.ParseInteger(count); !w.IsRESP3() {
			w.Array(2)
		}
		w.Bulk(name)
		w.Array(int(left))
	})
}

// keysAfterStreams returns the keys of XREAD, which are the first half of the arguments after
// STREAMS.
func keysAfterStreams(a [][]byte) [][]byte {
	for i, argument := range a {
		if rest := a[i+1:]; redis.Is(argument, "streams") {
			return rest[:len(rest)/2]
		}
	}
	return nil
}
