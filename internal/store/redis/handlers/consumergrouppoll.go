package handlers

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// Workers poll with XREADGROUP and XAUTOCLAIM, and a poll that changes nothing need not enter the
// log. So a connection runs these commands in up to three requests. It begins with a Poll, which is
// a read. If the command would change anything, it then sends the command as a write (Words). If
// the command blocks and has found no entry, it ends with an AwaitGroup.

const (
	kindPoll        execution.Kind = 84
	kindAwaitGroup  execution.Kind = 85
	kindProbeGroups execution.Kind = 86
)

var (
	pollOperation       = declarePoll()
	awaitGroupOperation = redis.DeclareGuard(declareAwaitGroup())
	probeOperation      = redis.DeclareRead(kindProbeGroups, "probeGroups", probeGroups)
)

// GroupOperations has the operations with which the consumers of a consumer group poll and block.
var GroupOperations = redis.SinceVersion(api.GroupsSince,
	pollOperation, awaitGroupOperation, probeOperation)

// Poll tries to run XREADGROUP or XAUTOCLAIM as a read. If the command needs to write, or exceeds a
// limit, Reply.Values is empty, and the connection sends the command again as a write.
type Poll struct{ Words }

func declarePoll() *execution.Operation {
	o := redis.DeclareRead(kindPoll, "poll", poll)
	o.Role = operation.Writer
	return o
}

func poll(x *Execution, ctx *statemachine.Context, q Poll) Reply {
	if cmd := rowsByName[q.Command]; cmd == nil || !cmd.isPolled || x.Stream != nil {
		return Reply{Code: execution.BadRequest}
	}
	q.polls = true
	if r := q.run(x, ctx, false); r.Code != checked.MustWrite && !r.Code.ExceedsLimits() {
		return r
	}
	return Reply{}
}

// AwaitGroup is an XREADGROUP that can block.
type AwaitGroup struct {
	Words
	Polled bool // an earlier request found the consumer groups, but no new entries
}

// Record encodes or decodes the argument.
func (c *AwaitGroup) Record(r *codec.Record) {
	c.Words.Record(r)
	r.Bool(&c.Polled)
}

func declareAwaitGroup() *execution.Operation {
	o := redis.DeclareWait(kindAwaitGroup, "xreadgroup", canReadGroup, awaitGroup)
	o.WaitClass = keyspace.GroupWaitClass
	o.WaitGroup = func(command []byte) string {
		a, _ := o.Decode(command) // cannot fail: this node has encoded the command
		// Prepend ":", because a consumer group's name may be empty, but api.Wait.Group must not be.
		return ":" + string(parseGroupRead(new(redis.Parser), a.(*AwaitGroup).Arguments).group)
	}
	o.Probe = func(names []string) ([]byte, func([]byte) bool) {
		q := ProbeGroups{Group: names[len(names)-1][1:]}
		for _, name := range names[:len(names)-1] {
			q.Keys = append(q.Keys, []byte(name))
		}
		query := probeOperation.Encode(nil, &q)
		return query, func(reply []byte) bool { return !redis.FoundNoEntries(reply) }
	}
	return o
}

func canReadGroup(x *Execution, c AwaitGroup) bool {
	var p redis.Parser
	r := parseGroupRead(&p, c.Arguments)
	isHistory := func(id []byte) bool { return readAfter(&p, id) != redis.MaxStreamID }
	return slices.ContainsFunc(r.ids, isHistory) || p.Err != nil ||
		probeGroups(x, nil, ProbeGroups{Group: string(r.group), Keys: r.keys}).Size > 0
}

func awaitGroup(x *Execution, ctx *statemachine.Context, c AwaitGroup) Reply {
	if !c.Polled {
		return applyWords(x, ctx, c.Words)
	}
	r := parseGroupRead(new(redis.Parser), c.Arguments)
	name := string(r.group)
	for _, key := range r.keys {
		x.ReleaseDicts()
		d := x.Dict(keyspace.Stream, string(key))
		if _, found := d.Group(name); !found {
			text := "-NOGROUP the consumer group this client was blocked on no longer exists"
			if !d.Exists() {
				text = "-UNBLOCKED the stream key no longer exists"
			}
			return Reply{Values: x.Values.OnlyCopy(text)}
		}
	}
	// Prepend a default COUNT. If the client has given a COUNT, that comes later and overrides it.
	count := [][]byte{[]byte("count"), []byte(strconv.Itoa(redis.WokenCount))}
	c.Arguments = append(count, c.Arguments...)
	return applyWords(x, ctx, c.Words)
}

// ProbeGroups checks whether a blocked XREADGROUP can stop waiting. Reply.Size is 1 if one of the
// streams in Keys has new entries for the consumer group, or does not have the group.
type ProbeGroups struct {
	redis.NoFields
	Group string
	Keys  [][]byte
}

// Record encodes or decodes the argument.
func (q *ProbeGroups) Record(r *codec.Record) {
	r.String(&q.Group)
	r.Values(&q.Keys)
}

// Names returns the streams.
func (q *ProbeGroups) Names() []string { return redis.NamesOf(q.Keys) }

func probeGroups(x *Execution, _ *statemachine.Context, q ProbeGroups) Reply {
	for _, key := range q.Keys {
		x.ReleaseDicts()
		d := x.Dict(keyspace.Stream, string(key))
		if g, found := d.Group(q.Group); !found || g.Waiting() > 0 {
			return Reply{Size: 1}
		}
	}
	return Reply{}
}

// poller plans the successive requests of one XREADGROUP or XAUTOCLAIM: first a Poll, then a write
// if the command would change anything, and then an AwaitGroup if it must block.
type poller struct {
	write  *execution.Operation
	words  Words
	waitMs int64
	next   func(*redis.Plan) // plans the next request; nil once the reply is written
}

func newPoller(write *execution.Operation, words Words, waitMs int64) *poller {
	return &poller{write: write, words: words, waitMs: waitMs}
}

func (s *poller) planPoll(p *redis.Plan) {
	s.words.Arguments = slices.Clone(s.words.Arguments)
	for i, argument := range s.words.Arguments {
		s.words.Arguments[i] = bytes.Clone(argument)
	}
	p.Blocks, p.FollowUp = s.waitMs > 0, s.planNext
	p.StepOf(pollOperation, Poll{s.words}, s.format)
}

func (s *poller) planWrite(p *redis.Plan) {
	p.Blocks, p.FollowUp = s.waitMs > 0, s.planNext
	p.Err, p.Format = p.Caller.AddStep(s.write, s.words), s.format
}

func (s *poller) planWait(p *redis.Plan) {
	p.Blocks = true
	p.WaitMs = s.waitMs
	s.waitMs = 0
	p.StepOf(awaitGroupOperation, AwaitGroup{s.words, !p.Once}, s.format)
}

func (s *poller) planNext(p *redis.Plan) {
	if s.next != nil {
		s.next(p)
	}
}

func (s *poller) format(f *redis.Formatter) {
	r := f.Next()
	s.next = nil
	switch {
	case f.Failed(r):
	case r.Code != execution.OK: // the wait has timed out
		f.NullArray()
	case len(r.Values) == 0:
		s.next = s.planWrite
	case s.waitMs > 0 && r.Values[0][0] == 'N':
		s.next = s.planWait
	default:
		f.Each(writeEmitted)
	}
}
