package store_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func newStoreOfVersion(t testing.TB, version uint64) *redisStore {
	s := newRedisStore(t)
	s.ctx.Version = version
	return s
}

func overHTTP(c native.Command) []byte { return native.EncodeCommand(nil, c) }
func overRedis(argument any) []byte    { return dispatch.Operations.Encode(nil, argument) }

func txnOf(commands ...native.Command) []byte {
	var c native.Txn
	for _, step := range commands {
		c.Then = append(c.Then, native.Step{Do: native.Operations.Of(step).Name, Encoded: overHTTP(step)})
	}
	return overHTTP(c)
}

func valuesOf(count, size int) [][]byte {
	values := make([][]byte, count)
	for i := range values {
		values[i] = make([]byte, size)
	}
	return values
}

// accepts applies a command, and reports whether the quota has admitted it. A refused command must
// change nothing, and an accepted one must succeed.
func (s *redisStore) accepts(command []byte) bool {
	s.t.Helper()
	hash, size := s.Hash(), s.Bytes()
	s.ctx.Op++
	reply := decoded(s.t, s.Apply(&s.ctx, command).Reply)
	if s.wasOverQuota() && (s.Hash() != hash || s.Bytes() != size) {
		s.t.Fatalf("the refused %s has changed the store", store.WriteOf(command).Name)
	} else if !s.wasOverQuota() && reply.Code != execution.OK {
		s.t.Fatalf("%s has failed with code %d", store.WriteOf(command).Name, reply.Code)
	}
	return !s.wasOverQuota()
}

// moveUntilRefused uses up the reserve, and returns how many items it has moved.
func (s *redisStore) moveUntilRefused() (moved int) {
	for s.accepts(overRedis(redis.Move{From: "jobs", To: fmt.Sprint("working:", s.ctx.Op)})) {
		moved++
	}
	return moved
}

func TestQuotaJudgesByEffect(t *testing.T) {
	slow.Long(t)
	const (
		always        = iota
		withinReserve // past it, the command is refused
		never
	)
	const lease = 3
	ack, anna := native.Ack{Stack: "jobs", Lease: lease}, []byte("anna")
	renew := native.PutKey{Key: "lock", Value: anna, TTL: 1 << 40, Match: operation.Present}
	push := func(size int) native.Push { return native.Push{Stack: "done", Values: valuesOf(1, size)} }
	pop, hour := native.Pop{Stack: "jobs", Count: 1}, redis.Expiry{Mode: redis.After, Ms: 3_600_000}
	finish := redis.Remove{Stack: "jobs", Value: make([]byte, 1000), Count: 1}
	later := native.Push{Stack: "done", Values: values(""), DelayMs: 1}
	snooze := native.Nack{Stack: "jobs", Lease: lease, DelayMs: 1, Uncounted: true}
	pipeline := dispatch.Exec{Steps: steps(pop, push(2000)), Pipelined: true}
	for name, c := range map[string]struct {
		command  []byte
		accepted int
	}{
		"pop":                    {overHTTP(pop), always},
		"reserve":                {overHTTP(native.Reserve{Stack: "jobs", LeaseMs: 1}), always},
		"ack":                    {overHTTP(ack), always},
		"nack, to dead letters":  {overHTTP(nackOf(ack)), always},
		"extend":                 {overHTTP(native.Extend{Ack: ack, LeaseMs: 1 << 40}), always},
		"renewal of a lock":      {overHTTP(renew), always},
		"extend and renewal":     {txnOf(native.Extend{Ack: ack, LeaseMs: 1 << 40}, renew), always},
		"ack, a smaller result":  {txnOf(ack, push(2)), always},
		"an empty transaction":   {txnOf(), always},
		"EXPIRE":                 {overRedis(redis.Expire{Name: "jobs", Expiry: hour}), always},
		"SET of a shorter value": {overRedis(redis.SetKey{Key: "lock", Value: anna[:3]}), always},
		"RPOPLPUSH, in place":    {overRedis(redis.Move{From: "jobs", To: "jobs"}), always},
		"FLUSHALL":               {overRedis(redis.Flush{}), always},
		"reserve many":           {overHTTP(reserveMany(100, "jobs")), always},
		"nack with a delay":      {overHTTP(snooze), always},

		"ack, a larger result": {txnOf(ack, push(2000)), withinReserve},
		"RPOPLPUSH, new list":  {overRedis(redis.Move{From: "jobs", To: "working"}), withinReserve},
		"LREM, a larger result": {
			overRedis(dispatch.Exec{Steps: steps(finish, push(2000))}), withinReserve,
		},
		"MULTI that pops": {overRedis(dispatch.Exec{Steps: steps(pop, push(2000))}), withinReserve},

		"push":                 {overHTTP(push(0)), never},
		"a delayed push":       {txnOf(later), never},
		"a new key":            {overHTTP(native.PutKey{Key: "k"}), never},
		"a decision":           {overHTTP(native.Decide{Name: "d"}), never},
		"a new stack":          {overHTTP(native.CreateStack{Stack: "s"}), never},
		"nack, and a push":     {txnOf(nackOf(ack), push(1)), never},
		"ack, a huge result":   {txnOf(ack, push(1<<20)), never},
		"APPEND":               {overRedis(redis.Append{Key: "lock", Value: anna[:1]}), never},
		"RENAME, longer":       {overRedis(redis.Rename{From: "lock", To: "locks"}), never},
		"a pipeline that pops": {overRedis(pipeline), never},
	} {
		for _, past := range []bool{false, true} {
			s := newStoreOfVersion(t, api.JudgedSince)
			s.accepts(overHTTP(native.Push{Stack: "jobs", Values: valuesOf(1000, 1000)}))
			s.accepts(overHTTP(native.PutKey{Key: "lock", Value: anna, TTL: 1}))
			s.accepts(overHTTP(native.Reserve{Stack: "jobs", LeaseMs: 1, MaxDeliveries: 1}))
			s.accepts(overHTTP(push(1)))
			// The data is far above the quota, and the next revision has more bytes.
			s.ctx.Settings.MaxDataBytes, s.ctx.Op = s.Bytes()/10, 1<<30
			if past && s.moveUntilRefused() == 0 {
				t.Fatal("there is no reserve")
			}
			s.Store = restored(t, s.Snapshot())
			want := c.accepted == always || c.accepted == withinReserve && !past
			if got := s.accepts(c.command); got != want {
				t.Errorf("%s, past the reserve: %v: accepted is %v", name, past, got)
			}
		}
	}
}

