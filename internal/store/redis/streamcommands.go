package redis

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

const (
	kindAddEntry    execution.Kind = 80
	kindTrimStream  execution.Kind = 81
	kindReadEntries execution.Kind = 82
	kindReadStreams execution.Kind = 83
)

var streamOperations = since(api.TypesSince,
	declareWrite(kindAddEntry, "addEntry", addEntry, 0),
	declareWrite(kindTrimStream, "trimStream", trimStream, frees),
	declareRead(kindReadEntries, "readEntries", readEntries),
	declareReadStreams(),
)

func declareReadStreams() *execution.Operation {
	d := description("readStreams", 0)
	d.Read = true
	d.Empty = foundNoEntries
	d.WaitClass = keyspace.Stream.WaitClass()
	kind := byte(kindReadStreams) | execution.RedisBit
	return operation.WriteWhen(kind, canReadStreams, readStreams, ReadStreams{}, d)
}

var streamCommands = []*Command{
	data("xadd", -5, Writes, oneKey, planXAdd),
	data("xtrim", -4, Writes, oneKey, planXTrim),
	data("xdel", -3, Writes, oneKey, planXDel),
	data("xlen", 2, Reads, oneKey, planCountMembers(keyspace.Stream)),
	data("xrange", -4, Reads, oneKey, planXRange(false)),
	data("xrevrange", -4, Reads, oneKey, planXRange(true)),
	data("xread", -4, Reads|Blocking, noKeys, planXRead).withKeys(keysAfterStreams),
}

const errInvalidID ReplyError = "ERR Invalid stream ID specified as stream command argument"

// streamID reads an ID. If that has only a time, its sequence number is seq.
func (p *parser) streamID(argument []byte, seq uint64) StreamID {
	const maxBytes = 127
	if len(argument) > maxBytes {
		p.Fail(errInvalidID)
		return StreamID{}
	}
	number := func(text string) uint64 {
		n, err := strconv.ParseUint(strings.TrimPrefix(strings.TrimLeft(text, spaces), "+"), 10, 64)
		if err != nil {
			p.Fail(errInvalidID)
		}
		return n
	}
	ms, rest, complete := strings.Cut(string(argument), "-")
	if complete {
		seq = number(rest)
	}
	return StreamID{Ms: number(ms), Seq: seq}
}

// trimOptions collects the options that XADD and XTRIM share.
type trimOptions struct {
	Retention
	hasLimit bool
}

// read reads the option with which the arguments begin, and returns how many it takes, or 0.
func (o *trimOptions) read(p *Plan, a [][]byte) (taken int) {
	switch {
	case len(a) < 2:
		return 0
	case Is(a[0], "limit"):
		o.Limit, o.hasLimit = readUnsigned(p, "LIMIT", a[1]), true
		return 2
	case !Is(a[0], "maxlen") && !Is(a[0], "minid"):
		return 0
	case o.Keep != KeepAll:
		p.Fail(ReplyError("ERR syntax error, MAXLEN and MINID options at the same time are not " +
			"compatible"))
	}
	if taken = 2; len(a) > 2 && (Is(a[1], "~") || Is(a[1], "=")) {
		o.Approximate, taken = Is(a[1], "~"), 3
	}
	if Is(a[0], "maxlen") {
		o.Keep, o.MaxLen = KeepNewest, readUnsigned(p, "MAXLEN", a[taken-1])
	} else {
		o.Keep, o.MinID = KeepFromID, p.streamID(a[taken-1], 0)
	}
	return taken
}

func readUnsigned(p *Plan, option string, argument []byte) uint64 {
	n := p.Integer(argument)
	if n < 0 {
		p.Fail(ReplyError("ERR The " + option + " argument must be >= 0."))
	}
	return uint64(n)
}

// check returns the options, if they go together.
func (o *trimOptions) check(p *Plan, required bool) Retention {
	switch {
	case o.Keep == KeepAll && o.Limit > 0:
		p.Fail(ReplyError("ERR syntax error, LIMIT cannot be used without specifying a trimming " +
			"strategy"))
	case o.Keep == KeepAll && required:
		p.Fail(ReplyError("ERR syntax error, XTRIM must be called with a trimming strategy"))
	case o.hasLimit && !o.Approximate:
		p.Fail(ReplyError("ERR syntax error, LIMIT cannot be used without the special ~ option"))
	case o.Approximate && !o.hasLimit:
		o.Limit = 100 * blockEntries
	}
	return o.Retention
}

