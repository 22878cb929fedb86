package store_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
)

func newStoreOfVersion(t *testing.T, version uint64) *redisStore {
	s := newRedisStore(t)
	s.ctx.Version = version
	return s
}

func overHTTP(c store.Command) []byte { return store.EncodeCommand(nil, c) }
func overRedis(argument any) []byte   { return store.Redis.Encode(nil, argument) }

func txnOf(commands ...store.Command) []byte {
	var c store.Txn
	for _, step := range commands {
		c.Then = append(c.Then, store.Step{Do: store.Operations.Of(step).Name, Encoded: overHTTP(step)})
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
	s.ctx.OverQuota = false
	reply := decoded(s.t, s.Apply(&s.ctx, command))
	if s.ctx.OverQuota && (s.Hash() != hash || s.Bytes() != size) {
		s.t.Fatalf("the refused %s has changed the store", store.WriteOf(command).Name)
	} else if !s.ctx.OverQuota && reply.Code != store.OK {
		s.t.Fatalf("%s has failed with code %d", store.WriteOf(command).Name, reply.Code)
	}
	return !s.ctx.OverQuota
}

// moveUntilRefused uses up the reserve, and returns how many items it has moved.
func (s *redisStore) moveUntilRefused() (moved int) {
	for s.accepts(overRedis(store.Move{From: "jobs", To: fmt.Sprint("working:", s.ctx.Op)})) {
		moved++
	}
	return moved
}

func TestQuotaJudgesByEffect(t *testing.T) {
	const (
		always        = iota
		withinReserve // past it, the command is refused
		never
	)
	const lease = 3
	ack, anna := store.Ack{Stack: "jobs", Lease: lease}, []byte("anna")
	renew := store.PutKey{Key: "lock", Value: anna, TTL: 1 << 40, Match: operation.Present}
	push := func(size int) store.Push { return store.Push{Stack: "done", Values: valuesOf(1, size)} }
	pop, hour := store.Pop{Stack: "jobs", Count: 1}, store.Expiry{Mode: store.After, Ms: 3_600_000}
	finish := store.Remove{Stack: "jobs", Value: make([]byte, 1000), Count: 1}
	pipeline := store.Exec{Steps: steps(pop, push(2000)), Pipelined: true}
	for name, c := range map[string]struct {
		command  []byte
		accepted int
	}{
		"pop":                    {overHTTP(pop), always},
		"reserve":                {overHTTP(store.Reserve{Stack: "jobs", LeaseMs: 1}), always},
		"ack":                    {overHTTP(ack), always},
		"nack, to dead letters":  {overHTTP(store.Nack(ack)), always},
		"extend":                 {overHTTP(store.Extend{Ack: ack, LeaseMs: 1 << 40}), always},
		"renewal of a lock":      {overHTTP(renew), always},
		"extend and renewal":     {txnOf(store.Extend{Ack: ack, LeaseMs: 1 << 40}, renew), always},
		"ack, a smaller result":  {txnOf(ack, push(2)), always},
		"an empty transaction":   {txnOf(), always},
		"EXPIRE":                 {overRedis(store.Expire{Name: "jobs", Expiry: hour}), always},
		"SET of a shorter value": {overRedis(store.SetKey{Key: "lock", Value: anna[:3]}), always},
		"RPOPLPUSH, in place":    {overRedis(store.Move{From: "jobs", To: "jobs"}), always},
		"FLUSHALL":               {overRedis(store.Flush{}), always},

		"ack, a larger result":  {txnOf(ack, push(2000)), withinReserve},
		"RPOPLPUSH, new list":   {overRedis(store.Move{From: "jobs", To: "working"}), withinReserve},
		"LREM, a larger result": {overRedis(store.Exec{Steps: steps(finish, push(2000))}), withinReserve},
		"MULTI that pops":       {overRedis(store.Exec{Steps: steps(pop, push(2000))}), withinReserve},

		"push":                 {overHTTP(push(0)), never},
		"a new key":            {overHTTP(store.PutKey{Key: "k"}), never},
		"a decision":           {overHTTP(store.Decide{Name: "d"}), never},
		"a new stack":          {overHTTP(store.CreateStack{Stack: "s"}), never},
		"nack, and a push":     {txnOf(store.Nack(ack), push(1)), never},
		"ack, a huge result":   {txnOf(ack, push(1<<20)), never},
		"APPEND":               {overRedis(store.Append{Key: "lock", Value: anna[:1]}), never},
		"RENAME, longer":       {overRedis(store.Rename{From: "lock", To: "locks"}), never},
		"a pipeline that pops": {overRedis(pipeline), never},
	} {
		for _, past := range []bool{false, true} {
			s := newStoreOfVersion(t, api.JudgedSince)
			s.accepts(overHTTP(store.Push{Stack: "jobs", Values: valuesOf(1000, 1000)}))
			s.accepts(overHTTP(store.PutKey{Key: "lock", Value: anna, TTL: 1}))
			s.accepts(overHTTP(store.Reserve{Stack: "jobs", LeaseMs: 1, MaxDeliveries: 1}))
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
	s.accepts(overHTTP(store.Push{Stack: "jobs", Values: valuesOf(5000, 1)}))
	for i := range 5000 {
		if !s.accepts(overRedis(store.Move{From: "jobs", To: "working"})) ||
			!s.accepts(overRedis(store.DeleteKey{Key: "working"})) {
			t.Fatalf("job %d is stuck", i)
		}
	}
	if !s.accepts(overHTTP(store.PutKey{Key: "k"})) {
		t.Error("writes do not resume")
	}
}

// Each loop tries to grow the data by commands that are harmless one by one.
func TestQuotaBoundsEveryLoop(t *testing.T) {
	const quota, rounds, ceiling = 1 << 20, 25_000, 16<<20 + 1<<19
	jobs := strings.Repeat("j", 500)
	name := func(i int) string { return fmt.Sprintf("%0500d", i) }
	reserve := store.Reserve{Stack: jobs, LeaseMs: 1000}
	hour := store.Expiry{Mode: store.After, Ms: 3_600_000}
	for title, c := range map[string]struct {
		round     func(s *redisStore, i int)
		maxGrowth uint64
	}{
		"moves to new lists": {func(s *redisStore, i int) {
			s.accepts(overRedis(store.Move{From: jobs, To: name(i)}))
		}, quota / 8},
		"leases on a long name": {func(s *redisStore, _ int) { s.accepts(overHTTP(reserve)) }, ceiling},
		"a lease traded for a key": {func(s *redisStore, i int) {
			s.accepts(overHTTP(reserve))
			ack := store.Ack{Stack: jobs, Lease: s.ctx.Op}
			if !s.accepts(txnOf(store.Nack(ack), store.PutKey{Key: name(i)})) {
				s.accepts(overHTTP(store.Nack(ack)))
			}
		}, 2000},
		"a deadline traded for a key": {func(s *redisStore, i int) {
			s.accepts(overRedis(store.Expire{Name: jobs, Expiry: hour}))
			s.accepts(overRedis(store.Exec{
				Steps: steps(store.Expire{Name: jobs}, store.PutKey{Key: name(i)}),
			}))
		}, 2000},
		"dead letters, renamed": {func(s *redisStore, i int) {
			if s.accepts(overHTTP(store.Reserve{Stack: jobs, LeaseMs: 1000, MaxDeliveries: 1})) {
				s.accepts(overHTTP(store.Nack{Stack: jobs, Lease: s.ctx.Op}))
				s.accepts(overRedis(store.Rename{From: jobs + ".dead", To: name(i)}))
			}
		}, ceiling},
	} {
		s := newStoreOfVersion(t, api.JudgedSince)
		for s.Bytes() < quota {
			s.accepts(overHTTP(store.Push{Stack: jobs, Values: valuesOf(100, 0)}))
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
	s, sum := newStoreOfVersion(t, 4), uint64(0)
	for _, command := range mixedCommands(1, 4000) {
		s.ctx.Op++
		s.ctx.LogTime++
		sum = digest(sum, s.Apply(&s.ctx, command), uint64(s.ctx.Cost), s.Hash(), s.Bytes())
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
