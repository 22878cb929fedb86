package store

import (
	"github.com/drystone-store/drystone/internal/codec"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Txn does several operations as one request: all of them, or none.
type Txn struct {
	If         []Condition
	Then, Else []Step // what is done if all conditions hold, and if one does not
}

// Step is one operation of a transaction.
type Step struct {
	Do      string // its name
	Encoded []byte // as EncodeCommand or EncodeQuery has it
}

// MaxSteps bounds either list of steps: an entry that does things without end would hold up every
// replica.
const MaxSteps = 128

func (Txn) command() {}

// Record is its encoding.
func (c *Txn) Record(r *codec.Record) {
	codec.List(r, &c.If)
	codec.List(r, &c.Then)
	codec.List(r, &c.Else)
}

// Name is what the step names; "" for nothing.
func (s *Step) Name() string {
	a, err := Operations.Named(s.Do).Decode(s.Encoded)
	if err != nil {
		return ""
	}
	return operation.Name(a)
}

// Record is its encoding.
func (s *Step) Record(r *codec.Record) {
	r.String(&s.Do)
	r.Bytes(&s.Encoded)
}

// Fields are what callers say.
func (c *Txn) Fields() []operation.Field {
	return []operation.Field{
		{Name: "if", Value: &c.If, About: "The conditions, which must all hold. May be empty."},
		{Name: "then", Value: &c.Then, About: "The steps to execute, in order, if all conditions hold."},
		{Name: "else", Value: &c.Else, About: "The steps to execute, in order, if a condition fails."},
	}
}

// TxnReply is what a transaction came to.
type TxnReply struct {
	Held   bool        // all conditions
	Failed uint64      // the step that could not be done, from 1; 0: all were done
	Steps  []StepReply // nil if one failed
}

// StepReply is the encoded reply to one operation of a transaction.
type StepReply struct {
	Do    string
	Reply []byte
}

// Record is its encoding.
func (t *TxnReply) Record(r *codec.Record) {
	r.Bool(&t.Held)
	r.Uvarint(&t.Failed)
	codec.List(r, &t.Steps)
}

// Record is its encoding.
func (s *StepReply) Record(r *codec.Record) {
	r.String(&s.Do)
	r.Bytes(&s.Reply)
}

// Steps are those that are done when the conditions hold, or when they do not.
func (c *Txn) Steps(held bool) []Step {
	if held {
		return c.Then
	}
	return c.Else
}

func (s *Store) txn(ctx *statemachine.Context, c Txn) Reply {
	t := results{TxnReply: TxnReply{Held: true}}
	for _, condition := range c.If {
		if !condition.Valid() {
			return Reply{Code: BadRequest}
		}
		t.Held = t.Held && s.holds(condition)
	}
	if max(len(c.If), len(c.Then), len(c.Else)) > MaxSteps {
		return Reply{Code: BadRequest}
	}
	before, sum := s.checkpoint(), 0
	t.count = len(c.Steps(t.Held))
	for i, step := range c.Steps(t.Held) {
		if ctx.Version >= bounded {
			s.room = MaxReplyBytes // a step has the result that it would have alone
		}
		r := s.step(ctx, step)
		s.cost += r.cost()
		if sum += r.resultBytes(); sum > MaxReplyBytes && ctx.Version >= bounded || s.overdrawn(0) {
			r.Code = ResultsTooLarge
		}
		if r.Code != OK {
			// A pop may have been offered what is not there now. It waits on.
			s.rollBack(before)
			return Reply{Code: r.Code, Txn: &TxnReply{Held: t.Held, Failed: uint64(i + 1)}}
		}
		t.add(step.Do, r)
	}
	return t.reply(ctx)
}

// step does one operation. None is a transaction.
func (s *Store) step(ctx *statemachine.Context, step Step) Reply {
	o := s.operations.Named(step.Do)
	if o == nil || o.Kind == byte(KindTxn) && !o.Read || len(step.Encoded) == 0 ||
		step.Encoded[0] != o.Kind {
		return Reply{Code: BadRequest}
	}
	a, err := o.Decode(step.Encoded)
	if err != nil {
		return Reply{Code: BadRequest}
	}
	return o.Do(s, ctx, a)
}

// fork returns the store as it is now, which does not change any more. It takes constant time.
func (s *Store) fork() Store {
	now := *s
	s.stacks.fork()
	for _, t := range [...]*table{&s.keys, &s.decisions, &s.leases, &s.returned} {
		t.Packed, t.anchors.Packed = t.Fork(), t.anchors.Fork()
	}
	s.reserved, s.due, s.long = s.reserved.Fork(), s.due.Fork(), s.long.Fork()
	s.deletions.ops = s.deletions.ops.Fork()
	s.epoch++
	return now
}
