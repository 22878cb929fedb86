package store_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// stepWallClock begins an entry that corrects the wall clock, while no log time passes.
func (s jobStore) stepWallClock(ms int64) {
	s.ctx.Now += uint64(ms)
	s.pass(0)
}

func (s jobStore) wantReply(commands, want string) {
	s.t.Helper()
	if got := s.call(commands); got != want {
		s.t.Errorf("%s returns %s, want %s", commands, got, want)
	}
}

// A correction of a lagging wall clock must not release a lock early.
func TestWallExpiryWhileTheClockMayLag(t *testing.T) {
	s := newCurrentStore(t)
	s.ctx.ClockMayLag = true
	s.call(fmt.Sprint("set lock a nx px 15000; set dated a pxat ", s.ctx.Now+15_000))
	s.ctx.ClockMayLag = false
	s.stepWallClock(20_000)
	s.wantReply("pttl lock", ":15000")
	s.wantReply("exists dated", ":0")
}

func TestWallExpiryAcrossAnOutage(t *testing.T) {
	for _, commands := range []string{
		"set k 1 ex 10",
		"set k 1 pxat UNIX",
		"set k 1; getex k px 10000",
		"set k 1 ex 10; set k 2 keepttl; incr k; append k 0; setbit k 0 1",
		"set a 1 ex 10; rename a k",
		"set a 1 ex 10; copy a k",
		"select 1; hset k f v; expire k 10; copy k k db 0; del k",
		"rpush k a b; expire k 10; lpop k",
		"sadd k a; pexpireat k UNIX",
		"zadd k 1 a; expire k 10",
		"xadd k 1-1 f v; expire k 10",
	} {
		t.Run(commands, func(t *testing.T) {
			s := newCurrentStore(t)
			end := fmt.Sprint(s.ctx.Now + 10_000)
			s.call(strings.ReplaceAll(commands, "UNIX", end))
			s.Store = restored(t, s.Snapshot())
			s.stepWallClock(9999)
			s.wantReply("pttl k", ":1")
			s.wantReply("pexpiretime k", ":"+end)
			if due := s.Due(); due != s.ctx.LogTime+1 {
				t.Errorf("the key is due at %d, and the log time is %d", due, s.ctx.LogTime)
			}
			s.stepWallClock(1)
			s.wantReply("dbsize", ":0")
		})
	}
}

func TestWallExpiryLeavesOtherTTLsInLogTime(t *testing.T) {
	s := newCurrentStore(t)
	s.ctx.Version = api.WallClockTTLsSince - 1
	s.call("set old 1 ex 10")
	s.ctx.Version = api.WallClockTTLsSince
	s.request(native.PutKey{Key: "http", Value: []byte("1"), TTL: 10_000})
	s.call("incr old; incr http; rename http renamed")
	var snapshot strings.Builder
	s.Snapshot().WriteTo(&snapshot)
	if format := snapshot.String()[len("drystone store ")]; format > 11 {
		t.Errorf("the snapshot has the format %d, which needs cluster version 16", format)
	}
	s.stepWallClock(3_600_000)
	s.wantReply("pttl old", ":10000")
	s.wantReply("pexpire renamed 9999 gt", ":0")
	s.wantReply("pexpire renamed 10001 lt", ":0")
	s.wantReply("pexpire renamed 9999 lt", ":1")
	s.stepWallClock(9999)
	s.wantReply("exists old renamed", ":1")
}

func TestWallExpiryOverHTTP(t *testing.T) {
	s := newCurrentStore(t)
	s.call("set k 1 ex 10")
	s.request(native.IncrKey{Key: "k", By: 1})
	batch := importItem(1, 0, 10_000)
	s.write(importer.Write.Encode(nil, &batch))
	s.stepWallClock(4000)
	if o := s.read(native.GetKey{Key: "k"}).Object; o.Expires-o.LogTime != 6000 {
		t.Errorf("the reply has %+v, want 6 s left", o)
	}
	if text := exported(s.moment()); strings.Count(text, `"ttl_ms":6000`) != 2 {
		t.Errorf("the export lacks two TTLs of 6 s:\n%s", text)
	}
}

