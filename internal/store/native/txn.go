package native

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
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

// Steps are those that are done when the conditions hold, or when they do not.
func (c *Txn) Steps(held bool) []Step {
	if held {
		return c.Then
	}
	return c.Else
}

func txn(x *Execution, ctx *statemachine.Context, c Txn) Reply {
	t := results{TxnReply: execution.TxnReply{Held: true}}
	for _, condition := range c.If {
		if !condition.Valid() {
			return Reply{Code: execution.BadRequest}
		}
		t.Held = t.Held && holds(x, condition)
	}
	if max(len(c.If), len(c.Then), len(c.Else)) > MaxSteps {
		return Reply{Code: execution.BadRequest}
	}
	before, sum := x.Checkpoint(), 0
	t.count = len(c.Steps(t.Held))
	t.Steps = slices.Grow(t.Steps, t.count)
	for i, step := range c.Steps(t.Held) {
		if x.Rules.BoundedTxnResults {
			x.ResetRoom()
		}
		enteredBefore, wasAtLimit := x.EnteredJobs, hasUsedUpTurns(x)
		r := doStep(x, ctx, step)
		x.PassTurns()
		x.Cost += r.Cost()
		sum += r.ResultBytes()
		if sum > execution.MaxReplyBytes && x.Rules.BoundedTxnResults || x.Overdrawn(0) {
			r.Code = execution.ResultsTooLarge
		} else if wasAtLimit && x.EnteredJobs > enteredBefore {
			r.Code = execution.TooManyTurns
		}
		if r.Code != execution.OK {
			x.RollBack(before)
			return Reply{Code: r.Code, Txn: &execution.TxnReply{Held: t.Held, Failed: uint64(i + 1)}}
		}
		t.add(step.Do, r)
	}
	return t.reply(x)
}

// doStep does one operation. None is a transaction.
func doStep(x *Execution, ctx *statemachine.Context, step Step) Reply {
	o := declared.Named(step.Do)
	if o == nil || o.Kind == byte(KindTxn) && !o.Read || len(step.Encoded) == 0 ||
		step.Encoded[0] != o.Kind {
		return Reply{Code: execution.BadRequest}
	}
	a, err := o.Decode(step.Encoded)
	if err != nil {
		return Reply{Code: execution.BadRequest}
	}
	return o.Do(x, ctx, a)
}

// declared is Operations. Its declaration refers to txn, which therefore cannot name it.
var declared *execution.Set

func init() { declared = Operations }
