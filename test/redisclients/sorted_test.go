package redisclients

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/proof/respclient"
)

// The commands of sorted sets and streams. All scores in "lex" are equal, the IDs of "future" are
// ahead of any clock, and "short" has no long entry, so each command has one right reply.
func init() {
	patterns = append(patterns, strings.Split(`ZADD zset score field score field; ZCARD zset
ZADD zset score field score field score field; ZADD zset zoption zoption? score field
ZADD zset zoption? INCR score field; ZINCRBY zset score field; ZREM zset field field?
ZSCORE zset field; ZMSCORE zset field field; ZRANK zset field; ZREVRANK zset field
ZCOUNT zset low high; ZRANGE zset index index REV? WITHSCORES?; ZRANGE zset 0 -1 WITHSCORES page?
ZRANGE zset low high BYSCORE page? WITHSCORES?; ZRANGE zset high low REV BYSCORE page?
ZREVRANGE zset index index WITHSCORES?; ZRANGEBYSCORE zset low high WITHSCORES? page?
ZREVRANGEBYSCORE zset high low page? WITHSCORES?; ZREMRANGEBYSCORE zset low high
ZRANGESTORE zset source index index REV? WITHSCORES?; ZRANGESTORE zset lex lexlow lexhigh BYLEX
ZRANGESTORE zset zset low high BYSCORE page?; ZRANGESTORE zset zset high low BYSCORE REV page?
ZREMRANGEBYRANK zset index index; ZPOPMIN zset index?; ZPOPMAX zset index?
BZPOPMIN zset zset? wait; BZPOPMAX zset zset? wait; ZSCAN zset 0 COUNT 1000 filter?
ZUNIONSTORE zset 2 zset source weights? aggregate?
ZINTERSTORE zset 2 source zset aggregate? weights?
ZUNIONSTORE zset index source; ZINTERSTORE zset 3 zset zset source; ZADD lex 0 field 0 field 0 field
ZRANGEBYLEX lex lexlow lexhigh page?; ZREVRANGEBYLEX lex lexhigh lexlow page?
ZRANGE lex lexlow lexhigh BYLEX REV? WITHSCORES?; ZLEXCOUNT lex lexlow lexhigh
ZREMRANGEBYLEX lex lexlow lexhigh; XADD stream newid field value; XADD stream 9-* f value g value?
XADD stream NOMKSTREAM? trim newid field value; XADD future 9000000000000-* f v; XLEN stream
XADD future NOMKSTREAM * f v; XADD short MAXLEN ~ index trimlimit? 1-* f v
XTRIM short MAXLEN ~ index trimlimit?; XTRIM stream trim; XTRIM stream trim? trim? trimlimit?
XDEL stream id id?; XRANGE stream idlow idhigh count?; XREVRANGE stream idhigh idlow count?
XREAD count? block? STREAMS stream position; XREAD block? STREAMS stream stream position position`,
		"\n")...)
	maps.Copy(words, map[string]string{
		"zset": "y|z|z|z|a", "source": "y|z|s|t|b", "zoption": "NX|XX|gt|LT|CH|CH",
		"score": "0|1|1|2|2|3|-1.5|0.1|.3|1e30|1e-7|1800000000123.5|0x10|inf|-Infinity|nan|1e999",
		"low":   "-inf|-inf|(-inf|0|(0|1|(1||x", "high": "+inf|inf|(inf|-0|2|(2|1e999",
		"lexlow": "-|-|[|(|[a|(a|+|a", "lexhigh": "+|+|[b|(b|[z|-", "page": "LIMIT index index",
		"weights": "WEIGHTS score score", "aggregate": "AGGREGATE how", "how": "SUM|min|MAX|x",
		"stream": "u|u|u|w|c", "id": "0|1|2-0|5-1|9|9-1|9-2|x", "position": "0|0|2|9|9-1|$|>|-",
		"newid": "0-*|1|2-*|2-*|5-1|9-*|9-*|0|1-x", "idlow": "-|-|2|(2|(9-0|(-",
		"idhigh": "+|+|9|(9|(9-1|(0-0", "trim": "MAXLEN =? index|MINID =? id",
		"trimlimit": "LIMIT index", "block": "BLOCK 1|BLOCK 1|BLOCK 1|BLOCK -1|BLOCK 0.5",
	})
	words["filter"] += "|TYPE zset|TYPE STREAM"

	costRows = append(costRows, strings.Split(`ZADD zset MID new, ZREM zset new; ZINCRBY zset 1 7
ZCARD zset; ZSCORE zset MID; ZMSCORE zset 7 MID; ZRANK zset MID; ZREVRANK zset MID
ZCOUNT zset 5 MID; ZRANGE zset MID MID; ZREVRANGE zset MID MID; ZRANGEBYSCORE zset MID inf LIMIT 0 5
ZREVRANGEBYSCORE zset MID 0 LIMIT 0 5; ZREMRANGEBYSCORE zset MID MID, ZADD zset MID MID
ZREMRANGEBYRANK zset MID MID; ZPOPMIN zset; ZPOPMAX zset; BZPOPMIN zset 1; BZPOPMAX zset 1
ZSCAN zset 12345; ZRANGEBYLEX lex [5 + LIMIT 0 5; ZREVRANGEBYLEX lex [5 - LIMIT 0 5
ZLEXCOUNT lex [2 [7; ZREMRANGEBYLEX lex [5 [5, ZADD lex 0 5; ZINTERSTORE to 2 lex few
ZUNIONSTORE to 2 few few; XADD stream * f v; XADD stream MAXLEN ~ 999999 * f v; XLEN stream
XRANGE stream MID + COUNT 5; XREVRANGE stream MID - COUNT 5; XREAD COUNT 5 STREAMS stream MID
XDEL stream MID; XADD capped * f v, XTRIM capped MAXLEN MID`, "\n")...)
}

// fillSortedAndStreams creates two sorted sets and a stream with so many members, and a stream
// with half as many.
func fillSortedAndStreams(conn *respclient.Conn, size int) error {
	for from := 1; from <= size; from += 500 {
		var commands [][]string
		for i := from; i < from+500; i++ {
			n := strconv.Itoa(i)
			commands = append(commands, []string{"ZADD", "zset", n, n}, []string{"ZADD", "lex", "0", n},
				[]string{"XADD", "stream", n, "f", "v"})
			if i <= size/2 {
				commands = append(commands, []string{"XADD", "capped", n, "f", "v"})
			}
		}
		must(0, conn.Send(commands...))
		for _, command := range commands {
			if reply := must(conn.Receive()); reply.ErrorCode() != "" {
				return fmt.Errorf("%s: %v", command, reply)
			}
		}
	}
	return nil
}
