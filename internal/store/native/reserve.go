package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Reserve gives out the item at an end. The item returns there unless its lease is acknowledged in
// time.
type Reserve struct {
	Stack         string
	End           keyspace.End
	LeaseMs       uint64 // at least 1
	MaxDeliveries uint64 // an item that was given out so often is dead; 0: none ever is
	Backoff       keyspace.Backoff
	Worker        string // a label for operators; it must be empty before api.WorkersSince
	// DefaultLimit marks MaxDeliveries as a default that nobody has chosen, so it does not apply to a
	// job of an ordered group. It must be false before api.OrderedRetriesSince.
	DefaultLimit bool
}

func (Reserve) command() {}

// Record is its encoding.
func (c *Reserve) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Byte((*byte)(&c.End))
	r.Uvarint(&c.LeaseMs)
	r.Uvarint(&c.MaxDeliveries)
	r.Extension(func() bool { return c.Worker != "" || c.DefaultLimit }, func() {
		r.String(&c.Worker)
		r.Flag(&c.DefaultLimit)
	})
	c.Backoff.Record(r)
}

// Fields are what callers say.
func (c *Reserve) Fields() []operation.Field {
	return []operation.Field{
		NameField(&c.Stack),
		fieldLeaseMs(&c.LeaseMs),
		{Name: "max_deliveries", Value: &c.MaxDeliveries, About: "If a value has been reserved this " +
			"many times and its lease ends without an ack, it moves to the dead-letter stack NAME.dead. 0 " +
			"means no limit."},
		fieldWait(),
		fieldEnd(&c.End),
		{Name: "backoff_ms", Value: &c.Backoff.Ms, About: "If the lease ends without an ack, delay the " +
			"value for between half and all of this many milliseconds, doubled for each earlier delivery."},
		{Name: "max_backoff_ms", Value: &c.Backoff.MaxMs,
			About: "The cap of the doubled backoff, in milliseconds. 0 means an hour."},
	}
}

func fieldLeaseMs(at *uint64) operation.Field {
	return operation.Field{Name: "lease_ms", Value: at, Least: 1,
		About: "The lease's duration in milliseconds, measured by the cluster's clock (log time)."}
}

func (c *Reserve) valid() bool {
	return keyspace.ValidName(c.Stack) && c.End.Valid() && c.LeaseMs > 0
}

// isSupported reports whether the entry's cluster version has the fields that c uses.
func (c *Reserve) isSupported(x *Execution) bool {
	return (c.Worker == "" || x.Rules.LeaseWorkers) && (!c.DefaultLimit || x.Rules.OrderedRetries)
}

// canReserve says whether a reserve need not wait, as canPop does.
func canReserve(x *Execution, c Reserve) bool { return !c.valid() || hasJob(x, c.Stack) }

// hasJob is like hasItem, but takes a stack for empty if it is paused or at its limit.
func hasJob(x *Execution, stack string) bool {
	k, found := x.Stack(stack)
	return hasItem(x, stack) && !(found && x.Reservable(k) == 0)
}

func reserve(x *Execution, ctx *statemachine.Context, c Reserve) Reply {
	k, found := x.Stack(c.Stack)
	_, again := x.Lease(c.Stack, ctx.Op) // by the same transaction, and a lease's ID is its op
	again = again || found && k.HasDelayed(ctx.Op)
	switch {
	case !c.valid(), again, !c.isSupported(x):
		return Reply{Code: execution.BadRequest}
	case !found:
		return Reply{Code: x.Missing(c.Stack, execution.NoSuchStack)}
	case x.Reservable(k) == 0:
		return Reply{}
	}
	k = x.Change(x.MarkNative(k))
	id := ctx.Op
	if x.ExtraOps > 0 { // an earlier step has given out higher IDs
		id = x.NewID()
	}
	lease := c.lease(x, k, id)
	return Reply{
		Size: k.Size(), Values: [][]byte{lease.Value}, Lease: id, Deliveries: lease.Deliveries,
		Job: x.JobID(lease.Job, id), Unique: lease.Job.Unique, Ordered: x.IsOrdered(k, lease.Job.Group),
	}
}

// lease gives out an item of a list that Change has returned, and passes its group's turn.
func (c *Reserve) lease(x *Execution, k *keyspace.List, id uint64) keyspace.Lease {
	x.Effect.Took = true
	lease := x.Reserve(k, c.End, id, keyspace.Lease{
		Ends: x.Now + min(c.LeaseMs, keyspace.LongestTTL), MaxDeliveries: c.MaxDeliveries,
		Backoff: c.Backoff, Worker: []byte(CutWorker(c.Worker)), DefaultLimit: c.DefaultLimit,
	})
	x.PassTurns()
	return lease
}
