package store_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

type recordingListener []string

func (l *recordingListener) Skipped() { *l = append(*l, "skipped") }

func (l *recordingListener) Published(messages []keyspace.Message) {
	for _, m := range messages {
		*l = append(*l, string(m.Payload))
	}
}

func TestListenerGetsOnlyFinalMessages(t *testing.T) {
	s, op := store.New(), uint64(0)
	var got recordingListener
	s.Listen(&got)
	apply := func(message string, allowance int, quota uint64) {
		op++
		ctx := &statemachine.Context{
			Op: op, Version: api.ClusterVersion, Settings: api.DefaultSettings(), Allowance: allowance,
		}
		ctx.Settings.MaxDataBytes = quota
		s.Apply(ctx, dispatch.Operations.Encode(nil, dispatch.Exec{Steps: [][]byte{
			dispatch.Operations.Encode(nil, redis.Publish{Channel: "c", Payload: []byte(message)}),
			dispatch.Operations.Encode(nil, native.Push{Stack: "l", Values: make([][]byte, 100)}),
		}}))
	}
	apply("first", 0, 0)
	apply("overdrawn", 1000, 0)
	apply("refused", 0, 1)
	apply("second", 0, 0)
	var snapshot bytes.Buffer
	s.Snapshot().WriteTo(&snapshot)
	if err := s.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	if apply("third", 0, 0); strings.Join(got, " ") != "first second skipped third" {
		t.Errorf("the listener got %q", got)
	}
}
