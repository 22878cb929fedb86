package statemachine_test

import (
	"bytes"
	"fmt"
	"io"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// idle is a machine that does nothing, so that a benchmark measures the State alone.
type idle struct{ reply [8]byte }

func (m *idle) Apply(*statemachine.Context, []byte) statemachine.Outcome {
	return statemachine.Outcome{Reply: m.reply[:]}
}
func (m *idle) Query(*statemachine.Context, []byte) statemachine.Outcome {
	return statemachine.Outcome{}
}
func (m *idle) Snapshot() io.WriterTo       { return &bytes.Buffer{} }
func (m *idle) Restore(io.Reader) error     { return nil }
func (m *idle) Traits() statemachine.Traits { return statemachine.Traits{} }

// BenchmarkApplyBatch applies entries of 1,000 commands of 136 bytes each. With keys, the table has
// 500,000 rows, and each entry evicts as many as it stores.
func BenchmarkApplyBatch(b *testing.B) {
	b.Run("keyless", func(b *testing.B) { benchmarkApplyBatch(b, false) })
	b.Run("keyed", func(b *testing.B) { benchmarkApplyBatch(b, true) })
}

func benchmarkApplyBatch(b *testing.B, keyed bool) {
	const requests, retentionMs = 1000, 500
	s := statemachine.New(&idle{}, statemachine.Options{})
	batch := api.Batch{Node: 1, Boot: 10234, Requests: []api.Request{
		setting(api.SettingsChange{Settings: api.Settings{
			MaxRequestsBytes: 1 << 30, RequestRetentionMs: retentionMs,
		}}),
	}}
	var encoded, entry []byte
	encode := func() {
		batch.Ack, batch.Admitted = batch.Number, int64(batch.Number)
		batch.Number++
		encoded = api.EncodeBatch(encoded[:0], batch)
		entry = api.EncodeEntry(entry[:0],
			api.Entry{Stamp: batch.Number, Raise: api.ClusterVersion, Batches: [][]byte{encoded}})
	}
	apply := func() {
		done, err := s.Apply(batch.Number, 1, statemachine.EntryCommand, entry)
		if err != nil || len(done.Skipped) > 0 {
			b.Fatalf("%d requests were skipped: %v", len(done.Skipped), err)
		}
	}
	encode()
	apply()
	batch.Requests = make([]api.Request, requests)
	command := make([]byte, 136)
	next := func() {
		for i := range batch.Requests {
			r := &batch.Requests[i]
			r.Serial, r.BudgetMs, r.Command = batch.Number*requests+uint64(i), 5000, command
			if keyed {
				r.Identity.Key = fmt.Sprintf("order-%020d", r.Serial)
			}
		}
		encode()
	}
	for range retentionMs {
		next()
		apply()
	}
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		next()
		b.StartTimer()
		apply()
	}
}
