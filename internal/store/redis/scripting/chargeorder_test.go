package scripting_test

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// A script that runs out of memory within a reply has used the steps that were charged until then.
// So this test ends each command at every point of its reply, and compares a checksum of all
// results and step counts with the checksum of the released cluster version.
func TestScriptReplyKeepsTheOrderOfItsCharges(t *testing.T) {
	slow.Long(t)
	s := redistest.NewStore(t)
	s.Ctx.Version = api.RefusalsSince
	const setUp = `call('flushall') call('set', 'k', 'value') call('rpush', 'l', 'a', 'b', 'a')
		call('hset', 'h', 'f', 1, 'g', 2) call('sadd', 's', 'a', 'b')
		call('zadd', 'z', 1.5, 'a', 1e-300, 'b') call('xadd', 'x', '1-1', 'f', 'v')
		call('xgroup', 'create', 'x', 'g', 0)`
	for _, c := range []struct {
		command string
		want    uint32
	}{
		{"get k", 0x25d93ba0},
		{"set k v", 0x999cd44d},
		{"incr l", 0xad8d4916},
		{"mget k l none k", 0x11e96ab3},
		{"exists k none l", 0xbd69d31a},
		{"lrange l 0 -1", 0x1c8baddc},
		{"lmpop 1 l left count 2", 0xb6978d72},
		{"lpos l a count 0", 0xfb59377e},
		{"hgetall h", 0x7efb3158},
		{"hmget h f none", 0x588253c7},
		{"hscan h 0", 0x3b03d62},
		{"scan 0", 0xe06d7a06},
		{"smembers s", 0xd529a67c},
		{"smembers none", 0x5f14b39a},
		{"zrange z 0 -1 withscores", 0x7cbaa329},
		{"zpopmin z", 0x6921dd8a},
		{"zmpop 1 z min count 2", 0xe4907800},
		{"zscore z b", 0x3c14509a},
		{"zunion 2 z s withscores", 0xe94bcfa8},
		{"xrange x - +", 0xca137cf},
		{"xread streams x 0", 0x9acc3b93},
		{"xread streams x k 0 bad", 0xeb763b35},
		{"xreadgroup group g c streams x >", 0x41f6d003},
		{"xinfo stream x full", 0xbc0b05b8},
		{"bitfield k get u8 0", 0xf643e0be},
		{"expire k 1 \x01\xff", 0xb449331a},
	} {
		sum := crc32.NewIEEE()
		for _, protocol := range []string{"2", "3"} {
			script := redistest.ScriptOf("redis.setresp(" + protocol + ") return redis.pcall(unpack(ARGV))")
			script.Args = bytes.Fields([]byte(c.command))
			for limit, finished := uint64(8), false; !finished; limit += 8 {
				s.Ctx.Settings = api.DefaultSettings()
				s.MustDo(redistest.ScriptOf(setUp))
				s.Ctx.Settings.MaxScriptBytes = limit
				r := s.Do(script)
				fmt.Fprintln(sum, r.Code, r.Values, s.X.Scripts.Steps)
				finished = redis.LimitOf(&r) != redis.BytesLimit
			}
		}
		if got := sum.Sum32(); got != c.want {
			t.Errorf("%q: the checksum is %#x, want %#x", c.command, got, c.want)
		}
	}
}
