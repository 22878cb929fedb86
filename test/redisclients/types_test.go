package redisclients

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// The commands on bits, combinations of sorted sets, and copies. Those that choose at random come
// where they have no choice.
const typePatterns = `SUBSTR bitmap index index; SETRANGE bitmap offset bytes; GETBIT bitmap offset
SETBIT bitmap offset bit; SETBIT bitmap offset bit; BITCOUNT bitmap; BITCOUNT bitmap edge edge unit?
BITPOS bitmap bit edge?; BITPOS bitmap bit edge edge unit?; BITOP operator bitmap bitmap key? key?
HSET onefield f value; HRANDFIELD onehash draws? WITHVALUES?; ZADD onemember score m
ZRANDMEMBER onezset draws? WITHSCORES?; SINTERCARD 2 set set atmost?; SINTERCARD index source
ZMPOP 2 zset zset extreme count?; ZMPOP index zset extreme; BZMPOP wait 2 zset zset extreme count?
ZUNION 2 zset source weights? aggregate? WITHSCORES?; ZUNION index source WITHSCORES?
ZINTER 2 source zset WITHSCORES? aggregate? weights?; ZINTERCARD 2 source zset atmost?
ZDIFF 2 source source WITHSCORES?; ZDIFF index source source?; ZDIFFSTORE zset 3 source source y
COPY object key otherdb? REPLACE?; COPY object key REPLACE; OBJECT ENCODING onefield
OBJECT REFCOUNT onehash`

// typeSequences fills and reads the objects of typePatterns. Commands with a comma between them
// have only one right reply if they run together.
const typeSequences = `ZADD zset score field score field; ZADD zset 1 field 2 field 3 field
SADD set field field field; HSET h f value; RPUSH l value value; XADD u 9-* f value; DEL object
SET key bytes; SET bitmap bytes; GET bitmap; EXPIREAT object 4000000000; ZRANGE zset 0 -1 WITHSCORES
COPY object to REPLACE, TYPE to, EXPIRE to 9999 XX, LRANGE to 0 -1, HGETALL to, XRANGE to - +
SELECT 2, FLUSHDB, RANDOMKEY, SET key 1, RANDOMKEY, SELECT 0; SET e value, OBJECT ENCODING e
DEL e, SADD e field, OBJECT ENCODING e; DEL e, ZADD e 1 field, OBJECT ENCODING e
DEL e, HSET e f field, OBJECT ENCODING e; DEL e, LPUSH e 1, OBJECT ENCODING e; OBJECT ENCODING u`

func init() {
	patterns = append(patterns, strings.Split(typePatterns, "\n")...)
	maps.Copy(words, map[string]string{
		"offset": "0|1|7|8|63|64|100|9000|9001|-1|x|4294967296", "bit": "0|0|1|1|1|2|x",
		"edge": "0|0|1|3|9|70|9001|-1|-1|-3|-70|-99999|x", "unit": "BIT|bit|BYTE|x",
		"bytes":    "|a|\x00|\xff|0123456789abcdefghi|" + strings.Repeat("\xff", 17),
		"operator": "AND|or|XOR|NOT|x", "extreme": "MIN|max|MIN|MAX|x", "atmost": "LIMIT index",
		"onehash": "onefield|onefield|onemember", "onezset": "onemember|onemember|onefield",
		"draws":  "0|1|5|-1|-3|x|9223372036854775807|-9223372036854775808",
		"object": "a|c|l|h|s|z|u|bits", "otherdb": "DB database",
	})
}

func splitPatterns(lines ...string) []string {
	return strings.Split(strings.ReplaceAll(strings.Join(lines, "; "), "\n", "; "), "; ")
}

// TestDifferentialTypes is like TestDifferential with fewer commands, which also run in scripts.
func TestDifferentialTypes(t *testing.T) {
	t.Parallel()
	redis := must(respclient.Dial(startRedis(t), 5*time.Minute))
	node := must(respclient.Dial(startNodes(t, false)[1].address, 5*time.Minute))
	defer redis.Close()
	defer node.Close()
	all, every := splitPatterns(typePatterns, typeSequences), splitPatterns(patterns...)
	for seed := *firstSeed; seed < *firstSeed+*seeds && !t.Failed(); seed++ {
		version := fmt.Sprint(2 + seed%2)
		for _, c := range []*respclient.Conn{redis, node} {
			must(c.Do("HELLO", version))
			must(c.Do("FLUSHALL"))
		}
		g := generator{Rand: rand.New(rand.NewPCG(uint64(seed), 2))}
		g.deadlines = g.Perm(2000)
		script := []string{"EVAL", "redis.setresp(" + version + ") return redis.pcall(unpack(ARGV))", "0"}
		for i := 0; i < 30 && !t.Failed(); i++ {
			commands := [][]string{{"SELECT", fmt.Sprint(i / 20)}}
			for range 10 {
				sequence := all[g.IntN(len(all))]
				for pattern := range strings.SplitSeq(sequence, ", ") {
					command := g.expand(pattern)
					if i%3 == 1 && command[0] != "SELECT" {
						command = slices.Concat(script, command)
					}
					commands = append(commands, command)
				}
				named := g.expand(every[g.IntN(len(every))])
				commands = append(commands, append([]string{"COMMAND", "GETKEYS"}, named...))
			}
			if i%3 == 2 {
				commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
			}
			compareRound(t, seed, commands, redis, node)
		}
	}
}
