package store_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// mixedCommands returns commands of both protocols on a few names, with short and long values.
func mixedCommands(seed uint64, count int) (commands [][]byte) {
	random := rand.New(rand.NewPCG(seed, 0))
	name := func() string { return string(rune('a' + random.IntN(4))) }
	value := func() []byte {
		size := []int{0, 1, 200, 1024, 1025, 3000}[random.IntN(6)]
		return bytes.Repeat([]byte{'0' + byte(random.IntN(2))}, size)
	}
	for op := uint64(1); len(commands) < count; op++ {
		soon, list := redis.Expiry{Mode: redis.After, Ms: int64(random.IntN(30))}, "list"+name()
		lease := native.Ack{Stack: list, Lease: op - uint64(random.IntN(4))}
		choices := [][]byte{
			overHTTP(native.PutKey{Key: name(), Value: value()}),
			overHTTP(native.IncrKey{Key: name(), By: 1}),
			overHTTP(native.DeleteKey{Key: name()}),
			overHTTP(native.Push{Stack: list, Values: [][]byte{value(), value()}}),
			overHTTP(native.Reserve{Stack: list, LeaseMs: 1000, MaxDeliveries: 2}),
			overHTTP(nackOf(lease)),
			overHTTP(native.Extend{Ack: lease, LeaseMs: 5}),
			txnOf(native.PutKey{Key: name(), Value: value()}, lease), // it is often rolled back
			txnOf(native.DeleteKey{Key: name()}, lease),
			overRedis(redis.Append{Key: name(), Value: value()}),
			overRedis(redis.Append{Key: name(), Value: value()}),
			overRedis(redis.SetKey{Key: name(), Value: value(), Expiry: soon, Get: true}),
			overRedis(redis.TakeKey{Key: name(), Expiry: soon}),
			overRedis(redis.Expire{Name: name()}),
			overRedis(redis.Rename{From: name(), To: name()}),
			overRedis(redis.IncrFloat{Key: name(), By: fmt.Append(nil, "3e", random.IntN(60)-40)}),
			overRedis(redis.Move{From: list, To: "list" + name()}),
			overRedis(redis.SetItem{Stack: list, Index: int64(random.IntN(9) - 4), Value: value()}),
			overRedis(dispatch.Exec{Steps: steps(redis.Move{From: list, To: list}, redis.Count{},
				redis.GetString{Key: name()}, redis.Describe{Name: name()})}),
		}
		if random.IntN(200) == 0 {
			choices = [][]byte{overRedis(redis.Flush{})}
		}
		commands = append(commands, choices[random.IntN(len(choices))])
	}
	return commands
}

func digest(sum uint64, content []byte, numbers ...uint64) uint64 {
	for _, n := range numbers {
		sum = statemachine.Mix(sum, n)
	}
	return statemachine.HashBytes(sum, content)
}

// changeLog keeps the changes of keys without copying their values.
type changeLog []keyspace.Change

func (l *changeLog) Changed(changes []keyspace.Change) { *l = append(*l, changes...) }
func (l *changeLog) Restored(uint64)                   {}

// Version 5 stores long values in another way, which neither callers nor watchers may notice.
func TestLongValuesBehaveLikeShortOnes(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for seed := range slow.Rounds[uint64](2, 10) {
		old, s, replica := newRedisStore(t), newRedisStore(t), newRedisStore(t)
		var want, got changeLog
		old.Observe(&want)
		s.Observe(&got)
		for i, command := range mixedCommands(seed, 1000) {
			if i == 100 {
				s.ctx.Version, replica.ctx.Version = 5, 5
			}
			if i%50 == 0 {
				replica.Store = restored(t, s.Snapshot())
			}
			var replies [3]string
			for j, each := range []*redisStore{old, s, replica} {
				each.ctx.Op++
				each.ctx.LogTime++
				replies[j] = string(each.Apply(&each.ctx, command).Reply)
			}
			if replies[0] != replies[1] || replies[1] != replies[2] || old.Bytes() != s.Bytes() ||
				s.Bytes() != replica.Bytes() || s.Hash() != replica.Hash() {
				t.Fatalf("seed %d: the stores differ after %.200s", seed,
					argumentOf(store.WriteOf(command), command))
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: watchers get other changes", seed)
		}
	}
}

// A refused APPEND has written behind the value that a snapshot shares.
func TestLongValueSurvivesARollback(t *testing.T) {
	s, start := newStoreOfVersion(t, 5), strings.Repeat("x", 5000)
	s.do(native.PutKey{Key: "k", Value: []byte(start)})
	frozen := s.Snapshot()
	s.ctx.Settings.MaxDataBytes = 1
	s.accepts(overRedis(redis.Append{Key: "k", Value: []byte("refused")}))
	s.ctx.Settings.MaxDataBytes = 0
	s.do(redis.Append{Key: "k", Value: []byte("ok")})
	for want, in := range map[string]*store.Store{start: restored(t, frozen), start + "ok": s.Store} {
		s.Store = in
		if got := s.do(redis.GetString{Key: "k"}).Values[0]; string(got) != want {
			t.Errorf("the value ends with %q", got[4990:])
		}
	}
}

func TestCostIsIndependentOfWhatACommandDoesNotTouch(t *testing.T) {
	slow.Long(t)
	hour := redis.Expiry{Mode: redis.After, Ms: 3_600_000}
	for _, argument := range []any{
		redis.Append{Key: "k", Value: []byte("line")}, redis.Expire{Name: "k", Expiry: hour},
		redis.Rename{From: "k", To: "l"}, native.DeleteKey{Key: "k"}, native.PutKey{Key: "k"},
		redis.SetItem{Stack: "a", Index: 2500}, redis.Count{},
	} {
		var costs []int
		for _, size := range []int{5000, 50_000} {
			s := newStoreOfVersion(t, 5)
			s.do(native.PutKey{Key: "k", Value: make([]byte, size)})
			s.do(native.Push{Stack: "a", Values: valuesOf(size, 1)})
			for i := range size / 10 {
				s.do(native.PutKey{Key: fmt.Sprint(i)})
			}
			s.do(native.PutKey{Key: "expired", TTL: 1})
			s.ctx.LogTime, s.ctx.Op = 10, 1<<20
			s.do(argument)
			costs = append(costs, s.outcome.Cost)
		}
		if costs[1] > costs[0]+10 || costs[0] > 1000 {
			t.Errorf("%T costs %d, and %d at ten times the size", argument, costs[0], costs[1])
		}
	}
}