// Workers that move each job to a new list, and then delete it, empty a full queue.
func TestQuotaLetsAQueueDrain(t *testing.T) {
	s := newStoreOfVersion(t, api.JudgedSince)
	s.ctx.Settings.MaxDataBytes = 1000
	s.accepts(overHTTP(native.Push{Stack: "jobs", Values: valuesOf(5000, 1)}))
	for i := range 5000 {
		if !s.accepts(overRedis(redis.Move{From: "jobs", To: "working"})) ||
			!s.accepts(overRedis(native.DeleteKey{Key: "working"})) {
			t.Fatalf("job %d is stuck", i)
		}
	}
	if !s.accepts(overHTTP(native.PutKey{Key: "k"})) {
		t.Error("writes do not resume")
	}
}

// Each loop tries to grow the data by commands that are harmless one by one.
func TestQuotaBoundsEveryLoop(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const quota, rounds, ceiling = 1 << 20, 25_000, 16<<20 + 1<<19
	jobs := strings.Repeat("j", 500)
	name := func(i int) string { return fmt.Sprintf("%0500d", i) }
	reserve := native.Reserve{Stack: jobs, LeaseMs: 1000}
	hour := redis.Expiry{Mode: redis.After, Ms: 3_600_000}
	for title, c := range map[string]struct {
		round     func(s *redisStore, i int)
		maxGrowth uint64
	}{
		"moves to new lists": {func(s *redisStore, i int) {
			s.accepts(overRedis(redis.Move{From: jobs, To: name(i)}))
		}, quota / 8},
		"leases on a long name": {func(s *redisStore, _ int) { s.accepts(overHTTP(reserve)) }, ceiling},
		"a lease traded for a key": {func(s *redisStore, i int) {
			s.accepts(overHTTP(reserve))
			ack := native.Ack{Stack: jobs, Lease: s.ctx.Op}
			if !s.accepts(txnOf(nackOf(ack), native.PutKey{Key: name(i)})) {
				s.accepts(overHTTP(nackOf(ack)))
			}
		}, 2000},
		"a deadline traded for a key": {func(s *redisStore, i int) {
			s.accepts(overRedis(redis.Expire{Name: jobs, Expiry: hour}))
			s.accepts(overRedis(dispatch.Exec{
				Steps: steps(redis.Expire{Name: jobs}, native.PutKey{Key: name(i)}),
			}))
		}, 2000},
		"dead letters, renamed": {func(s *redisStore, i int) {
			if s.accepts(overHTTP(native.Reserve{Stack: jobs, LeaseMs: 1000, MaxDeliveries: 1})) {
				s.accepts(overHTTP(native.Nack{Stack: jobs, Lease: s.ctx.Op}))
				s.accepts(overRedis(redis.Rename{From: jobs + ".dead", To: name(i)}))
			}
		}, ceiling},
	} {
		s := newStoreOfVersion(t, api.JudgedSince)
		for s.Bytes() < quota {
			s.accepts(overHTTP(native.Push{Stack: jobs, Values: valuesOf(100, 0)}))
		}
		s.ctx.Settings.MaxDataBytes = quota
		before := s.Bytes()
		for i := range rounds {
			c.round(s, i)
		}
		if s.Bytes() > before+c.maxGrowth {
			t.Errorf("%s: the data has grown by %d bytes", title, s.Bytes()-before)
		}
		if title != "leases on a long name" && !s.accepts(overHTTP(reserve)) {
			t.Errorf("%s: a worker cannot reserve", title)
		}
	}
}

// Release 0.3 has computed these values.
func TestVersion4IsFixed(t *testing.T) {
	slow.Long(t)
	s, sum := newStoreOfVersion(t, 4), uint64(0)
	for _, command := range mixedCommands(1, 4000) {
		s.ctx.Op++
		s.ctx.LogTime++
		outcome := s.Apply(&s.ctx, command)
		sum = digest(sum, outcome.Reply, uint64(outcome.Cost), s.Hash(), s.BytesAt(4))
		if s.ExemptByKind(command) {
			sum++
		}
	}
	var snapshot bytes.Buffer
	s.Snapshot().WriteTo(&snapshot)
	if sum = digest(sum, snapshot.Bytes()); sum != 0x2dfc910690496130 {
		t.Errorf("replies, costs, hashes, sizes or exemptions have changed: %#x", sum)
	}
}
