package store_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// newFullStore returns a store far above its quota, with a small reserve of 64 KiB.
func newFullStore(t *testing.T, version uint64) *redisStore {
	s := newStoreOfVersion(t, version)
	s.ctx.Op = 1_000_000 // names that contain an op have the same length
	s.accepts(overHTTP(native.Push{Stack: "jobs", Values: valuesOf(2000, 1000)}))
	s.accepts(scriptOf("set count 1"))
	s.ctx.Settings.MaxDataBytes = 100_000
	return s
}

// scriptOf returns a script that runs commands such as "incr n; expire n 9".
func scriptOf(commands string) []byte {
	c := evalOf(`for command in ARGV[1]:gmatch('[^;]+') do
		local words = {}
		for word in command:gmatch('%S+') do table.insert(words, word) end
		redis.call(unpack(words))
	end`)
	c.Args = values(commands)
	return overRedis(c)
}

// addUntilRefused repeats commands with a new number for %d, and returns the growth of the data.
func (s *redisStore) addUntilRefused(commands string) uint64 {
	before := s.Bytes()
	for range 10_000 {
		if !s.accepts(scriptOf(fmt.Sprintf(commands, s.ctx.Op))) {
			return s.Bytes() - before
		}
	}
	s.t.Fatalf("%s is never refused", commands)
	return 0
}

func TestSmallReserveAdmitsByKind(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const never, long, short, expiring = 0, 1, 2, 3 // the number of the fills below that refuse it
	fills := []string{"set %d v ex 9999", "sadd %d m", "set %d v ex 9"}
	x := func(bytes int) string { return strings.Repeat("x", bytes) }
	for commands, kind := range map[string]int{
		"set NAME " + x(128) + " ex 3600":              expiring,
		"select 3; incr NAME; expire NAME 9; select 0": expiring,
		"set NAME v ex 9; incr count":                  expiring,
		"hset NAME f v; sadd all NAME; expire NAME 9":  expiring,
		"zadd NAME 1 " + x(128):                        short,
		"sadd NAME " + x(129):                          long,
		"hset NAME f " + x(4000):                       long,
		"set NAME v ex 3601":                           long,
		"hset NAME f v; expire NAME 3601":              long,
		"hset NAME f " + x(2048) + " g " + x(2048):     never,
		"set NAME " + x(4096) + " ex 9":                never,
		"set NAME v ex 9; persist NAME":                never,
		"sadd NAME m; append count 1":                  never,
		"hset NAME f v; lpush jobs 1":                  never,
		"sadd NAME m; xadd events * f v":               never,
	} {
		command := scriptOf(strings.ReplaceAll(commands, "NAME", x(50)))
		if newFullStore(t, api.JudgedSince).accepts(command) {
			t.Errorf("version 5 accepts %.60s", commands)
		}
		for filled := max(kind-1, 0); filled <= kind; filled++ {
			s := newFullStore(t, api.SmallReserveSince)
			s.moveUntilRefused()
			for _, fill := range fills[:filled] {
				s.addUntilRefused(fill)
			}
			s.Store = restored(t, s.Snapshot())
			if got := s.accepts(command); got != (filled < kind) {
				t.Errorf("%.60s, after %d fills: accepted is %v", commands, filled, got)
			}
		}
	}
}

func TestSmallReserveLeavesTheReserveForDraining(t *testing.T) {
	slow.Long(t)
	s := newFullStore(t, api.SmallReserveSince)
	for _, fill := range []string{"set %d v ex 9999", "set %d v ex 9"} {
		if bytes := s.addUntilRefused(fill); bytes < 32<<10-100 || bytes > 32<<10+100 {
			t.Errorf("%s has added %d bytes", fill, bytes)
		}
	}
	for i := range 300 { // producers take whatever the jobs free
		if !s.accepts(scriptOf("rpoplpush jobs active; set lock "+strings.Repeat("x", 999))) ||
			!s.accepts(scriptOf("del active lock")) {
			t.Fatalf("job %d is stuck", i)
		}
		s.addUntilRefused("set %d v ex 9")
	}
	want := newFullStore(t, api.JudgedSince).moveUntilRefused()
	if got := s.moveUntilRefused(); got != want {
		t.Errorf("%d moves fit, and %d without the small reserve", got, want)
	}
}

func TestSmallReserveIsRefunded(t *testing.T) {
	lock := overHTTP(native.PutKey{Key: "lock", Value: []byte("anna"), TTL: 10})
	for name, c := range map[string]struct{ take, release []byte }{
		"a deleted lock":  {lock, overHTTP(native.DeleteKey{Key: "lock"})},
		"an expired lock": {lock, overRedis(dispatch.Exec{})},
		"a semaphore":     {scriptOf("zadd s 1 anna; expire s 9"), scriptOf("zrem s anna")},
	} {
		s := newFullStore(t, api.SmallReserveSince)
		s.moveUntilRefused()
		for i := range 1000 {
			if s.addUntilRefused("zadd later 1 %d"); !s.accepts(c.take) || !s.accepts(c.release) {
				t.Fatalf("%s is refused in round %d", name, i)
			}
			s.ctx.LogTime += 10
			s.ctx.Op += s.Expire(&s.ctx).ExtraOps
		}
	}
}
