package limits

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// largestOnHashes returns the largest commands of hashes, sets and bit fields, after the commands
// that create their objects.
func largestOnHashes() (setUp [][]string, requests []respRequest) {
	value := strings.Repeat("v", maxValueBytes-1)
	members := make([]string, redis.MaxMembers)
	for i := range members {
		members[i] = strconv.Itoa(i)
	}
	with := func(rest []string, first ...string) []string { return append(first, rest...) }
	repeated := func(times int, words ...string) []string { return slices.Repeat(words, times) }
	for _, field := range members[:5] {
		setUp = append(setUp, []string{"HSET", "hash", field, value},
			[]string{"SADD", "long", field + value})
	}
	setUp = append(setUp, with(members[:len(members)/2-2], "SADD", "set"))
	add := func(name string, commands ...[]string) {
		requests = append(requests, respRequest{name, string(respclient.Encode(commands...))})
	}
	inline := func(commands string) (all [][]string) {
		for command := range strings.SplitSeq(commands, "; ") {
			all = append(all, strings.Fields(command))
		}
		return all
	}
	add("whole hashes and sets", inline("HGETALL hash; HVALS hash; HKEYS hash; HSCAN hash 0; "+
		"SMEMBERS long; SSCAN set 0 COUNT 1000000; SRANDMEMBER long -100; HGET hash 0")...)
	add("many members", with(repeated(100, "0"), "HMGET", "hash"),
		with(repeated(600_000, "0"), "SMISMEMBER", "set"))
	add("SUNION, SINTER and SDIFF", inline("SUNION set long set; SINTER set set; SDIFF long set")...)
	add("stored sets",
		inline("SINTERSTORE to set set; SUNIONSTORE to set long; SDIFFSTORE to set long")...)
	add("long fields", inline(strings.ReplaceAll("HSETNX hash % %; HINCRBY hash % 1; HEXISTS hash %; "+
		"HINCRBYFLOAT hash % 1; HSTRLEN hash %; SISMEMBER long %; SMOVE long to 0%; HLEN %; SCARD %",
		"%", value))...)
	add("HSET and HDEL", with(slices.Concat(members, members), "HSET", "hash"),
		with(repeated(5, "f", value), "HMSET", "hash"), with(members, "HDEL", "hash"))
	add("SADD, SPOP and SREM", with(members, "SADD", "set"), with(nil, "SPOP", "set", "1000000"),
		with(nil, "SPOP", "long", "5"), with(members, "SREM", "set"))
	last := strconv.Itoa(8*maxValueBytes - 64)
	add("BITFIELD", with(repeated(redis.MaxMembers, "INCRBY", "i64", last, "1"), "BITFIELD", "bits"),
		with(repeated(redis.MaxMembers, "GET", "i64", last), "BITFIELD_RO", "bits"))
	return setUp, requests
}

// TestLargestOnHashes is TestLargestOverRESP for hashes, sets and bit fields.
func TestLargestOnHashes(t *testing.T) {
	slow.Nightly(t)
	survivesLargest(t, largestOnHashes)
}

func survivesLargest(t *testing.T, largest func() (setUp [][]string, requests []respRequest)) {
	var o proc.Options
	o.RESP, o.Binary = true, withMemory(t, proc.Binary(t), 512)
	c := limited{proc.Start(t, o), t}
	setUp, requests := largest()
	conn := e2e.DialRESP(c.t, c.Node(1))
	defer conn.Close()
	for end := time.Now().Add(proc.Timeout); len(setUp) > 0; {
		if reply, err := conn.Do(setUp[0]...); err == nil && reply.ErrorCode() == "" {
			setUp = setUp[1:]
		} else if err != nil || time.Now().After(end) {
			t.Fatalf("%s: %v, %v", setUp[0][0], reply, err)
		}
	}
	for _, r := range requests {
		t.Run(r.name, func(t *testing.T) {
			limited{c.Cluster, t}.crowdOf(r.name, func(ctx context.Context, n *proc.Node, reads bool) {
				stall(ctx, n.RESP, reads, r.sent)
			})
		})
	}
	c.restart()
}
