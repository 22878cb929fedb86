package store_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func TestQuotaDrainsHashesAndSets(t *testing.T) {
	s := newStoreOfVersion(t, api.TypesSince)
	job := redis.Typed{Name: "job", Type: keyspace.Hash}
	todo := redis.Typed{Name: "todo", Type: keyspace.Set}
	s.do(redis.SetMembers{Typed: job, Elements: values("state", "queued", "tries", "1")})
	s.do(redis.SetMembers{Typed: todo, Elements: values("a", "b", "c")})
	s.ctx.Settings.MaxDataBytes = 1
	for _, c := range []struct {
		write    any
		accepted bool
	}{
		{redis.SetMembers{Typed: todo, Elements: values("d")}, false},
		{redis.SetMembers{Typed: job, Elements: values("log", strings.Repeat("x", 5000))}, false},
		{redis.StoreSets{To: "copy", CombineSets: redis.CombineSets{Sets: values("todo")}}, false},
		{redis.SetMembers{Typed: job, Elements: values("state", "active")}, true},
		{redis.IncrField{Name: "job", Field: "tries", By: []byte("1")}, true},
		{redis.Expire{Name: "job", Expiry: redis.Expiry{Mode: redis.After, Ms: 1000}}, true},
		{redis.MoveMember{From: "todo", To: "doing", Member: "a"}, true},
		{redis.PopMembers{Name: "doing", Count: 1}, true},
		{redis.DeleteMembers{Typed: todo, Members: values("b", "c")}, true},
		{redis.DeleteMembers{Typed: job, Members: values("state", "tries")}, true},
	} {
		if s.accepts(overRedis(c.write)) != c.accepted {
			t.Errorf("%.40v: want accepted=%v", c.write, c.accepted)
		}
	}
	if s.Bytes() != 0 {
		t.Errorf("%d bytes are left", s.Bytes())
	}
}

// BenchmarkMostMembers times the commands on sets that touch redis.MaxMembers members.
func BenchmarkMostMembers(b *testing.B) {
	s, set := store.New(), redis.Typed{Name: "set", Type: keyspace.Set}
	ctx := &statemachine.Context{Version: api.TypesSince, Settings: api.DefaultSettings()}
	members := make([][]byte, redis.MaxMembers)
	for round := range 4 {
		for i := range members {
			members[i] = fmt.Appendf(nil, "member:%d:%d", round, i)
		}
		s.Apply(ctx, overRedis(redis.SetMembers{Typed: set, Elements: members}))
	}
	for _, c := range []any{
		redis.DeleteMembers{Typed: set, Members: members},
		redis.SetMembers{Typed: set, Elements: members, IfAbsent: true},
		redis.PopMembers{Name: "set", Count: redis.MaxMembers},
	} {
		command, began := overRedis(c), b.Elapsed()
		s.Apply(ctx, command)
		b.ReportMetric((b.Elapsed()-began).Seconds()*1000, "ms/"+store.WriteOf(command).Name)
	}
}
