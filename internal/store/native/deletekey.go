package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// DeleteKey deletes a key.
type DeleteKey struct {
	Key   string
	Match operation.Match
}

func (DeleteKey) command() {}

// Record is its encoding.
func (c *DeleteKey) Record(r *codec.Record) {
	r.String(&c.Key)
	c.Match.Record(r)
}

// Fields are what callers say.
func (c *DeleteKey) Fields() []operation.Field {
	return []operation.Field{NameField(&c.Key), fieldMatch(&c.Match)}
}

func deleteKey(x *Execution, _ *statemachine.Context, c DeleteKey) Reply {
	o, code := find(x, c.Key, keyspace.Key, execution.NoSuchKey)
	switch {
	case code != execution.OK:
		return Reply{Code: code}
	case !c.Match.Met(true, o.Revision):
		return Reply{Code: execution.RevisionMismatch}
	}
	x.Delete(&o)
	return Reply{}
}
