package storeresp_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

const idempotenceData = "SET n 10; RPUSH l a b a b a b; HSET h f 1; SADD s a b c; SADD t b; " +
	"ZADD z 1 a 2 b 3 c 4 d; ZADD y 1 b; XADD x 1-1 f v; XADD x 2-1 f v; XGROUP CREATE x g 0; " +
	"XREADGROUP GROUP g c COUNT 1 STREAMS x >"

// Every write command has examples in one of these lists, which "; " separates.
const (
	// A second execution changes the data again.
	cumulativeWrites = "APPEND n 1; INCR n; INCRBY n 2; DECR n; DECRBY n 2; INCRBYFLOAT n 0.5; " +
		"LPUSH l c; RPUSH l c; LPUSHX l c; RPUSHX l c; LINSERT l BEFORE a c; LREM l 1 a; " +
		"LREM l -1 a; LTRIM l 1 -1; LTRIM l 0 -2; LTRIM l 1 3; LTRIM l -4 -2; HINCRBY h f 1; " +
		"HINCRBYFLOAT h f 0.5; ZINCRBY z 1 a; ZADD z XX incr 1 a; ZREMRANGEBYRANK z 0 0; " +
		"ZREMRANGEBYRANK z -1 -1; XADD x * f v; BITFIELD n INCRBY u8 0 1; BITOP NOT n n; " +
		"SDIFFSTORE t s t; ZUNIONSTORE z 2 z y; ZINTERSTORE z 2 z y; ZDIFFSTORE y 2 z y; " +
		"ZRANGESTORE z z 1 -1"
	// A second execution leaves the data as it is, but gives a misleading reply.
	reportingWrites = "SETNX new v; SET new v NX; SET n v GET; SET new v NX GET EX 100; " +
		"GETSET n v; MSETNX new v; HSETNX h new v; RENAME n new; RENAMENX n new"
	// A second execution reaches the subscribers again.
	publishingWrites = "PUBLISH news a"
	idempotentWrites = "SET n v; SET get nx; SET n v XX; SET new v NX PX 100000; SETEX n 100 v; " +
		"PSETEX n 100000 v; GETEX n PERSIST; MSET n v; SETRANGE n 1 v; SETBIT n 1 1; DECIDE d v; " +
		"BITFIELD n SET u8 0 1; BITOP NOT new n; LSET l 0 c; LREM l 0 a; LTRIM l 0 2; LTRIM l -2 -1; " +
		"LTRIM l 0 -1; HSET h f 2; HMSET h f 2; HDEL h f; SADD s d; SREM s a; SMOVE s t a; " +
		"SUNIONSTORE t s t; SINTERSTORE s s t; SDIFFSTORE s s t; ZADD z 5 incr; ZADD z GT 5 a; " +
		"ZREM z a; ZREMRANGEBYRANK z 2 -1; ZREMRANGEBYRANK z 0 -3; ZREMRANGEBYSCORE z 1 2; " +
		"ZREMRANGEBYLEX y - +; ZUNIONSTORE new 2 z y; ZINTERSTORE new 2 z y; ZDIFFSTORE z 2 z y; " +
		"ZRANGESTORE new z 1 -1; XTRIM x MAXLEN 1; XDEL x 1-1; XSETID x 9-1; XACK x g 1-1; " +
		"XGROUP CREATE x new 0; XGROUP SETID x g 0; XGROUP DESTROY x g; " +
		"XGROUP CREATECONSUMER x g d; XGROUP DELCONSUMER x g c; DEL n; UNLINK n; COPY n new; " +
		"EXPIRE n 100; PEXPIRE n 100000; EXPIREAT n 9000000000; PEXPIREAT n 9000000000000; " +
		"PERSIST n; FLUSHDB; FLUSHALL; SCRIPT LOAD return; SCRIPT FLUSH"
	// The reply may be the only copy of a job, so these commands wait for it.
	takingWrites = "GETDEL n; LPOP l; RPOP l; LMPOP 1 l LEFT; LMOVE l new LEFT LEFT; " +
		"RPOPLPUSH l new; BLPOP l 0; BRPOP l 0; BLMPOP 0 1 l LEFT; BLMOVE l new LEFT LEFT 0; " +
		"BRPOPLPUSH l new 0; SPOP s; ZPOPMIN z; ZPOPMAX z; BZPOPMIN z 0; BZPOPMAX z 0; " +
		"ZMPOP 1 z MIN; BZMPOP 0 1 z MIN; XREADGROUP GROUP g c STREAMS x >; XCLAIM x g d 0 1-1; " +
		"XAUTOCLAIM x g d 0 0; EVAL return 0; EVALSHA 0 0"
)

func TestIdempotenceIsDeclaredForEveryWrite(t *testing.T) {
	table, covered := redis.NewTable(dispatch.Commands), map[*redis.Command]bool{}
	for examples, want := range map[string]bool{
		cumulativeWrites: true, reportingWrites: true, publishingWrites: true,
		idempotentWrites: false, takingWrites: false,
	} {
		for example := range strings.SplitSeq(examples, "; ") {
			arguments := bytes.Fields([]byte(example))
			cmd, err := table.LookUp(arguments)
			if err != nil {
				t.Fatalf("%s: %v", example, err)
			}
			covered[cmd] = true
			if got := cmd.IsUnsafeToResend(arguments); got != want {
				t.Errorf("%s: unsafe to resend is %v, want %v", example, got, want)
			}
		}
	}
	for _, parent := range dispatch.Commands {
		for _, cmd := range append([]*redis.Command{parent}, parent.Subcommands...) {
			if cmd.Flags&redis.Writes != 0 && !covered[cmd] {
				t.Errorf("%s has no example that shows whether it is idempotent", cmd.Name)
			}
		}
	}
}

func TestIdempotenceMatchesASecondExecution(t *testing.T) {
	t.Parallel()
	r := startCluster(t, 1, withoutTimeouts).connect(0)
	for examples, changesAgain := range map[string]bool{
		cumulativeWrites: true, reportingWrites: false, idempotentWrites: false,
	} {
		for example := range strings.SplitSeq(examples, "; ") {
			r.doAll("FLUSHALL; " + idempotenceData)
			first, afterFirst := r.doAndDump(example)
			second, afterSecond := r.doAndDump(example)
			switch {
			case strings.HasPrefix(first, "-"):
				t.Errorf("%s: %s", example, first)
			case slices.Equal(afterFirst, afterSecond) == changesAgain:
				t.Errorf("%s: the data is %s, and then %s", example, afterFirst, afterSecond)
			case examples == reportingWrites && first == second:
				t.Errorf("%s: both replies are %s", example, first)
			}
		}
	}
}

// doAndDump returns the reply to a command, and then the data of all keys that the examples use.
func (c client) doAndDump(command string) (reply string, data []string) {
	replies := c.doAll(command + "; GET n; LRANGE l 0 -1; HGETALL h; SMEMBERS s; SMEMBERS t; " +
		"ZRANGE z 0 -1 WITHSCORES; ZRANGE y 0 -1 WITHSCORES; XLEN x; XINFO GROUPS x; GET new; " +
		"ZRANGE new 0 -1 WITHSCORES")
	return replies[0], replies[1:]
}

// doAll sends a pipeline, and returns its replies.
func (c client) doAll(commands string) (replies []string) {
	c.send(commands)
	for range strings.SplitSeq(commands, "; ") {
		reply, err := c.Receive()
		c.cluster.must(err)
		replies = append(replies, reply.String())
	}
	return replies
}