// planXAdd plans XADD key [NOMKSTREAM] [MAXLEN|MINID [=|~] threshold [LIMIT count]] id field value…
func planXAdd(p *Plan, a [][]byte) {
	c, options := AddEntry{TrimStream: TrimStream{Name: p.str(a[1])}}, trimOptions{}
	for a = a[2:]; len(a) > 0; {
		if taken := options.read(p, a); taken > 0 {
			a = a[taken:]
		} else if Is(a[0], "nomkstream") {
			c.MustExist, a = true, a[1:]
		} else {
			c.ID, c.Generate = readNewID(p, a[0])
			c.Values, a = a[1:], nil
		}
	}
	if c.Retention = options.check(p, false); len(c.Values) == 0 || len(c.Values)%2 != 0 {
		p.Fail(ReplyError(WrongArity(p.Name).Error()))
	} else if c.Generate == GenerateNothing && c.ID == (StreamID{}) {
		p.Fail(ReplyError("ERR The ID specified in XADD must be greater than 0-0"))
	}
	for _, value := range c.Values {
		p.value(value)
	}
	addStep(p, c, formatNewID)
}

func readNewID(p *Plan, argument []byte) (StreamID, Generate) {
	if Is(argument, "*") {
		return StreamID{}, GenerateID
	} else if ms, seq, _ := bytes.Cut(argument, []byte("-")); Is(seq, "*") {
		return p.streamID(ms, 0), GenerateSeq
	}
	return p.streamID(argument, 0), GenerateNothing
}

func formatNewID(f *Formatter) {
	switch r := f.Next(); {
	case r.Code == execution.Overflow:
		f.Error("ERR The stream has exhausted the last possible ID, unable to add more items")
	case r.Code == execution.OutOfRange:
		f.Error("ERR The ID specified in XADD is equal or smaller than the target stream top item")
	case !f.Failed(r):
		f.value(r)
	}
}

func planXTrim(p *Plan, a [][]byte) {
	var options trimOptions
	for o := a[2:]; len(o) > 0 && p.Err == nil; {
		taken := options.read(p, o)
		if o = o[taken:]; taken == 0 {
			p.Fail(ErrSyntax)
		}
	}
	addStep(p, TrimStream{Name: p.str(a[1]), Retention: options.check(p, true)}, formatSize)
}

func planXDel(p *Plan, a [][]byte) {
	c := DeleteMembers{Typed: Typed{p.str(a[1]), keyspace.Stream}}
	for _, id := range a[2:] {
		c.Members = append(c.Members, []byte(p.streamID(id, 0).Member()))
	}
	addStep(p, c, formatSize)
	failIf(p, a[1], keyspace.Stream, func(w ReplyWriter) { w.Integer(0) })
}

func planXRange(reverse bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		q := ReadEntries{Name: p.str(a[1]), Reverse: reverse}
		low := a[2]
		high := a[3]
		if reverse {
			low, high = high, low
		}
		q.Min = p.idBound(low, false)
		q.Max = p.idBound(high, true)
		q.Count = math.MaxUint64
		for o := range slices.Chunk(a[4:], 2) {
			if len(o) == 2 && Is(o[0], "count") {
				q.Count = uint64(max(p.Integer(o[1]), 0))
			} else {
				p.Fail(ErrSyntax)
			}
		}
		addStep(p, q, func(f *Formatter) {
			if r := f.Next(); r.Code == execution.OK && q.Count == 0 {
				f.NullArray()
			} else if !f.Failed(r) {
				f.array(writeEntry)
			}
		})
	}
}

// idBound reads an end of a range, and returns the first or the last ID within it.
func (p *parser) idBound(argument []byte, upper bool) (id StreamID) {
	text, open := bytes.CutPrefix(argument, []byte("("))
	switch {
	case Is(argument, "-"):
	case Is(argument, "+"):
		id = maxStreamID
	case upper:
		if id = p.streamID(text, math.MaxUint64); open && id == (StreamID{}) {
			p.Fail(ReplyError("ERR invalid end ID for the interval"))
		} else if open {
			id = id.previous()
		}
	default:
		if id = p.streamID(text, 0); open && id == maxStreamID {
			p.Fail(ReplyError("ERR invalid start ID for the interval"))
		} else if open {
			id = id.next()
		}
	}
	return id
}

// writeEntry writes an element of the reply to ReadEntries.
func writeEntry(w ReplyWriter, element []byte) {
	d := codec.NewDecoder(element[streamIDBytes:])
	count := d.Count(1)
	w.Array(2)
	w.Bulk(StreamIDOf(element).appendText(w.Scratch()))
	w.Array(count)
	for range count {
		w.Bulk(d.Bytes())
	}
}
