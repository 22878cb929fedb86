package redis

import (
	"cmp"
	"encoding/binary"
	"math"
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// ReadEntries asks for the entries of a stream with IDs from Min to Max, both included. Each entry
// is one element of the reply: its encoded ID followed by its stored value (see stream.go). The
// code is NoSuchKey if the stream is absent.
type ReadEntries struct {
	Name     string
	Min, Max StreamID
	Reverse  bool   // from the newest entry down
	Count    uint64 // entries to return at most
}

// Record encodes or decodes the operation's arguments.
func (c *ReadEntries) Record(r *codec.Record) {
	r.String(&c.Name)
	c.Min.Record(r)
	c.Max.Record(r)
	r.Bool(&c.Reverse)
	r.Uvarint(&c.Count)
}

// Fields declares the one name that the operation touches.
func (c *ReadEntries) Fields() []operation.Field { return onlyName(&c.Name) }

// RankAfter returns the number of entries up to and including an ID.
func RankAfter(d *keyspace.Dict, id StreamID) int { return d.Rank(id.Member()+"\x00", "") }

// emitEntries adds a range of a stream's entries to a reply.
func emitEntries(x *Execution, r *Reply, d *keyspace.Dict, s Ranks, reverse bool) execution.Code {
	if !x.Rules.StepPrices {
		return emitEntriesV5(x, r, d, s, reverse)
	}
	failure := execution.ResultsTooLarge
	emit := func(id, entry string) bool {
		if !x.ChargeWork(execution.Cost, len(entry)) {
			failure = execution.TooCostly
			return false
		}
		return (!x.InScript || MayDecode(x, entry)) && x.EmitJoined(r, id, entry)
	}
	if !Walk(d, s, reverse, emit) {
		return failure
	}
	return execution.OK
}

// MayDecode counts each field and value of a stream entry towards the reply's size limit, and
// reports whether they fit. Only a script needs this, because it holds all of them in decoded form
// at once. A connection decodes an entry while it sends it.
func MayDecode(x *Execution, entry string) bool {
	x.Stretch(RoomOfEntry(x, entry))
	return x.ChargeBytes(execution.Returned, roomOfFields(entry))
}

func roomOfFields(entry string) int {
	count, _ := binary.Uvarint([]byte(entry[:min(len(entry), binary.MaxVarintLen32)]))
	return int(count) * keyspace.TouchCost
}

// RoomOfEntry returns the number of bytes that an entry counts towards the limit on a reply.
func RoomOfEntry(x *Execution, entry string) int {
	room := StreamIDBytes + len(entry) + keyspace.TouchCost
	if x.InScript {
		room += roomOfFields(entry) + keyspace.TouchCost
	}
	return room
}

// fitting returns the longest prefix of the range s whose entries fit into Budget.SpareRoom. If
// atLeastOne is true, the result includes the first entry whatever its size.
func fitting(x *Execution, d *keyspace.Dict, s Ranks, atLeastOne bool) Ranks {
	room, count := x.SpareRoom(), 0
	Walk(d, s, false, func(_, entry string) bool {
		room -= RoomOfEntry(x, entry)
		if room >= 0 || atLeastOne && count == 0 {
			count++
		}
		return room >= 0
	})
	return Ranks{s.From, s.From + count}
}

func readEntries(x *Execution, _ *statemachine.Context, q ReadEntries) (r Reply) {
	d, code := DictToSearch(x, keyspace.Stream, q.Name)
	if code != execution.OK || !d.Exists() {
		return Reply{Code: cmp.Or(code, execution.NoSuchKey)}
	}
	s := Ranks{d.Rank(q.Min.Member(), ""), RankAfter(&d, q.Max)}
	if code = emitEntries(x, &r, &d, s.Page(0, q.Count, q.Reverse), q.Reverse); code != execution.OK {
		return Reply{Code: code}
	}
	return r
}

// ReadStreams asks for the entries after a position in each of several streams. Reply.Size is the
// number of streams that have such entries. For each of these streams, Reply.Values has the element
// "COUNT NAME", followed by COUNT entries in the format of ReadEntries. If no stream has such
// entries, Reply.Values instead has the last ID (Dict.Head) of each stream whose position is AtEnd.
type ReadStreams struct {
	NoFields
	From  []Position
	Count uint64 // entries of each stream to return at most; 0: all
	// Waiting is set for the read of a client that is already blocked. A name that holds another type
	// then counts as absent, instead of causing an error.
	Waiting bool
}

// Position is a place in a stream.
type Position struct {
	Name  string
	After StreamID
	AtEnd bool // the position is the end of the stream, and After is ignored
}

// Record encodes or decodes the position.
func (p *Position) Record(r *codec.Record) {
	r.String(&p.Name)
	p.After.Record(r)
	r.Bool(&p.AtEnd)
}

// Record encodes or decodes the operation's arguments.
func (c *ReadStreams) Record(r *codec.Record) {
	codec.List(r, &c.From)
	r.Uvarint(&c.Count)
	r.Bool(&c.Waiting)
}

// Names returns the names that the operation touches.
func (c *ReadStreams) Names() []string {
	names := make([]string, len(c.From))
	for i, p := range c.From {
		names[i] = p.Name
	}
	return names
}

// rest returns the ranks of the entries of d that come after the position.
func (p *Position) rest(d *keyspace.Dict) Ranks {
	if p.AtEnd {
		return Ranks{}
	}
	return Ranks{RankAfter(d, p.After), d.Len()}
}

func canReadStreams(x *Execution, q ReadStreams) bool {
	for _, p := range q.From {
		if d := x.Dict(keyspace.Stream, p.Name); p.rest(&d).len() > 0 {
			return true
		}
	}
	return false
}

func readStreams(x *Execution, _ *statemachine.Context, q ReadStreams) (r Reply) {
	if !x.ChargeWork(execution.Members, len(q.From)) {
		return Reply{Code: execution.TooManyMembers}
	}
	var lastIDs []string
	for _, p := range q.From {
		d, code := dict(x, keyspace.Stream, p.Name)
		s := p.rest(&d).Page(0, cmp.Or(q.Count, math.MaxUint64), false)
		if q.Count > 0 && x.MayStretch() && x.Stream == nil { // a dispatch.View never shortens the result
			if short := fitting(x, &d, s, r.Size == 0); short.len() < s.len() && x.CutsPage() {
				s = short
			}
		}
		switch {
		case code != execution.OK && !q.Waiting:
			return Reply{Code: code}
		case p.AtEnd:
			lastIDs = append(lastIDs, d.Head)
		case s.len() == 0:
		case x.Emit(&r, strconv.Itoa(s.len())+" "+p.Name):
			if code = emitEntries(x, &r, &d, s, false); code != execution.OK {
				return Reply{Code: code}
			}
			r.Size++
		default:
			return Reply{Code: execution.ResultsTooLarge}
		}
	}
	for _, id := range lastIDs {
		if r.Size == 0 && !x.Emit(&r, id) {
			return Reply{Code: execution.ResultsTooLarge}
		}
	}
	return r
}

// FoundNoEntries reports whether an encoded reply to ReadStreams is successful but has no entries.
// ReadStreams uses it as its operation.Description.Empty.
func FoundNoEntries(reply []byte) bool {
	r, _ := execution.DecodeReply(reply) // cannot fail, because this node has encoded the reply
	return r.Code == execution.OK && r.Size == 0
}

// MaxStreams limits the number of streams in one XREAD, because a blocked XREAD checks all its
// streams whenever one of them changes.
const MaxStreams = 10_000

// ErrUnbalanced is the reply to a read whose numbers of streams and IDs differ.
const ErrUnbalanced ReplyError = "ERR Unbalanced XREAD list of streams: for each stream key an " +
	"ID or '$' must be specified."

// BlockInScript returns the error for a script that calls the named command with the option BLOCK.
func BlockInScript(name []byte) error {
	return ReplyError("ERR " + string(name) + " command is not allowed with BLOCK option from scripts")
}

// WokenCount is the default COUNT of an XREAD that has blocked and is then woken, as in Redis.
const WokenCount = 1000

// ErrManyStreams is the reply to a read of more than MaxStreams streams.
var ErrManyStreams = ReplyError(
	"ERR XREAD may read at most " + strconv.Itoa(MaxStreams) + " streams")
