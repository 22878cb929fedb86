package native

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// The inspection query is a ListQueues that also reads whether the jobs of each queue make
// progress. ListQueues itself cannot return that: it may be a step of a transaction, so its reply
// is part of the replicated state. Like the sample query, this one is not among the Operations.

// maxInspectedGroups bounds the search for a blocked job group in one queue.
const maxInspectedGroups = 100

// InspectedQueue is a row of ListQueues with the facts about its progress.
type InspectedQueue struct {
	execution.Row
	Retries          uint64 // see keyspace.List.Retries
	NewestLeaseStart uint64 // see keyspace.Keyspace.NewestLeaseStart
	HasBlockedGroup  bool   // see keyspace.Editor.HasBlockedGroup
}

// InspectedPage is the result of InspectQueues. It shares no memory with the store.
type InspectedPage struct {
	Queues  []InspectedQueue
	LogTime uint64 // the log time at which the queues were read
	Next    string // the ListQueues.After of the next page; "" on the last page
}

// EncodeInspectionQuery returns the query for InspectQueues.
func EncodeInspectionQuery(q ListQueues) []byte {
	r := codec.RecordTo([]byte{kindInspectQueues})
	q.Record(&r)
	return r.Encoded()
}

// DecodeInspectionQuery returns the page that a query selects, and whether it is a well-formed
// inspection query.
func DecodeInspectionQuery(query []byte) (ListQueues, bool) {
	if len(query) == 0 || query[0] != kindInspectQueues {
		return ListQueues{}, false
	}
	var q ListQueues
	err := codec.Decode(query[1:], &q)
	return q, err == nil
}

// InspectQueues returns one page of queues.
func InspectQueues(x *Execution, ctx *statemachine.Context, q ListQueues) InspectedPage {
	x.Begin(ctx)
	defer x.End()

	listing := listQueues(x, ctx, q)
	page := InspectedPage{
		Queues: make([]InspectedQueue, len(listing.Rows())), LogTime: x.Now, Next: listing.Next,
	}
	for i, row := range listing.Rows() {
		queue := &page.Queues[i]
		queue.Row = row
		queue.Name = strings.Clone(row.Name)
		// Only the stacks of database 0, which listQueues has selected again, have leases and retries.
		if row.Database != 0 || row.IsGroup || row.Reserved+row.Delayed == 0 {
			continue
		}
		if l, found := x.Stack(row.Name); found {
			queue.Retries = l.Retries()
			queue.NewestLeaseStart = x.NewestLeaseStart(row.Name)
			queue.HasBlockedGroup = x.HasBlockedGroup(l, maxInspectedGroups)
		}
	}
	return page
}
