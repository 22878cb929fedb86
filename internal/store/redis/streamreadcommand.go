package redis

import (
	"bytes"
	"math"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// MaxStreams bounds the streams of one XREAD. A blocked one looks at all whenever one has changed.
const MaxStreams = 10_000

const errUnbalanced ReplyError = "ERR Unbalanced XREAD list of streams: for each stream key an " +
	"ID or '$' must be specified."

func blockInScript(name []byte) error {
	return ReplyError("ERR " + string(name) + " command is not allowed with BLOCK option from scripts")
}

// planXRead plans XREAD [COUNT count] [BLOCK ms] STREAMS key… id…
func planXRead(p *Plan, a [][]byte) {
	name := a[0]
	q := ReadStreams{}
	waitMs := int64(0)
	for a = a[1:]; p.Err == nil && (len(a) < 2 || !Is(a[0], "streams")); a = a[min(2, len(a)):] {
		switch {
		case len(a) > 1 && Is(a[0], "count"):
			q.Count = uint64(max(p.Integer(a[1]), 0))
		case len(a) > 1 && Is(a[0], "block") && p.script != nil:
			p.Fail(blockInScript(name))
		case len(a) > 1 && Is(a[0], "block"):
			waitMs = p.timeoutMs(a[1])
		case len(a) > 2 && Is(a[0], "group"), len(a) > 0 && Is(a[0], "noack"):
			p.Fail(ReplyError("ERR The " + strings.ToUpper(string(a[0])) + " option is only supported " +
				"by XREADGROUP. You called XREAD instead."))
		default:
			p.Fail(ErrSyntax)
		}
	}
	if p.Err != nil || len(a)%2 == 0 {
		p.Fail(errUnbalanced)
		return
	}
	names, ids := a[1:1+len(a)/2], a[1+len(a)/2:]
	if len(names) > MaxStreams {
		p.Fail(errManyStreams)
		return
	}
	q.From = make([]Position, len(names))
	for i, name := range names {
		if q.From[i] = readPosition(p, name, ids[i]); p.Err != nil {
			checkTypesFirst(p, names[:i+1], keyspace.Stream)
			return
		}
	}
	if waitMs > 0 && p.MayBlock {
		awaitEntries(p, q, waitMs)
	} else {
		addStep(p, q, formatStreams)
	}
}

func (p *parser) timeoutMs(argument []byte) int64 {
	ms := p.IntegerFrom(math.MinInt64, argument, "ERR timeout is not an integer or out of range")
	if ms < 0 {
		p.Fail(ReplyError("ERR timeout is negative"))
	} else if ms == 0 || ms > foreverMs {
		return foreverMs
	}
	return ms
}

func readPosition(p *Plan, name, id []byte) Position {
	if Is(id, "$") {
		return Position{Name: string(name), AtEnd: true}
	} else if Is(id, ">") {
		p.Fail(ReplyError("ERR The > ID can be specified only when calling XREADGROUP using the " +
			"GROUP <group> <consumer> option."))
	}
	return Position{Name: string(name), After: p.streamID(id, 0)}
}

// wokenCount is the COUNT of an XREAD without one that has had to wait, as in Redis.
const wokenCount = 1000

// awaitEntries plans a blocking XREAD. Its first read does not wait: it checks the types, and finds
// the IDs that $ stands for. If it finds no entry, a second read waits for one after those IDs.
func awaitEntries(p *Plan, q ReadStreams, waitMs int64) {
	addStep(p, q, func(f *Formatter) {
		r := f.Next()
		if q.Waiting = r.Code == execution.OK && r.Size == 0; !q.Waiting {
			writeStreams(f, r)
			return
		}
		rest := q.From
		f.each(func(_ ReplyWriter, id []byte) {
			for !rest[0].AtEnd {
				rest = rest[1:]
			}
			rest[0].After, rest[0].AtEnd = StreamIDOf(id), false
		})
	})
	p.Blocks, p.Sequel = true, func(p *Plan) {
		if q.Count == 0 {
			q.Count = wokenCount
		}
		if q.Waiting {
			p.Blocks, p.WaitMs = true, waitMs
			addStep(p, q, formatStreams)
		}
	}
}

func formatStreams(f *Formatter) { writeStreams(f, f.Next()) }

// writeStreams writes the reply to ReadStreams, which must be the last one.
func writeStreams(f *Formatter, r *Reply) {
	switch {
	case f.Failed(r):
		return
	case r.Size == 0:
		f.NullArray()
		return
	}
	f.chargeElements()
	if f.IsRESP3() {
		f.Map(int(r.Size))
	} else {
		f.Array(int(r.Size))
	}
	left := int64(0) // entries of the current stream
	f.each(func(w ReplyWriter, element []byte) {
		if left > 0 {
			left--
			writeEntry(w, element)
			return
		}
		count, name, _ := bytes.Cut(element, []byte(" "))
		if left, _ = ParseInteger(count); !w.IsRESP3() {
			w.Array(2)
		}
		w.Bulk(name)
		w.Array(int(left))
	})
}

var errManyStreams = ReplyError(
	"ERR XREAD may read at most " + strconv.Itoa(MaxStreams) + " streams")

// keysAfterStreams finds the keys of XREAD, which are the first half of what follows STREAMS.
func keysAfterStreams(a [][]byte) [][]byte {
	for i, argument := range a {
		if rest := a[i+1:]; Is(argument, "streams") {
			return rest[:len(rest)/2]
		}
	}
	return nil
}
