package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// DeleteStack deletes a stack and its items, also those that are reserved.
type DeleteStack struct{ Stack string }

func (DeleteStack) command() {}

// Record is its encoding.
func (c *DeleteStack) Record(r *codec.Record) { r.String(&c.Stack) }

// Fields are what callers say.
func (c *DeleteStack) Fields() []operation.Field { return []operation.Field{NameField(&c.Stack)} }

func deleteStack(x *Execution, _ *statemachine.Context, c DeleteStack) Reply {
	if !keyspace.ValidName(c.Stack) {
		return Reply{Code: execution.BadRequest}
	}
	k, found := x.Stack(c.Stack)
	if !found {
		return Reply{Code: x.Missing(c.Stack, execution.NoSuchStack)}
	}
	x.NotePurge(c.Stack, keyspace.Stack)
	x.DeleteStack(k)
	return Reply{}
}
