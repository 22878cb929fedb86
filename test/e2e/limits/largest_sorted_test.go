package limits

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// largestOnSorted is like largestOnHashes, for sorted sets and streams.
func largestOnSorted() (setUp [][]string, requests []respRequest) {
	numbers := make([]string, redis.MaxMembers)
	for i := range numbers {
		numbers[i] = strconv.Itoa(i)
	}
	long := strings.Repeat("v", maxValueBytes-2)
	lists := map[string][]string{
		"PAIRS": numbers, "SOME": numbers[:redis.MaxMembers/2-16], "NAMES": numbers[:redis.MaxStreams],
		"SAME":  slices.Repeat([]string{"stream"}, redis.MaxStreams),
		"ENDS":  slices.Repeat([]string{"$"}, redis.MaxStreams),
		"ZEROS": slices.Repeat([]string{"0"}, redis.MaxStreams),
	}
	expand := func(commands string) (all [][]string) {
		for command := range strings.SplitSeq(commands, "; ") {
			var arguments []string
			for word := range strings.FieldsSeq(command) {
				if arguments = append(arguments, lists[word]...); lists[word] == nil {
					arguments = append(arguments, strings.ReplaceAll(word, "%", long))
				}
			}
			all = append(all, arguments)
		}
		return all
	}
	for _, commands := range []string{
		"ZRANGE long 0 -1; ZREVRANGE zset 0 -1 WITHSCORES; ZRANGEBYSCORE long 0 0; ZSCAN long 0; " +
			"ZREVRANGEBYSCORE zset inf 0; ZRANGEBYLEX long - +; ZREVRANGEBYLEX long + -",
		"ZMSCORE zset PAIRS; ZSCORE long %1; ZRANK long %1; ZREVRANK long %1; ZCARD %; XLEN %; " +
			"ZLEXCOUNT long [%1 [%4; ZCOUNT zset 0 inf; ZINCRBY long 0 %1",
		"XREAD BLOCK 0 STREAMS SAME ZEROS",
		"XRANGE stream - +; XREVRANGE stream + -; XREAD BLOCK 0 STREAMS NAMES ENDS",
		"XADD stream MAXLEN 1 * a % b % c %; XADD stream * PAIRS; XDEL stream SOME; " +
			"XTRIM stream MAXLEN 1; XREAD BLOCK 0 STREAMS stream $",
		"ZUNIONSTORE to 3 zset zset long; ZINTERSTORE to 2 zset zset",
		"ZADD zset PAIRS; ZREM zset SOME; ZREMRANGEBYRANK zset 1 -1; ZREMRANGEBYSCORE zset 1 inf",
		"BZPOPMAX SOME long 0; ZPOPMIN to 1000000; ZPOPMAX long 4; ZREMRANGEBYLEX long [%1 +; " +
			"BZPOPMIN SOME 0",
	} {
		name, _, _ := strings.Cut(commands, " ")
		requests = append(requests, respRequest{name, string(respclient.Encode(expand(commands)...))})
	}
	return expand("ZADD long 0 %1 0 %2 0 %3 0 %4; ZADD zset SOME; XADD stream * a % b % c %"), requests
}

// TestLargestOnSorted is TestLargestOverRESP for sorted sets and streams.
func TestLargestOnSorted(t *testing.T) {
	slow.Nightly(t)
	survivesLargest(t, largestOnSorted)
}
