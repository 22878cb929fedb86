package redisclients

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// The commands of hashes, sets and bit fields. Those that choose at random come where they have no
// choice. A long member makes its object a tree.
func init() {
	patterns = append(patterns, strings.Split(`HSET hash field value field? value?; HLEN hash
HSET hash field value field value; HMSET hash field value; HSETNX hash field value; HGET hash field
HMGET hash field field?; HDEL hash field field?; HEXISTS hash field; HSTRLEN hash field; HKEYS hash
HGETALL hash; HVALS hash; HINCRBY hash field number; HINCRBYFLOAT hash field float; SCARD set
HSCAN hash 0 COUNT 1000 filter?; SADD set field field? field?; SADD set field field; SMEMBERS set
SREM set field field?; SISMEMBER set field; SMISMEMBER set field field?; SMOVE set set field
SPOP set everything; SRANDMEMBER set 100; SADD single x; SPOP single index?; SINTER set set? set?
SRANDMEMBER single index?; SUNION set set? set?; SDIFF set set? set?; SINTERSTORE set set set?
SUNIONSTORE set set set?; SDIFFSTORE set set set?; SSCAN set 0 COUNT 1000 filter?
BITFIELD bitmap bitop? bitop bitop; BITFIELD bitmap OVERFLOW overflow bitop bitop
BITFIELD_RO key GET bittype bitoffset bitop?; GET bitmap`, "\n")...)
	maps.Copy(words, map[string]string{
		"hash": "h|h|h|a|b", "set": "s|s|t|t|b|c", "bitmap": "bits|bits|bits|c",
		"field":      "a|a|b|b|c|1|-5|10||" + strings.Repeat("long", 520),
		"everything": "100|0|0|-1|x", "overflow": "WRAP|SAT|sat|FAIL|x",
		"bitop": "GET bittype bitoffset|SET bittype bitoffset bitvalue|" +
			"INCRBY bittype bitoffset bitvalue",
		"bittype": "u1|u8|i8|u8|i8|i5|u16|u63|i64|i64|i1|u64", "bitoffset": "0|0|0|0|3|13|#1|#2|100|-1",
		"bitvalue": "0|1|-1|127|-129|300|9223372036854775807|-4611686018427387904",
	})
	words["filter"] += "|TYPE hash|TYPE set"

	costRows = append(costRows, strings.Split(`HSET hash new v, HDEL hash new; HMSET hash 7 1
HSETNX hash 7 1; HGET hash 7; HMGET hash 7 8; HLEN hash; HEXISTS hash 7; HSTRLEN hash 7
HINCRBY hash 7 1; HINCRBYFLOAT hash 8 0.1; HSCAN hash 12345; HGETALL job; HKEYS job; HVALS job
RENAME hash h, RENAME h hash; EXPIRE hash 1000, PERSIST hash; SADD set new, SREM set new; SCARD set
SISMEMBER set 7; SMISMEMBER set 7 8; SMEMBERS few; SMOVE set few 9, SMOVE few set 9; SPOP set
SRANDMEMBER set 5; SSCAN set 12345; SINTER set few; SUNION few few; SDIFF few set
SINTERSTORE to set few; SUNIONSTORE to few few; SDIFFSTORE to few set
BITFIELD bits INCRBY u16 #3 1; BITFIELD big INCRBY u16 #3 1; BITFIELD_RO big GET u16 #3`, "\n")...)
}

// fillHashAndSet creates a hash and a set with so many members, and a small one of each.
func fillHashAndSet(do func(...string) respclient.Reply, size int) {
	for from := 0; from < size; from += 10_000 {
		hash, set := []string{"HSET", "hash"}, []string{"SADD", "set"}
		for i := from; i < from+10_000; i++ {
			hash, set = append(hash, strconv.Itoa(i), "1"), append(set, strconv.Itoa(i))
		}
		do(hash...)
		do(set...)
	}
	do(append([]string{"HSET", "job"}, jobFields(0)...)...)
	do("SADD", "few", "1", "2", "x")
}

// sortMembers sorts the members in a reply whose order is not defined.
func sortMembers(command string, r *respclient.Reply) {
	width := map[string]int{
		"HGETALL": 2, "HSCAN": 2, "HKEYS": 1, "HVALS": 1, "SMEMBERS": 1, "SSCAN": 1, "SPOP": 1,
		"SRANDMEMBER": 1, "SINTER": 1, "SUNION": 1, "SDIFF": 1, "ZSCAN": 2,
	}[command]
	if width == 0 || len(r.Elements) == 0 {
		return
	} else if strings.HasSuffix(command, "SCAN") {
		r = &r.Elements[1]
	}
	byMember := func(a, b []respclient.Reply) int { return strings.Compare(a[0].Text, b[0].Text) }
	copy(r.Elements, slices.Concat(slices.SortedFunc(slices.Chunk(r.Elements, width), byMember)...))
}

func jobFields(i int) []string {
	return strings.Fields(fmt.Sprintf("name email state queued queue default attempts 0 priority %d "+
		"created %d user u%d timeout 180", i%10, 1_800_000_000+i, i))
}

// BenchmarkHashMemory reports the live memory for each of a million hashes of eight fields, in the
// store and in redis-server. Their names come in no order. A hash took 201 bytes, as in
// redis-server 7.0.15, of which 139 counted towards the quota.
func BenchmarkHashMemory(b *testing.B) {
	const hashes, perPipeline = 1_000_000, 1000
	conn, s := must(respclient.Dial(startRedis(b), 10*proc.Timeout)), store.New()
	defer conn.Close()
	measure := func() (ours, theirs float64) {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		_, used, _ := strings.Cut(must(conn.Do("INFO", "memory")).Text, "used_memory:")
		must(fmt.Sscan(used, &theirs))
		return float64(m.HeapAlloc) / hashes, theirs / hashes
	}
	ctx := &statemachine.Context{Version: api.ClusterVersion, Settings: api.DefaultSettings()}
	oursBefore, theirsBefore := measure()
	for numbers := range slices.Chunk(rand.New(rand.NewPCG(1, 1)).Perm(hashes), perPipeline) {
		var commands [][]string
		for _, i := range numbers {
			name, fields := fmt.Sprintf("job:%08d", i), jobFields(i)
			c := redis.SetMembers{Typed: redis.Typed{Name: name, Type: keyspace.Hash}}
			for _, field := range fields {
				c.Elements = append(c.Elements, []byte(field))
			}
			ctx.Op++
			s.Apply(ctx, dispatch.Operations.Encode(nil, c))
			commands = append(commands, append([]string{"HSET", name}, fields...))
		}
		must(0, conn.Send(commands...))
		for range commands {
			must(conn.Receive())
		}
	}
	ours, theirs := measure()
	b.ReportMetric(ours-oursBefore, "drystone-B/hash")
	b.ReportMetric(theirs-theirsBefore, "redis-B/hash")
	b.ReportMetric(float64(s.Bytes())/hashes, "quota-B/hash")
}
