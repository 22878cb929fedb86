package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// The sample query reads the counts of queues. A node runs it on its own state, to record the queue
// history that the dashboard draws. The query is not among the Operations, because it has no HTTP
// route, and must not be available as a step of a transaction.

// SampledCandidates bounds each of the two searches that SampleQueues makes for queues that its
// caller did not name.
const SampledCandidates = 1000

// QueueName identifies a stack among all databases.
type QueueName struct {
	Database int
	Name     string
}

// QueueSample has the counts of a queue, as ListQueues computes them.
type QueueSample struct {
	QueueName
	Exists      bool // the stack or its dead-letter stack exists; else all counts are 0
	ShowsTotals bool // the queue's row in ListQueues shows Done and Failed
	// Held is set if the queue is paused, or if it waits for its rate limit while it is below its
	// concurrency limit.
	Held                  bool
	Waiting, Done, Failed uint64
}

// EncodeSampleQuery returns the query for SampleQueues.
func EncodeSampleQuery(names []QueueName) []byte {
	query := []byte{kindSampleQueues}
	for _, n := range names {
		query = append(query, byte(n.Database))
		query = codec.AppendString(query, n.Name)
	}
	return query
}

// DecodeSampleQuery returns the names in a query, and whether it is a well-formed sample query.
func DecodeSampleQuery(query []byte) (names []QueueName, ok bool) {
	if len(query) == 0 || query[0] != kindSampleQueues {
		return nil, false
	}
	d := codec.NewDecoder(query[1:])
	for d.Len() > 0 {
		n := QueueName{Database: int(d.Byte()), Name: d.String()}
		if n.Database >= operation.Databases {
			return nil, false
		}
		names = append(names, n)
	}
	return names, d.Err() == nil
}

// SampleQueues returns one sample for each distinct name in names, in order, followed by samples of
// other queues. It searches for those first among the stacks that have job counts (a lease has
// ended on them), and then among all stacks. Each search stops after SampledCandidates stacks, so
// the cost does not depend on the number of stacks.
func SampleQueues(x *Execution, ctx *statemachine.Context, names []QueueName) []QueueSample {
	x.Begin(ctx)
	defer x.End()
	defer x.Select(0)

	samples := make([]QueueSample, 0, len(names))
	isSampled := make(map[QueueName]bool, len(names))
	add := func(n QueueName) {
		if !isSampled[n] {
			isSampled[n] = true
			samples = append(samples, sampleQueue(x, n))
		}
	}
	for _, n := range names {
		add(n)
	}
	x.Select(0)
	for _, name := range x.StacksWithJobCounts(SampledCandidates) {
		add(QueueName{Name: name})
	}
	left := SampledCandidates
	for database := range x.UsedDatabases() {
		x.Select(database)
		for stack := range x.From(keyspace.Stack, "") {
			if left == 0 {
				return samples
			}
			left--
			if name, isListed := queueOf(x, stack.Name, ""); isListed {
				add(QueueName{database, name})
			}
		}
	}
	return samples
}

func sampleQueue(x *Execution, n QueueName) QueueSample {
	x.Select(n.Database)
	_, exists := x.Stack(n.Name)
	if !exists && n.Database == 0 {
		_, exists = x.Stack(n.Name + keyspace.DeadSuffix)
	}
	if !exists {
		return QueueSample{QueueName: n}
	}
	row := queueRow(x, n.Name)
	isAtConcurrency := row.Limit.Concurrency > 0 && row.Reserved >= row.Limit.Concurrency
	waitsForRate := row.ThrottledUntil > x.Now && !isAtConcurrency
	return QueueSample{
		QueueName: n, Exists: true, ShowsTotals: row.HasCounts, Held: row.Paused || waitsForRate,
		Waiting: row.Size, Done: row.Done, Failed: row.Failed,
	}
}
