package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// CreateStack creates an empty stack; one that stands is left alone.
type CreateStack struct{ Stack string }

func (CreateStack) command() {}

// Record is its encoding.
func (c *CreateStack) Record(r *codec.Record) { r.String(&c.Stack) }

// Fields are what callers say.
func (c *CreateStack) Fields() []operation.Field { return []operation.Field{NameField(&c.Stack)} }

func createStack(x *Execution, _ *statemachine.Context, c CreateStack) Reply {
	if !keyspace.ValidName(c.Stack) {
		return Reply{Code: execution.BadRequest}
	}
	if l, found := x.Stack(c.Stack); found {
		if l.Transient() {
			x.SetTransient(x.Change(l), false)
		}
		return Reply{Size: l.Size()}
	}
	if x.Taken(c.Stack) {
		return Reply{Code: execution.WrongType}
	}
	x.CreateStack(c.Stack)
	return Reply{Created: true}
}
