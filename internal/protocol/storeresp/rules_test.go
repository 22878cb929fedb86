package storeresp_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// These tests cover what differs from Redis. The module redisclients compares the rest with a real
// redis-server.

func TestOneKeyspace(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	r := c.connect(1)
	r.run("LPUSH q a b c d", ":4")
	c.http("POST /v1/stacks/q/pop", "k1", `200 {"values":["d"]…`)
	r.run("ONCE k1 LPOP q", `"d"`, "ONCE k2 LPOP q; ONCE k2 LPOP q", `"c"; "c"`,
		"ONCE k2 RPOP q", "-ERR …ONCE key…", "LLEN q", ":2")
	c.http("POST /v1/stacks/q/pop", "k2", `200 {"values":["c"]…`)
	c.http("GET /v1/requests/k2", "", `200 …"applied"…`)
	c.http("PUT /v1/kv/n 007", "", "200 …")
	r.run("INCR n", "-ERR value is not an integer…", "SET n 5", "+OK")
	c.http("POST /v1/kv/n/incr", "k3", `200 {"value":6…`)
	r.run("ONCE k3 INCR n", ":6", "MULTI; INCR n; ONCE k4 EXEC", "+OK; +QUEUED; [:7]",
		"MULTI; INCR n; ONCE k4 EXEC", "+OK; +QUEUED; [:7]", "ONCE k5 GET n", "-ERR ONCE needs…")
}

func TestEmptiedStacks(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	r := c.connect(0)
	c.http("PUT /v1/stacks/kept", "", "201 …")
	r.run("EXISTS kept; TYPE kept; KEYS *; LPUSHX kept a", ":0; +none; []; :0",
		"LPUSH kept a; EXPIRE kept 100; LPOP kept; LPUSH gone a; LPOP gone", `:1; :1; "a"; :1; "a"`,
		"LPUSH kept a; TTL kept; LPOP kept", `:1; :-1; "a"`)
	c.http("GET /v1/stacks", "", `200 {"stacks":[{"name":"kept","size":0}]…`)
	r.run("INCR kept; LPUSH q a", ":1; :1")
	c.http("POST /v1/stacks/q/reserve", "", `200 …"value":"a"…`)
	r.run("EXISTS q; INCR q; SET q 1 NX", ":0; -WRONGTYPE …; -WRONGTYPE …",
		"LPUSH q b; RENAME q other", ":1; -ERR the list has reserved items…", "SET q 1", "+OK")
}

func TestDecisions(t *testing.T) {
	t.Parallel()
	startCluster(t, 1, nil).connect(0).run(
		"DECIDE d; DECIDE d a; DECIDE d b; GET d; TYPE d", `$nil; "a"; "a"; "a"; +string`,
		"SETNX d x; SET d x; DEL d; EXPIRE d 1", ":0; -WRONGTYPE …; -WRONGTYPE …; -WRONGTYPE …",
		"SET k 1; DEL k d; FLUSHALL; KEYS *", `+OK; -WRONGTYPE …; +OK; ["d"]`)
}

func TestTimeGoesOnInAnIdleCluster(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	r := c.connect(2)
	r.run("LPUSH q a; PEXPIRE q 50; SET k v EX 1000", ":1; :1; +OK")
	poll.Eventually(t, "the list's expiry", func() bool { return r.do("EXISTS", "q").Text == "0" })
	c.http("GET /v1/stacks/q", "", "404 …")
	first := r.do("PTTL", "k").Text
	poll.Eventually(t, "a shorter TTL", func() bool { return r.do("PTTL", "k").Text != first })
}

