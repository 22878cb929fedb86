package native

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// A node sends the sample query to its own state, for the history of its queues. The query is not
// among the Operations, because it has no route, and must not become a step of transactions.

// SampledCandidates bounds each of the two searches in which SampleQueues finds further queues.
const SampledCandidates = 1000

// QueueName identifies a stack among all databases.
type QueueName struct {
	Database int
	Name     string
}

// QueueSample has the counts of a queue, as ListQueues computes them.
type QueueSample struct {
	QueueName
	Exists                bool // the stack or its dead-letter stack; otherwise all counts are 0
	ShowsTotals           bool // ListQueues has a row with Done and Failed
	Held                  bool // a pause, or the rate alone, holds the jobs back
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

// SampleQueues returns one sample for each distinct name, in order. After these come the samples of
// other queues: the first stacks that workers have used, and then the first stacks of any kind. So
// its cost does not depend on the number of stacks.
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
