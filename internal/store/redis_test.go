package store_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// redisStore is a store of cluster version 4 with the default settings.
type redisStore struct {
	*store.Store
	t       testing.TB
	ctx     statemachine.Context
	outcome statemachine.Outcome // of the last command or query

	checksGroups bool // each command is followed by wantNoStalledGroup
}

func (s *redisStore) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	s.outcome = s.Store.Apply(ctx, command)
	if s.checksGroups {
		s.wantNoStalledGroup()
	}
	return s.outcome
}

func (s *redisStore) Query(ctx *statemachine.Context, query []byte) statemachine.Outcome {
	s.outcome = s.Store.Query(ctx, query)
	return s.outcome
}

func (s *redisStore) wasOverQuota() bool { return s.outcome.Refusal == statemachine.OverQuota }

func newRedisStore(t testing.TB) *redisStore {
	ctx := statemachine.Context{Version: api.RedisSince, Settings: api.DefaultSettings()}
	return &redisStore{Store: store.New(), t: t, ctx: ctx}
}

func (s *redisStore) do(argument any) execution.Reply {
	encoded := dispatch.Operations.Encode(nil, argument)
	if dispatch.Operations.Of(argument).Read {
		return decoded(s.t, bytes.Clone(s.Query(&s.ctx, encoded).Reply))
	}
	s.ctx.Op++
	return decoded(s.t, bytes.Clone(s.Apply(&s.ctx, encoded).Reply))
}

// fill pushes so many values of 1 MiB to the list "a".
func (s *redisStore) fill(count int) (value []byte) {
	value = make([]byte, 1<<20)
	for range count {
		s.do(native.Push{Stack: "a", Values: [][]byte{value}})
	}
	return value
}

func steps(arguments ...any) (all [][]byte) {
	for _, a := range arguments {
		all = append(all, dispatch.Operations.Encode(nil, a))
	}
	return all
}

func TestRedisLargeReadComesFromAView(t *testing.T) {
	s, all := newRedisStore(t), redis.Range{Stack: "a", Stop: -1}
	s.fill(20)
	s.do(all)
	view, ok := s.outcome.View.(*dispatch.View)
	if !ok {
		t.Fatal("a read of 20 MiB has no view")
	}
	s.do(redis.Flush{})
	items := 0
	r := view.Query(steps(all)[0], func([]byte) bool { items++; return true },
		func() bool { return false })
	if r.Code != execution.OK || items != 20 {
		t.Errorf("the view has %d items, code %d", items, r.Code)
	}
}

func TestRedisWriteWithoutRoomChangesNothing(t *testing.T) {
	s := newRedisStore(t)
	s.do(native.PutKey{Key: "k", Value: s.fill(20)})
	r := s.do(dispatch.Exec{Steps: steps(native.Pop{Stack: "a", Count: 100},
		redis.TakeKey{Key: "k", Expiry: redis.Expiry{Mode: redis.After}},
		native.IncrKey{Key: "n", By: 1})})
	popped, taken, added := decoded(t, r.Values[0]), decoded(t, r.Values[1]), decoded(t, r.Values[2])
	if len(popped.Values) != 15 || popped.Size != 5 || taken.Code != execution.ResultsTooLarge ||
		added.Code != execution.OK || s.do(redis.Describe{Name: "k"}).Size != 1<<20 {
		t.Errorf("%d popped, %d left, codes %d and %d", len(popped.Values), popped.Size, taken.Code,
			added.Code)
	}
}

func TestRedisCostIsSummedOverAMulti(t *testing.T) {
	s := newRedisStore(t)
	search := redis.Remove{Stack: "a", Value: bytes.Repeat([]byte("x"), len(s.fill(10)))}
	var multi dispatch.Exec
	for range redis.MaxWriteCost/(10<<20) + 1 {
		multi.Steps = append(multi.Steps, steps(search)...)
	}
	replies := s.do(multi).Values
	first, last := decoded(t, replies[0]), decoded(t, replies[len(replies)-1])
	if first.Code != execution.OK || last.Code != execution.TooCostly {
		t.Errorf("the first search has code %d, and the last %d", first.Code, last.Code)
	}
}

func TestRedisPipelineEndsBeforeALargeReply(t *testing.T) {
	s, incr := newRedisStore(t), native.IncrKey{Key: "n", By: 1}
	s.fill(1)
	r := s.do(dispatch.Exec{
		Steps: steps(incr, native.Pop{Stack: "a", Count: 1}, incr), Pipelined: true,
	})
	if n := s.do(redis.GetString{Key: "n"}); len(r.Values) != 1 || string(n.Values[0]) != "1" {
		t.Errorf("%d steps were executed, and the counter is %s", len(r.Values), n.Values[0])
	}
}

