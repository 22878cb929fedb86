package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// GetJob looks up a job by its unique name. The reply has Job, State, Deliveries and Error.
type GetJob struct{ Stack, Unique string }

func (GetJob) query() {}

// Record encodes or decodes the query.
func (q *GetJob) Record(r *codec.Record) {
	r.String(&q.Stack)
	r.String(&q.Unique)
}

// Fields returns the inputs that callers set.
func (q *GetJob) Fields() []operation.Field {
	return []operation.Field{
		NameField(&q.Stack),
		{Name: "unique", In: operation.Query, Value: &q.Unique, About: "The job's unique name."},
	}
}

func getJob(x *Execution, _ *statemachine.Context, q GetJob) Reply {
	if !keyspace.ValidName(q.Stack) || !keyspace.ValidUnique(q.Unique) {
		return Reply{Code: execution.BadRequest}
	}
	if _, found := x.Stack(q.Stack); !found && x.Taken(q.Stack) {
		return Reply{Code: execution.WrongType}
	}
	return Reply{Code: execution.NoSuchJob}
}
