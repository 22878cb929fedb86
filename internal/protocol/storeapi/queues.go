package storeapi

import (
	"github.com/drystone-store/drystone/internal/gateway/metrics"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// QueuesQuery encodes a read of at most limit queues whose names begin with prefix. It implements
// server.QueueListing.Query.
func QueuesQuery(prefix string, limit int) []byte {
	return native.EncodeQuery(nil,
		native.ListQueues{ListStacks: native.ListStacks{Prefix: prefix, Limit: uint64(limit)}})
}

// DecodeQueues returns the queues in the reply to a QueuesQuery. It implements
// server.QueueListing.Decode.
func DecodeQueues(reply []byte, logTime uint64) (queues []metrics.Queue) {
	r, _ := execution.DecodeReply(reply) // cannot fail: this node encoded it
	for _, row := range r.Rows() {
		queues = append(queues, metrics.Queue{
			Name: row.Name, Database: row.Database, RedisOnly: row.RedisOnly,
			Group: string(row.Value), IsGroup: row.IsGroup, Paused: row.Paused,
			Waiting: row.Size, Reserved: row.Reserved, Delayed: row.Delayed, Dead: row.Dead,
			HasCounts: row.HasCounts, Done: row.Done, Failed: row.Failed,
			OldestMs: row.AgeMs(max(logTime, r.Page.LogTime)),
		})
	}
	return queues
}
