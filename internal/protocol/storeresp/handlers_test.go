package storeresp_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestGetRange(t *testing.T) {
	t.Parallel()
	r := startCluster(t, 1, withoutTimeouts).connect(0)
	r.run("SET k hello; LPUSH l a; GETRANGE k 1 -2", `+OK; :1; "ell"`,
		"GETRANGE k 0 -99; GETRANGE k -98 -99; GETRANGE k 9 99; GETRANGE none 0 1", `"h"; ""; ""; ""`,
		"GETRANGE l 0 1; GETRANGE l 0 x", "-WRONGTYPE…; -ERR value is not an integer…",
		`EVAL_RO "return redis.call('getrange', 'k', -2, 99)" 0`, `"lo"`)

	// Together these replies are too large for a read between two entries, and come from a view.
	value := strings.Repeat("v", 1<<20)
	r.do("SET", "k", value)
	r.run("MULTI"+strings.Repeat("; GETRANGE k 0 -1", 17), "+OK"+strings.Repeat("; +QUEUED", 17))
	if got := r.do("EXEC").Texts(); !slices.Equal(got, slices.Repeat([]string{value}, 17)) {
		t.Errorf("the large replies are %.20q", got)
	}
}

func TestHandlerThatWrites(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, withoutTimeouts)
	r, waiter := c.connect(0), c.connect(0)
	waiter.send("BZPOPMIN to 0")
	r.awaitBlocked(1)
	r.run("ZADD z 1 a 2 b 3 c; ONCE k ZRANGESTORE to z 0 1 REV", ":3; :2")
	waiter.expect("the blocked pop", `["to" "b" "2"]`)
	r.run("HELLO 3; ONCE k zrangestore to z 0 1 REV; ZCARD to", "…; :2; :1",
		`EVAL "return redis.call('zrangestore', 'z', 'z', 1, 2)" 0; ZRANGE z 0 -1`, `:2; ["b" "c"]`,
		`EVAL_RO "return redis.call('zrangestore', 'z', 'z', 0, 0)" 0`, "-ERR Write commands…",
		"DECIDE d 1; ZRANGESTORE d z 0 1; ZRANGESTORE to z x 1; ZCARD to", "…; -WRONGTYPE…; -ERR…; :1")

	for part := range 2 {
		add := []string{"ZADD", "large"}
		for i := range 10_000 {
			add = append(add, "1", fmt.Sprint(part, i))
		}
		r.do(add...)
	}
	c.http(`PUT /v1/settings {"max_script_steps":1000}`, "", "200 …")
	r.run("ZRANGESTORE to large 0 -1; ZCARD to", "-ERR …max-script-steps…; :1")
	c.http(`PUT /v1/settings {"max_data_bytes":1048576}`, "", "200 …")
	r.run("ZRANGESTORE new large 0 999", "-OOM…", "ZRANGESTORE large large 0 0", ":1")
}

func TestSmallReserveOverBothProtocols(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	r := c.connect(0)
	r.run("LPUSH jobs 1", ":1")
	c.http(`PUT /v1/settings {"max_data_bytes":1}`, "", "200 …")
	c.http(`PUT /v1/kv/lock?ttl=15s {"value":"anna"}`, "", "20…")
	c.http(`PUT /v1/kv/key {"value":"anna"}`, "", "429 …")
	r.run("SET a 1 NX EX 9; LPUSH jobs 2; SADD workers w; SET b 1", "+OK; -OOM…; :1; -OOM…",
		"MULTI; SETNX b 1; EXPIRE b 9; EXEC", "+OK; …; …; [:1 :1]",
		"MULTI; HSET job f v; LPUSH jobs 2; EXEC; EXISTS job", "+OK; …; …; -OOM…; :0")
}

func TestCopyWakesAndFollowsTheRules(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, withoutTimeouts)
	r := c.connect(0)
	b := c.block(0, "BZMPOP 0 2 none z MAX COUNT 2", "BLPOP l 0", "XREAD BLOCK 0 STREAMS x $")
	r.run("SELECT 1; ZADD z 1 a 2 b 3 c; RPUSH l a b c; XADD x 1 f v", `+OK; :3; :3; "1-0"`,
		"COPY z z DB 0; COPY l l DB 0; COPY x x DB 0; ZCARD z; SELECT 0", ":1; :1; :1; :3; +OK")
	b[0].expect("BZMPOP", `["z" [["c" "3"] ["b" "2"]]]`)
	b[1].expect("BLPOP", `["l" "a"]`)
	b[2].expect("XREAD", `[["x" [["1-0" ["f" "v"]]]]]`)
	r.run("DECIDE d 1; COPY d k; INCR k; COPY k d; COPY k d REPLACE", "…; :1; :2; :0; -WRONGTYPE…",
		"SETBIT d 0 1; SETRANGE d 0 x; BITOP NOT d k", "-WRONGTYPE…; -WRONGTYPE…; -WRONGTYPE…",
		`COPY k ""; SETBIT k 4294967295 1`, "-ERR a key must…; -ERR …max-value-bytes…",
		"MULTI; DEL k; SETRANGE k 99999999 x; EXEC", "+OK; …; …; -ERR …max-value-bytes…", "GET k", `"2"`)
	c.http(`POST /v1/stacks/l/reserve {}`, "", "200 …")
	r.run("COPY l m; LRANGE m 0 -1; LPOP l; COPY m l", `:1; ["c"]; "c"; -WRONGTYPE…`)
	c.http(`PUT /v1/settings {"max_data_bytes":1}`, "", "200 …")
	r.run("COPY m n DB 5", "-OOM…", "SETBIT k 99 1", "-OOM…", "BITOP NOT n k", "-OOM…",
		"SETBIT k 7 1; ZMPOP 1 z MIN", `:0; ["z" [["a" "1"]]]`)
}