func TestLimitsLeaveTheConnectionOpen(t *testing.T) {
	t.Parallel()
	r, long := startCluster(t, 1, nil).connect(0), strings.Repeat("n", keyspace.MaxNameBytes+1)
	r.run(`GET ""; SET "" 1; EXISTS `+long+"; LPUSH "+long+" 1", "$nil; -ERR a key…; :0; -ERR a key…",
		"SELECT 16; SELECT 0; PFADD h a", "-ERR DB index is out of range; +OK; -ERR unknown command…",
		"MULTI; SET k 1", "+OK; +QUEUED")
	r.cluster.must(r.Send([]string{"SET", "k", strings.Repeat("v", 5<<20)}))
	r.expect("a large value", "-ERR string exceeds maximum allowed size…")
	r.run("EXEC; EXISTS k", "-EXECABORT …; :0")
}

func TestLargeRepliesAreWhole(t *testing.T) {
	t.Parallel()
	r, value := startCluster(t, 1, withoutTimeouts).connect(0), strings.Repeat("v", 1<<20)
	for range 20 {
		r.do("LPUSH", "large", value)
	}
	r.do(append([]string{"LPUSH", "long"}, slices.Repeat([]string{"v"}, 30_000)...)...)
	r.send("INCR n; LRANGE large 0 -1; LRANGE long 0 -1; LPOP large 2; LLEN large; INCR n")
	var sizes []string
	for range 6 {
		reply, err := r.Receive()
		r.cluster.must(err)
		sizes = append(sizes, fmt.Sprintf("%.9s/%d", reply.Text, len(reply.Elements)))
	}
	r.cluster.match("a pipeline", fmt.Sprint(sizes), "[1/0 /20 /30000 /2 18/0 2/0]")
}

func TestWatchSeesEveryChange(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	r, other := c.connect(0), c.connect(1)
	for _, x := range [][4]string{ // before, between WATCH and EXEC, the replies to that, and to EXEC
		{"DEL k", "SET k 1; DEL k", "…; …", "*nil"},
		{"SET k 1", "SET k 1", "+OK", "*nil"},
		{"LPUSH k 1", "LPUSH k 2; LPOP k", "…; …", "*nil"},
		{"LPUSH k 1", "FLUSHALL", "+OK", "*nil"},
		{"SET k 1 PX 300", "BLPOP nothing 0.3", "*nil", "…nil…"},
		{"LPUSH k 1", "SET other 1; LRANGE k 0 0", "…; …", "[$nil]"},
	} {
		r.run("FLUSHALL; "+x[0]+"; WATCH k", "+OK; …; +OK")
		other.run(x[1], x[2])
		r.run("MULTI; LPOP nothing; EXEC", "+OK; +QUEUED; "+x[3])
	}
}

func TestBlocking(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	r, left, first, second := c.connect(0), c.connect(0), c.connect(0), c.connect(0)
	for i, blocked := range []client{left, first, second} {
		blocked.send("BLPOP a b 0; INCR after")
		r.awaitBlocked(i + 1)
	}
	left.Close()
	r.awaitBlocked(2)
	c.connect(1).run("EXISTS after; RPUSH b 1", ":0; :1")
	first.expect("the first client", `["b" "1"]; :1`)
	c.http("POST /v1/stacks/a/push 2", "", "200 …")
	second.expect("the second client", `["a" "2"]; :2`)
	r.run("MULTI; BLPOP a 0; EXEC", "+OK; +QUEUED; [*nil]", "BLMOVE a b LEFT LEFT 0.01", "*nil",
		"BLMOVE a after LEFT LEFT 0", "-WRONGTYPE …")
}

// A scan goes on at any node, and misses no name while the caller deletes what it finds.
func TestScanAcrossNodes(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	clients := []client{c.connect(0), c.connect(1), c.connect(2)}
	for i := range 50 {
		clients[0].do([]string{"SET", "LPUSH"}[i%2], fmt.Sprint(i), "v")
	}
	for i, cursor := 0, "0"; i == 0 || cursor != "0"; i++ {
		page := clients[i%3].do("SCAN", cursor, "COUNT", "7").Elements
		cursor = page[0].Text
		clients[0].do(append([]string{"DEL"}, page[1].Texts()...)...)
	}
	clients[0].run("DBSIZE", ":0")
}