func TestRedisLargeFlushCountsAsAChangeOfEveryName(t *testing.T) {
	s := newRedisStore(t)
	for i := range 10_001 {
		s.do(native.PutKey{Key: fmt.Sprint(i)})
	}
	watched := dispatch.Exec{Watched: []redis.Watch{{Name: "7", Op: s.ctx.Op}}}
	s.do(redis.Flush{})
	if r := s.do(watched); r.Code != execution.RevisionMismatch || s.Bytes() != 0 {
		t.Errorf("code %d, %d bytes", r.Code, s.Bytes())
	}
	if restored(t, s.Snapshot()).Hash() != s.Hash() {
		t.Error("a snapshot has another hash")
	}
}

func TestRedisWritesRefuseInvalidNames(t *testing.T) {
	s, one := newRedisStore(t), [][]byte{[]byte("1")}
	for _, name := range []string{"", strings.Repeat("x", keyspace.MaxNameBytes+1)} {
		names := [][]byte{[]byte(name)}
		for _, write := range []any{
			native.Push{Stack: name, Values: one}, native.PutKey{Key: name}, redis.Append{Key: name},
			redis.SetKeys{Keys: names, Values: one}, native.IncrKey{Key: name}, native.Decide{Name: name},
			redis.IncrFloat{Key: name, By: one[0]}, redis.Move{From: "a", To: name},
			redis.Rename{From: "a", To: name}, redis.PopAny{Stacks: names, Count: 1},
		} {
			if r := s.do(write); r.Code != execution.BadRequest || s.Bytes() > 0 {
				t.Errorf("%T with a name of %d bytes: code %d", write, len(name), r.Code)
			}
		}
	}
}

func TestAddFloats(t *testing.T) {
	for _, c := range [][3]string{
		{"0.1", "0.2", "0.3"}, {"10.5", "5.0e3", "5010.5"}, {"1", "-1", "0"}, {".5", "+1.", "1.5"},
		{"17179869184", "1.5", "17179869185.5"}, {"1e-20", "0", "0"}, {"-1e-4900", "1e-4950", ""},
		{"-1e-4900", "1e-4910", "0"}, {"6e-18", "0", "0.00000000000000001"}, {"1E+00002", "0", "100"},
		{"1e000002", "0", ""}, {"1e", "0", ""}, {".", "0", ""}, {"+-1", "0", ""}, {"1_0", "0", ""},
		{"1.2.3", "0", ""}, {"1e1e1", "0", ""}, {"0x10", "0", ""},
		{" 1", "1", ""}, {"", "1", ""}, {"1", "inf", ""}, {"nan", "1", ""}, {"1e99999", "1", ""},
	} {
		sum, _, code := redis.AddFloats([]byte(c[0]), []byte(c[1]))
		if string(sum) != c[2] || (code == execution.OK) != (c[2] != "") {
			t.Errorf("%q + %q = %q, code %d", c[0], c[1], sum, code)
		}
	}
}

func TestMatchGlob(t *testing.T) {
	names := []string{"", "a", "ab", "abab", "a*", "b/c"}
	for pattern, want := range map[string]string{
		"*": " a ab abab a* b/c", "a?": "ab a*", "*ab": "ab abab", `a\*`: "a*", "[^a]*": "b/c",
		"[b-a]": "a", "a[": "", strings.Repeat("*a", 500): "",
	} {
		got := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return !redis.MatchGlob([]byte(pattern), name)
		})
		if strings.Join(got, " ") != want {
			t.Errorf("%.20q matches %q", pattern, got)
		}
	}
}

// FuzzRedisNumbers checks that a sum is a number again, and that an integer is one too.
func FuzzRedisNumbers(f *testing.F) {
	f.Add([]byte("-12"), []byte("1.5e3"))
	f.Fuzz(func(t *testing.T, a, b []byte) {
		zero := []byte("0")
		if n, err := redis.ParseDatabase(a); err == nil && string(a) != fmt.Sprint(n&15) {
			t.Fatalf("%q is the database %d", a, n)
		}
		if n, ok := redis.ParseInteger(a); ok {
			if sum, _, _ := redis.AddFloats(a, zero); string(sum) != fmt.Sprint(n) {
				t.Fatalf("%q + 0 = %q", a, sum)
			}
		}
		if sum, _, code := redis.AddFloats(a, b); code == execution.OK {
			if _, _, code := redis.AddFloats(sum, zero); code != execution.OK {
				t.Fatalf("%q + %q = %q, which has code %d", a, b, sum, code)
			}
		}
	})
}
