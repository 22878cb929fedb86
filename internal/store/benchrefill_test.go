package store_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/native"
)

// BenchmarkRefill reports the time of the transaction with which a worker drains a backlog: 64 acks
// and a reserve. It includes the push of the jobs, and the decoding of the reply.
func BenchmarkRefill(b *testing.B) {
	const jobs, refills = 64, 32
	s := newJobStore(b)
	s.ctx.Version = api.ClusterVersion
	push := overHTTP(native.Push{Stack: "q", Values: valuesOf(jobs, 128)})
	reserve := reserveMany(jobs, "q")
	reserve.Each.Worker = "host:1234"
	var acks [refills][]native.Command
	b.ReportAllocs()
	for i := 0; b.Loop(); i = (i + 1) % refills {
		s.write(push)
		command := txnOf(append(acks[i], reserve)...)
		s.Understands(command)
		native.WithoutWorker(command)
		results := s.write(command).Txn.Steps
		acks[i] = acks[i][:0]
		for _, row := range decoded(b, results[len(results)-1].Reply).Page.Rows {
			acks[i] = append(acks[i], native.Ack{Stack: "q", Lease: row.Number})
		}
	}
}
