package store_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// In version 5 a transaction goes on after a refused step, which must pay for its work or do none.
// Otherwise the scans of this test take an hour, and its lookups copy 30 GB.
func TestRefusedStepsAreBounded(t *testing.T) {
	hash, long := redis.Typed{Name: "h", Type: keyspace.Hash}, bytes.Repeat([]byte("a"), 1<<20)
	field, absent := []byte("f"), make([][]byte, redis.MaxMembers)
	scan := redis.ScanMembers{Typed: hash, Count: 10}
	scan.Pattern = slices.Concat([]byte("*"), long[:1000], []byte("b"))
	get := redis.GetMembers{Typed: hash, Members: [][]byte{field}, WithValues: true}
	for _, c := range []struct {
		first, repeated any
		want            execution.Code // of the last step
	}{
		{redis.DeleteMembers{Typed: hash, Members: absent}, scan, execution.TooManyMembers},
		{get, get, execution.TooCostly},
	} {
		s := store.New()
		ctx := &statemachine.Context{Settings: api.DefaultSettings(), Version: api.TypesSince, Op: 1}
		s.Apply(ctx, dispatch.Operations.Encode(nil,
			redis.SetMembers{Typed: hash, Elements: [][]byte{field, long, long, nil}}))
		exec := dispatch.Exec{Steps: append(steps(c.first), slices.Repeat(steps(c.repeated), 30_000)...)}
		ctx.Op++
		reply, err := execution.DecodeReply(s.Apply(ctx, dispatch.Operations.Encode(nil, exec)).Reply)
		if err != nil || len(reply.Values) != len(exec.Steps) {
			t.Fatalf("%T: %d replies, error %v", c.repeated, len(reply.Values), err)
		}
		if last, _ := execution.DecodeReply(reply.Values[len(exec.Steps)-1]); last.Code != c.want {
			t.Errorf("%T: the last step has the code %v, want %v", c.repeated, last.Code, c.want)
		}
	}
}
