package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Decide proposes a value for a decision.
type Decide struct {
	Name  string
	Value []byte
}

func (Decide) command() {}

// Record encodes or decodes the command.
func (c *Decide) Record(r *codec.Record) {
	r.String(&c.Name)
	r.Bytes(&c.Value)
}

// Fields returns the inputs that callers set.
func (c *Decide) Fields() []operation.Field {
	return []operation.Field{NameField(&c.Name), {Name: "value", Value: &c.Value}}
}

// Propose executes a Decide. The HTTP API and the Redis protocol share it, so both follow the same
// rules.
func Propose(x *Execution, ctx *statemachine.Context, c Decide) Reply {
	r := getDecision(x, ctx, GetDecision{c.Name})
	switch {
	case r.Code != execution.BadRequest && execution.TooLong(ctx, c.Value):
		return Reply{Code: execution.TooLarge}
	case r.Code != execution.Undecided:
		return r
	}
	x.Decide(c.Name, ctx.Index, c.Value)
	return Reply{Created: true, Index: ctx.Index, Values: [][]byte{c.Value}}
}

// GetDecision reads the value of a decision.
type GetDecision struct{ Name string }

func (GetDecision) query() {}

// Record encodes or decodes the query.
func (q *GetDecision) Record(r *codec.Record) { r.String(&q.Name) }

// Fields returns the inputs that callers set.
func (q *GetDecision) Fields() []operation.Field { return []operation.Field{NameField(&q.Name)} }

func getDecision(x *Execution, _ *statemachine.Context, q GetDecision) Reply {
	o, code := find(x, q.Name, keyspace.Decision, execution.Undecided)
	if code != execution.OK {
		return Reply{Code: code}
	}
	return Reply{Index: o.Index, Values: [][]byte{o.Value}}
}
