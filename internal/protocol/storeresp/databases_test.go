package storeresp_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/poll"
)

func TestDatabasesAreSeparate(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	r := c.connect(0)
	r.run("SET k zero; SELECT 15; GET k; LPUSH k a; SET t 1 EX 100", "+OK; +OK; $nil; :1; +OK",
		"DBSIZE; SCAN 0; CLIENT INFO", `:2; ["0" ["k" "t"]]; … db=15 …`,
		"INFO keyspace", "…db0:keys=1,expires=0,…db15:keys=2,expires=1,…",
		"CONFIG GET databases; SELECT -1; TYPE k", `["databases" "16"]; -ERR DB index…; +list`)
	c.http("GET /v1/kv/k", "", "200 zero")
	c.http("GET /v1/kv/t", "", "404 …")
	r.run("ONCE a INCR n; ONCE a INCR n; SELECT 3; ONCE a INCR n", ":1; :1; +OK; -ERR …ONCE key…",
		"SET k three; FLUSHDB; DBSIZE; RESET; GET k", `+OK; +OK; :0; +RESET; "zero"`,
		"FLUSHDB; SELECT 15; DBSIZE; PEXPIRE k 1", "+OK; +OK; :3; :1")
	poll.Eventually(t, "the list's expiry", func() bool { return r.do("EXISTS", "k").Text == "0" })
	r.run("SELECT 0; SET k 1; SELECT 1; FLUSHALL; SELECT 15; DBSIZE", "+OK; +OK; +OK; +OK; +OK; :0")
	c.http("GET /v1/kv/k", "", "404 …")
}

func TestDatabasesInTransactions(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	r, other := c.connect(0), c.connect(0)
	r.run("MULTI; SET k 0; SELECT 1; SET k 1; EXEC; GET k", `+OK; …; …; …; [+OK +OK +OK]; "1"`,
		"MULTI; SELECT 0; DISCARD; GET k", `+OK; +QUEUED; +OK; "1"`, "WATCH k", "+OK")
	other.run("SET k 0; FLUSHDB", "+OK; +OK")
	r.run("MULTI; INCR k; EXEC; WATCH k; SELECT 2", "+OK; +QUEUED; [:2]; +OK; +OK")
	other.run("SELECT 1; INCR k", "+OK; :3")
	r.run("MULTI; SELECT 1; INCR k; EXEC; GET k", "+OK; +QUEUED; +QUEUED; *nil; $nil")
}

// The clients ahead in the queue must not swallow the wake-up of another database.
func TestDatabasesHaveTheirOwnWaitQueues(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	r, one := c.connect(0), c.connect(0)
	for i, commands := range []string{"BLPOP q 0", `BLPOP "\x00\x01q" 0`, "SELECT 2; BLPOP q 0"} {
		c.connect(0).send(commands)
		r.awaitBlocked(i + 1)
	}
	one.send("SELECT 1; BLPOP q 0")
	r.awaitBlocked(4)
	r.run("MULTI; SELECT 1; LPUSH q a; SELECT 0; EXEC", "+OK; …; …; …; [+OK :1 +OK]")
	one.expect("BLPOP in database 1", `+OK; ["q" "a"]`)
	r.run(`LPUSH "\x00\x01q" a`, ":1")
	r.awaitBlocked(2)
	r.run("LPUSH full a; SELECT 1; BLPOP full 0.01", ":1; +OK; *nil")
}

func TestDatabasesStreamLargeReads(t *testing.T) {
	t.Parallel()
	r, value := startCluster(t, 1, nil).connect(0), strings.Repeat("v", 1<<20)
	r.do("SELECT", "4")
	r.do("SET", "k", value)
	got := r.do(strings.Fields("MGET" + strings.Repeat(" k", 20))...).Texts()
	if len(got) != 20 || got[19] != value {
		t.Errorf("MGET returns %d values, or a wrong one", len(got))
	}
}

func TestDatabasesOverHTTP(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	c.connect(0).run("SET h 0; SELECT 2; DECIDE d x; HSET h a 1 b "+strings.Repeat("é", 3000),
		`+OK; +OK; "x"; :2`)
	for _, x := range [][2]string{
		{"GET /v1/objects?db=2&limit=1",
			`200 {"objects":[{"name":"d","size":1,"type":"decision"}],"databases":[0,2],"next":"d"}`},
		{"GET /v1/objects?db=2&after=d", `200 {"objects":[{"name":"h","size":2,"type":"hash"}],…""}`},
		{"GET /v1/objects/h?db=2", `200 {"type":"hash","size":2,…éé","truncated":true}…`},
		{"GET /v1/objects/h?db=2&offset=9", `200 {"type":"hash","size":2,"members":[]}`},
		{"DELETE /v1/objects/h?db=16", "400 …"}, {"GET /v1/kv/h?db=2", "400 …"},
		{"DELETE /v1/objects/d?db=2", "409 …"}, {"DELETE /v1/objects/h?db=2", `200 {"deleted":true}`},
		{"GET /v1/objects/h?db=2", "404 …"},
		{"GET /v1/objects/h", `200 {"type":"string","size":1,"members":[{"name":"","value":"0"}]}`},
	} {
		c.http(x[0], "", x[1])
	}
}
