package store_test

import (
	"bytes"
	"flag"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var undoSeeds = flag.Uint64("undo-seeds", 20, "the seeds of TestUndoRestoresTheState")

// growAll makes an object of each type large, under the names that model.RedisDrawer uses.
var growAll = overRedis(evalOf(`for i = 1, 150 do
	redis.pcall('hset', 'hash', i, i) redis.pcall('sadd', 'set', i) redis.pcall('zadd', 'zset', i, i)
	redis.pcall('xadd', 'stream', '*', i, i) redis.pcall('rpush', 'b', i, i)
	redis.pcall('set', 'k' .. i, i, 'px', 9 * i) redis.pcall('hincrby', 'h' .. i, 'f', 1)
end`))

// changeGroups runs random commands on consumer groups. Its reply depends on each consumer's index.
var changeGroups = overRedis(evalOf(`local call, any = redis.pcall, math.random
for i = 1, any(20) do
	local s, g, c = any(2) == 1 and 'stream' or 'b', any(2), any(3)
	call('xgroup', 'create', s, g, 0, 'mkstream')
	local first = call('xpending', s, g)[2] or 0
	call(unpack(({
		{'xreadgroup', 'group', g, c, 'count', any(99), 'streams', s, '>'}, {'xadd', s, '*', 1, 1},
		{'xautoclaim', s, g, c, 0, 0, 'count', any(99)}, {'xack', s, g, first}, {'xdel', s, first},
		{'xgroup', 'delconsumer', s, g, c}, {'xgroup', 'setid', s, g, 0}, {'xgroup', 'destroy', s, 1},
	})[any(8)]))
end
return call('xinfo', 'stream', 'stream', 'full', 'count', 0)`))

// undoRun has a store that undoes commands, and a twin that gets only those that stay.
type undoRun struct {
	*rand.Rand
	t       *testing.T
	s, twin *store.Store
	ctx     statemachine.Context
}

type executed struct {
	ctx            statemachine.Context
	command, reply []byte
}

func (u *undoRun) drawer() *model.RedisDrawer {
	oneOf := func(all ...string) string { return all[u.IntN(len(all))] }
	return &model.RedisDrawer{
		Below: u.IntN, Now: u.ctx.Now, Op: u.ctx.Op, Version: u.ctx.Version,
		Name: func() string {
			return oneOf("a", "a", "b", "b", "a.dead", "k99", "h7", oneOf("hash", "set", "zset", "stream"))
		},
		Value: func() []byte { return []byte(oneOf("1", "77", "x", "", strings.Repeat("v", 1500))) },
	}
}

func (u *undoRun) draw() []byte {
	switch n := u.IntN(100); {
	case n == 0:
		return growAll
	case n < 4: // the undo log fills up now, or within the next commands
		set := native.PutKey{Key: "large", Value: make([]byte, 256<<10-u.IntN(6000))}
		return overRedis(dispatch.Exec{Steps: steps(set, redis.Delete{Keys: values("large")})})
	case n < 12:
		u.s.Editor().Select(0)
		for id := range u.s.Editor().Leases("a", 0) {
			ack := native.Ack{Stack: "a", Lease: id}
			return native.EncodeCommand(nil, []native.Command{
				ack, native.Nack{Stack: "a", Lease: id}, native.Extend{Ack: ack, LeaseMs: 90},
			}[u.IntN(3)])
		}
		return native.EncodeCommand(nil, native.Reserve{Stack: "a", LeaseMs: 50})
	case n < 35:
		c := rapid.Custom(drawCommand).Example(u.Int())
		if _, isPermanent := c.(native.Decide); !isPermanent || u.IntN(10) == 0 {
			return forVersion(u.ctx.Version, overHTTP(c))
		}
	case n >= 90 && u.ctx.Version >= api.GroupsSince:
		return changeGroups
	case n < 55:
		return forVersion(u.ctx.Version, overHTTP(drawJobCommand(u.Rand, u.s)))
	}
	return u.drawer().Draw(false)
}

// underCheckpoint executes commands and nested checkpoints, and returns the commands that stay.
func (u *undoRun) underCheckpoint(depth int) (kept []executed) {
	e := u.s.Editor()
	hash, usage, before := e.Hash(), e.Usage(), e.Checkpoint()
	for range 1 + u.IntN(8) {
		if depth < 2 && u.IntN(4) == 0 {
			kept = append(kept, u.underCheckpoint(depth+1)...)
			continue
		}
		u.ctx.Op += 1000
		command := u.draw()
		kept = append(kept, executed{u.ctx, command, slices.Clone(u.s.Execute(new(u.ctx), command))})
	}
	if u.IntN(2) == 0 {
		e.Release(before)
		return kept
	}
	if e.RollBack(before); e.Hash() != hash || e.Usage() != usage {
		u.t.Fatalf("op %d: the sums differ after a rollback", u.ctx.Op)
	}
	return nil
}

func bytesOf(snapshot io.WriterTo) []byte {
	var b bytes.Buffer
	snapshot.WriteTo(&b)
	return b.Bytes()
}

func (u *undoRun) same(what string, got, want []byte) {
	if !bytes.Equal(got, want) {
		u.t.Fatalf("op %d: %s differs", u.ctx.Op, what)
	}
}

func (u *undoRun) round() {
	var fork io.WriterTo
	written := make(chan []byte, 1)
	if u.IntN(4) == 0 {
		fork = u.s.Snapshot()
		go func() { written <- bytesOf(fork) }()
	}
	kept := u.underCheckpoint(0)
	if u.s.Editor().Commit(); fork != nil {
		want := bytesOf(u.twin.Snapshot())
		u.same("a snapshot that was under way", <-written, want)
		u.same("a fork", bytesOf(fork), want)
		if len(kept) == 0 {
			u.same("the state after a rollback", bytesOf(u.s.Snapshot()), want)
		}
	}
	for _, c := range kept {
		u.same(store.WriteOf(c.command).Name, c.reply, u.twin.Execute(&c.ctx, c.command))
		u.twin.Editor().Commit()
	}
	if u.s.Hash() != u.twin.Hash() || u.s.Due() != u.twin.Due() {
		u.t.Fatalf("op %d: the hash or the next deadline differs", u.ctx.Op)
	}
	query := u.drawer().Draw(true)
	u.same(store.ReadOf(query).Name,
		u.s.Query(new(u.ctx), query).Reply, u.twin.Query(new(u.ctx), query).Reply)
	ms := uint64(10 + u.IntN(8)/7*300)
	u.ctx.LogTime, u.ctx.Now = u.ctx.LogTime+ms, u.ctx.Now+ms
	if u.IntN(3) == 0 {
		u.twin.Expire(new(u.ctx))
		u.ctx.Op += u.s.Expire(&u.ctx).ExtraOps
	}
}

func TestUndoRestoresTheState(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for seed := range slow.Rounds(2, *undoSeeds) {
		t.Run("seed", func(t *testing.T) {
			version := api.ClusterVersion - seed%(api.ClusterVersion-api.RefusalsSince+1)
			u := undoRun{rand.New(rand.NewPCG(seed, 0)), t, store.New(), store.New(), statemachine.Context{
				Op: 1, Now: 1 << 40, Version: version, Settings: api.DefaultSettings(),
			}}
			u.s.Apply(&u.ctx, growAll)
			u.twin.Apply(&u.ctx, growAll)
			for range 100 {
				u.round()
			}
			u.same("the last state", bytesOf(restored(t, u.s.Snapshot()).Snapshot()),
				bytesOf(u.twin.Snapshot()))
		})
	}
}

// A rollback adds deleted lists again, here at each other's places in the arena.
func TestUndoOfDeletionsKeepsEachListUnderItsName(t *testing.T) {
	s := newStoreOfVersion(t, api.ClusterVersion)
	s.call("rpush a a1 a2; rpush b b1")
	s.do(dispatch.Exec{Steps: steps(redis.SetItem{Stack: "a", Value: []byte("x")}, evalOf(`
		redis.call('del', 'a', 'b')
		redis.call('rpush', 'e', 1) redis.call('rpush', 'f', 1) redis.call('del', 'e', 'f')
		redis.call('set', ('n'):rep(513), 1) -- undoes the script, and then the transaction`))})
	s.Store = restored(t, s.Snapshot())
	if a, b := s.call("lrange a 0 -1"), s.call("lrange b 0 -1"); a != "*2 $2 a1 $2 a2" ||
		b != "*1 $2 b1" {
		t.Errorf("after a transaction that was undone, a snapshot has a = %s and b = %s", a, b)
	}
}