func TestWallExpiryOfTheLongestTTLs(t *testing.T) {
	for _, ms := range []int64{1<<61 - 1<<41, 1 << 61, math.MaxInt64} {
		s := newCurrentStore(t)
		s.call("rpush k a")
		s.do(redis.Expire{Name: "k", Expiry: redis.Expiry{Mode: redis.After, Ms: ms}})
		s.Store = restored(t, s.Snapshot())
		if left := s.Due() - s.ctx.LogTime; left != min(uint64(ms), keyspace.LongestTTL) {
			t.Errorf("a TTL of %d ms has %d ms left", ms, left)
		}
	}
}

// The wall clock jumps both ways, while more keys expire than an entry removes. A key must be valid
// exactly until the wall clock first reaches its end, also on a node that restores snapshots.
func TestWallExpiryUnderClockJumps(t *testing.T) {
	t.Parallel()
	for seed := range slow.Rounds[uint64](1, 5) {
		random := rand.New(rand.NewPCG(seed, 1))
		s, twin := newCurrentStore(t), newCurrentStore(t)
		var ends []uint64 // for each key, by its number
		for range 4 * keyspace.MaxExpired {
			ttl := redis.Expiry{Mode: redis.After, Ms: 1 + random.Int64N(10_000)}
			set := redis.SetKey{Key: fmt.Sprint(len(ends)), Expiry: ttl}
			s.do(set)
			twin.do(set)
			ends = append(ends, s.ctx.Now+uint64(ttl.Ms))
		}
		latest := s.ctx.Now
		for _, ms := range []int64{7000, -60_000, 0, 0, 0, 60_500, -9000, 86_400_000, -86_400_000, 0} {
			if random.IntN(2) == 0 {
				twin.Store = restored(t, twin.Snapshot())
			}
			before := s.ctx.Op
			s.stepWallClock(ms)
			twin.stepWallClock(ms)
			if s.ctx.Op-before > keyspace.MaxExpired || s.Hash() != twin.Hash() {
				t.Fatalf("seed %d: an entry uses %d ops, or the hashes differ", seed, s.ctx.Op-before)
			}
			latest = max(latest, s.ctx.Now)
			for key, end := range ends {
				valid := s.read(native.GetKey{Key: fmt.Sprint(key)}).Object != nil
				if valid != (end > latest) {
					t.Fatalf("seed %d: after a step of %d ms, key %d is valid: %t", seed, ms, key, valid)
				}
			}
		}
	}
}

// A lock that is taken while a step back waits for removals must not end early.
func TestWallExpiryDuringAPostponedStepBack(t *testing.T) {
	s := newCurrentStore(t)
	for i := range 3 * keyspace.MaxExpired {
		s.do(redis.SetKey{Key: fmt.Sprint(i), Expiry: redis.Expiry{Mode: redis.After, Ms: 10}})
	}
	s.stepWallClock(60_000)
	s.stepWallClock(-60_000)
	s.wantReply("set lock 1 nx px 500; pttl lock", ":500")
	s.pass(499)
	s.wantReply("dbsize", ":1")
	s.wantReply("set later 1 px 500; pexpiretime later", fmt.Sprint(":", s.ctx.Now+500))
}

// The keys are in another database than 0, and the wall clock reaches their end exactly.
func TestWallExpiryOfOtherDatabasesBeforeAStepBack(t *testing.T) {
	s := newCurrentStore(t)
	for i := range 3 * keyspace.MaxExpired {
		s.call(fmt.Sprintf("select 1; set %d 1 px 10", i))
	}
	s.stepWallClock(10)
	s.Store = restored(t, s.Snapshot())
	s.stepWallClock(-60_000)
	s.wantReply("select 1; dbsize", ":0")
}

// After an outage that is longer than the cluster's whole life, a key ends before log time 0.
func TestWallExpiryBeforeTheStartOfLogTime(t *testing.T) {
	s := newCurrentStore(t)
	s.call("set k 1 ex 10")
	before := s.Bytes()
	s.stepWallClock(int64(s.ctx.LogTime) + 60_000)
	if s.Bytes() >= before {
		t.Errorf("the expired key still takes %d bytes", s.Bytes())
	}
}
