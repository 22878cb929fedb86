package store

import (
	"slices"

	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Exec executes operations of Redis in order, as one request. A step that fails changes nothing,
// and the others go on. Reply.Values has the encoded reply to each step. If a watched name has
// changed, no step is executed, and the code is RevisionMismatch.
type Exec struct {
	noFields
	Watched []Watch
	Steps   [][]byte // encoded commands and queries; none is an Exec
	// Pipelined ends the request before a step whose reply or cost is large, so the reply may have
	// fewer values than there are steps. The caller sends the other steps again.
	Pipelined bool
}

// MaxExecSteps bounds the steps of an Exec.
const MaxExecSteps = 1 << 17

// Watch is a name that must not have changed since an op.
type Watch struct {
	Name string
	Op   uint64
}

// Record is its encoding.
func (w *Watch) Record(r *codec.Record) {
	r.String(&w.Name)
	r.Uvarint(&w.Op)
}

// Record is its encoding.
func (c *Exec) Record(r *codec.Record) {
	codec.List(r, &c.Watched)
	r.Values(&c.Steps)
	r.Bool(&c.Pipelined)
}

// Names returns the watched names, and those of all steps.
func (c *Exec) Names() (names []string) {
	for _, w := range c.Watched {
		names = append(names, w.Name)
	}
	for _, step := range c.Steps {
		if o := stepOf(Redis, step); o != nil {
			names = append(names, o.Names(step)...)
		}
	}
	return names
}

// written returns the names in the steps that are writes, sorted.
func (c *Exec) written() []string {
	isRead := func(step []byte) bool { return Redis.Write(step) == nil }
	writes := Exec{Steps: slices.DeleteFunc(slices.Clone(c.Steps), isRead)}
	return slices.Compact(slices.Sorted(slices.Values(writes.Names())))
}

// WithoutGuard implements statemachine.Guarded: the guard of an Exec is its watched names.
func (s *Store) WithoutGuard(command []byte) []byte { return withoutWatched(command) }

func withoutWatched(command []byte) []byte {
	o := Redis.Write(command)
	if o == nil || KindOf(o) != KindExec {
		return nil
	}
	a, err := o.Decode(command)
	if err != nil || len(a.(*Exec).Watched) == 0 {
		return nil
	}
	a.(*Exec).Watched = nil
	return o.Encode(nil, a)
}

// ReadExec is an Exec of queries alone, as one read.
type ReadExec struct{ Exec }

// stepOf returns the operation of a step, or nil.
func stepOf(redis *operation.Set[Store, Reply], step []byte) *Operation {
	o := redis.Write(step)
	if o == nil {
		o = redis.Read(step)
	}
	return o
}

func (s *Store) exec(ctx *statemachine.Context, c Exec) Reply {
	if len(c.Steps) > MaxExecSteps {
		return Reply{Code: BadRequest}
	}
	if c.Pipelined {
		s.setLimits(maxPipelineCost, maxPipelineRoom)
		s.redis.pipelined, s.effect.pipeline = true, true
	}
	return s.steps(ctx, &c, false)
}

func (s *Store) readExec(ctx *statemachine.Context, q ReadExec) Reply {
	return s.steps(ctx, &q.Exec, true)
}

func (s *Store) steps(ctx *statemachine.Context, c *Exec, readOnly bool) Reply {
	for _, w := range c.Watched {
		if s.changedSince(w.Name, w.Op) {
			return Reply{Code: RevisionMismatch}
		}
	}
	replies := &s.redis.replies
	for _, step := range c.Steps {
		r := s.execStep(ctx, step, readOnly)
		if exceedsLimits(r.Code) {
			if readOnly || s.overdrawn(0) {
				return Reply{Code: r.Code}
			} else if c.Pipelined {
				break
			}
		}
		replies.addReply(r)
		s.popped.reset()
	}
	return Reply{Values: replies.values}
}

func (s *Store) execStep(ctx *statemachine.Context, step []byte, readOnly bool) Reply {
	o := stepOf(s.redis.operations, step)
	a, err := s.redis.step.Decode(o, step)
	defer s.redis.step.Release()
	if err != nil || KindOf(o) == KindExec || KindOf(o) == kindReadExec || readOnly && !o.Read {
		return Reply{Code: BadRequest}
	}
	r := Reply{Code: TooCostly}
	if s.spend(touchCost) {
		r = o.Do(s, ctx, a)
	}
	r.Kind = KindOf(o)
	return r
}

// addReply adds the encoding of a reply.
func (p *poppedValues) addReply(r Reply) {
	if start := len(p.memory); start+r.resultBytes() < replyKept {
		p.memory = EncodeReply(p.memory, r)
		p.values = append(p.values, p.memory[start:])
	} else {
		p.values = append(p.values, EncodeReply(nil, r))
	}
}
