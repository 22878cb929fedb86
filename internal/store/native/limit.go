package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// SetLimit replaces the concurrency and rate limit of a stack. It creates a missing stack, unless
// Limit is zero, which removes the limit. A stack with a limit is not deleted when Redis commands
// empty it.
type SetLimit struct {
	Stack string
	Limit keyspace.Limit
}

func (SetLimit) command() {}

// Record encodes or decodes the command.
func (c *SetLimit) Record(r *codec.Record) {
	r.String(&c.Stack)
	c.Limit.Record(r)
}

// Fields returns the inputs that callers set.
func (c *SetLimit) Fields() []operation.Field {
	return []operation.Field{
		NameField(&c.Stack),
		{Name: "concurrency", Value: &c.Limit.Concurrency, Most: keyspace.MaxLimit, Strict: true,
			About: "The maximum number of open leases. 0 means no limit."},
		{Name: "rate", Value: &c.Limit.Rate, Most: keyspace.MaxLimit, Strict: true,
			About: "The maximum number of deliveries in any per_ms. 0 means no limit."},
		{Name: "per_ms", Value: &c.Limit.PerMs, Most: keyspace.MaxPerMs, Strict: true,
			About: "The period of the rate, in milliseconds. Give it if, and only if, there is a rate."},
	}
}

func setLimit(x *Execution, _ *statemachine.Context, c SetLimit) Reply {
	if !keyspace.ValidName(c.Stack) || !c.Limit.Valid() || !x.Rules.QueueLimits {
		return Reply{Code: execution.BadRequest}
	}
	l, found := x.Stack(c.Stack)
	switch {
	case !found && x.Taken(c.Stack):
		return Reply{Code: execution.WrongType}
	case !found && !c.Limit.IsSet():
		return Reply{}
	case !found:
		l = x.CreateStack(c.Stack)
	}
	x.SetLimit(l, c.Limit)
	return Reply{Size: l.Size(), Limit: c.Limit}
}
