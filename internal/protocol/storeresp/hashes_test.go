package storeresp_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestHashesAndSets(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	r := c.connect(0)
	r.run("HSET h a 1; SADD s a b c d e f g h", ":1; :8",
		"ONCE k HINCRBY h a 1; ONCE k HINCRBY h a 1", ":2; :2",
		"BITFIELD bits SET u8 #1048576 1; EXISTS bits", "-ERR string exceeds…; :0",
		`HSET "" a 1; HLEN ""`, "-ERR a key must…; :0")
	for _, request := range []string{
		"GET /v1/kv/h", "PUT /v1/kv/h 1", "DELETE /v1/kv/s", "GET /v1/stacks/h", "PUT /v1/stacks/s",
		"DELETE /v1/stacks/s", "POST /v1/stacks/h/push 1", "POST /v1/stacks/s/pop", "POST /v1/decide/s 1",
	} {
		c.http(request, "", "409 …wrong_type…")
	}
	drawn, replies := map[string]bool{}, map[string]bool{}
	for range 300 {
		drawn[r.do("SRANDMEMBER", "s").Text] = true
	}
	for range 2 {
		r.run("MULTI; SRANDMEMBER s; SPOP s", "+OK; +QUEUED; +QUEUED")
		replies[r.do("ONCE", "pop", "EXEC").String()] = true
	}
	if r.run("SCARD s", ":7"); len(drawn) != 8 || len(replies) != 1 {
		t.Errorf("reads drew %v, and a transaction and its retry got %v", drawn, replies)
	}
}

func TestMembersLimitOnlyWrites(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	r, add := startCluster(t, 1, withoutTimeouts).connect(0), []string{"SADD", "s"}
	for i := range redis.MaxMembers + 1 {
		add = append(add, strconv.Itoa(i))
	}
	const refused = "-ERR …max-script-steps…"
	r.cluster.http(`PUT /v1/settings {"max_script_steps":1000}`, "", "200 …")
	r.cluster.match("SADD", r.do(add...).String(), refused)
	for part := range slices.Chunk(add[2:], 5000) {
		r.do(append(add[:2:2], part...)...)
	}
	r.run("SUNIONSTORE t s; EXISTS t", refused+"; :0", "SPOP s 1000000", refused,
		"SRANDMEMBER s -1000000", refused)
	for _, read := range [][]string{
		{"SMEMBERS", "s"}, {"SUNION", "s", "s"}, append([]string{"SMISMEMBER"}, add[1:]...),
	} {
		if got := len(r.do(read...).Elements); got != redis.MaxMembers+1 {
			t.Errorf("%s has %d elements", read[0], got)
		}
	}
	r.cluster.http(`PUT /v1/settings {"max_script_steps":20000000}`, "", "200 …")
	r.run("SUNIONSTORE t s", fmt.Sprint(":", redis.MaxMembers+1))
	r.do("SADD", "long", strings.Repeat("a", 100_000))
	// Ranges use up the steps fastest, which matters with the race detector.
	r.run("SSCAN long 0 MATCH *["+strings.Repeat("a-a", 500)+"]b", refused)
}

// A pipeline's request ends before a step that touches many members. The client does not notice.
func TestMembersLimitSplitsAPipeline(t *testing.T) {
	t.Parallel()
	r, add := startCluster(t, 1, nil).connect(0), []string{"SADD", "s"}
	for i := range 256 {
		add = append(add, strconv.Itoa(i))
	}
	r.do(add...)
	r.run("INCR n; SINTERSTORE t s s s; SUNIONSTORE u s t; INCR n; SCARD u",
		":1; :256; :256; :2; :256")
}
