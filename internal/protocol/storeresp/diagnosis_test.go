package storeresp_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// On a busy machine any command may be slow, so this test only looks for entries.
func TestSlowlogNamesScriptKeyAndClient(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 2, withoutTimeouts)
	r := c.connect(0)
	rounds := 18_000_000
	if slow.RaceEnabled {
		rounds /= 8 // the detector slows the loop down by more than that
	}
	sha := r.do("SCRIPT", "LOAD", fmt.Sprintf("for i = 1, %d do end", rounds)).Text
	entry := func(command, key string) string {
		return fmt.Sprintf(`[…[:… :… :… [%q %q %q] %q "me"]…]`, command, sha, key, r.LocalAddr())
	}
	r.run("CLIENT SETNAME me; EVALSHA "+sha+" 2 a z value; SLOWLOG GET",
		"+OK; $nil; "+entry("evalsha", "a"),
		"EVALSHA_RO "+sha+" 1 b; SLOWLOG GET -1", "$nil; "+entry("evalsha_ro", "b"),
		"MULTI; SET k v; EVALSHA "+sha+" 1 c; SLOWLOG GET; EXEC", "+OK; …; …; …; "+entry("evalsha", "c"),
		"MULTI; SLOWLOG RESET; DISCARD; SLOWLOG GET", "+OK; +QUEUED; +OK; "+entry("evalsha", "c"),
		"SLOWLOG GET 0; SLOWLOG GET -2; SLOWLOG GET 1 2", "[]; -ERR count…; -ERR unknown subcommand…",
		"SLOWLOG RESET; SLOWLOG LEN; SLOWLOG GET", "+OK; :0; []")
	c.connect(1).run("GET k; SLOWLOG GET -1", `"v"; …["eval" "`+sha+`" "a"] "" ""]…`)
}

func TestLimitRefusalsAreReported(t *testing.T) {
	t.Parallel()
	var log warningtest.Log
	c := startCluster(t, 1, func(c *server.Config) {
		c.Node.Logger = log.Logger()
		c.RESPWait = timeout
	})
	r, node := c.connect(0), warningtest.InProcess(c.nodes[0].Handler(), "", &log)
	const script = "return string.rep('x', 2e9)"
	call := ` "` + script + `" 1 "culprit\n\xff" secret`
	r.run("MULTI; SET k v; EVAL"+call+"; EXEC", "+OK; +QUEUED; +QUEUED; …max-script-bytes…",
		"EVAL"+call, "-…max-script-bytes…", "EVAL_RO"+call, "-…max-script-bytes…",
		`INCR a; INCR ""; INCR a`, ":1; -ERR a key…; :2",
		`EVAL_RO "redis.call('slowlog', 'len')" 0`, "-ERR …not allowed…")
	large := strings.Repeat("x", int(statusOf(c.nodes[0]).Settings.MaxValueBytes)*17/16+1)
	r.do("EVALSHA", returnDigest, "1", "a-key-of-some-length", large)

	public := warningtest.Expect(t, warning.LimitRefusals, node) + r.do("INFO", "all").Text
	if strings.Contains(public, "culprit") || strings.Contains(log.String(), "secret") {
		t.Errorf("a key or a value is shown:\n%s\n%s", public, &log)
	}
	all := log.String() + node.Get("/metrics")
	for _, want := range []string{
		"command=eval script=" + redis.DigestOf([]byte(script)) + ` key=culprit\n\xff `,
		"limit=max-value-bytes command=evalsha script=" + returnDigest + " key=a-key-of-some-length ",
		`{limit="max-script-bytes"} 3`, `{limit="max-value-bytes"} 1`, `{limit="name"} 1`,
		`{limit="max-script-steps"} 0`, `{code="limit",operation="eval",outcome="not_applied"} 2`,
		`{code="limit",operation="incrKey",outcome="not_applied"} 1`,
		`{code="",operation="incrKey",outcome="applied"} 2`,
	} {
		if !strings.Contains(all, want) {
			t.Errorf("neither metrics nor log have %s\n%s", want, &log)
		}
	}
}

func TestInfoCountsCommandsAndErrors(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, withoutTimeouts)
	c.connect(0).run("SUBSCRIBE a b; PSUBSCRIBE c*", "…; …; …")
	r := c.connect(0)
	r.run("SET k v; SET k; SET k v x; LPOP k; NOTHING", "+OK; -ERR…; -ERR…; -WRONGTYPE…; -ERR…",
		"MULTI; GET k; DISCARD; MULTI; GET k; EXEC", `+OK; +QUEUED; +OK; +OK; +QUEUED; ["v"]`,
		`EVAL "return {err='MINE x'}" 0; EVAL "return {err=KEYS[1]}" 1 key`, "-MINE x; -…key",
		"INFO commandstats", `…_eval:calls=2,…failed_calls=2…_get:calls=1,…_lpop:calls=1,…`+
			`failed_calls=1\r\ncmdstat_multi:calls=2,…_set:calls=2,…rejected_calls=1,failed_calls=1\r…`,
		"INFO errorstats", `"# Errorstats\r\nerrorstat_ERR:count=4\r\nerrorstat_MINE:count=1\r\n`+
			`errorstat_WRONGTYPE:count=1\r\n"`,
		"INFO", `…pubsub_channels:2\r\npubsub_patterns:1\r\ntotal_error_replies:6\r…`+
			`# Modules\r\n\r\n# Errorstats…`)
	for i := range 200 {
		r.do("EVAL_RO", fmt.Sprintf("return {err='%c%c x'}", 'A'+i/26, 'A'+i%26), "0")
	}
	r.run("HELLO 4; INFO errorstats", `-NOPROTO…; …_NOPROTO:count=1\r\nerrorstat_OTHER:count=88\r…`)
	r.run("CONFIG RESETSTAT; SET k 1", "+OK; +OK", "INFO errorstats", `"# Errorstats\r\n"`,
		"INFO commandstats", "…_set:calls=1,…rejected_calls=0,failed_calls=0…")
}

func TestClientKillFilters(t *testing.T) {
	t.Parallel()
	c, _ := startWithTokens(t, 1)
	as := func(name string) client {
		r := c.connect(0)
		r.run("AUTH "+name+"!", "+OK")
		return r
	}
	root, shop, byID, byAddress := as("root"), as("shop"), as("shop"), as("shop")
	subscriber, reader := as("reader"), as("reader")
	subscriber.run("SUBSCRIBE c", "…")
	shop.run("CONFIG RESETSTAT", "-NOPERM…")
	shop.run("SLOWLOG LEN; SLOWLOG GET; SLOWLOG RESET", "-NOPERM…; -NOPERM…; -NOPERM…",
		"CLIENT KILL ID "+byID.do("CLIENT", "ID").Text, ":1",
		"CLIENT KILL "+byAddress.LocalAddr().String(), "+OK",
		"CLIENT KILL "+root.LocalAddr().String(), "-ERR No such client",
		"CLIENT KILL USER root; CLIENT KILL TYPE normal", ":0; :0",
		"CLIENT KILL ID 0; CLIENT KILL TYPE x", "-ERR client-id…; -ERR Unknown client type 'x'",
		"CLIENT KILL ID 1 x; CLIENT KILL SKIPME x", "-ERR syntax error; -ERR syntax error")
	root.run("CLIENT KILL USER reader TYPE pubsub; CLIENT KILL LADDR x", ":1; :0",
		"CLIENT KILL LADDR "+c.resp[0]+" SKIPME no", ":3")
	for _, r := range []client{byID, byAddress, subscriber, reader, shop, root} {
		r.expectClosed()
	}
}

func TestClientKillLosesNoItem(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, withoutTimeouts)
	r := c.connect(0)
	for i := range 20 {
		victim, next := c.connect(0), c.connect(0)
		kill := "CLIENT KILL ID " + victim.do("CLIENT", "ID").Text
		victim.send("BLPOP q 0")
		r.awaitBlocked(1)
		next.send("BLPOP q 0")
		r.awaitBlocked(2)
		if i%2 == 0 {
			r.run(kill+"; LPUSH q item", ":1; :1")
			victim.expectClosed()
		} else { // the pop is in flight
			r.run("LPUSH q item; "+kill, ":1; :1")
			if reply, err := victim.Receive(); err == nil {
				c.match("the killed pop", reply.String(), `["q" "item"]`)
				r.run("LPUSH q item", ":1")
			}
		}
		next.expect("the next pop", `["q" "item"]`)
		r.run("LLEN q", ":0")
	}
}
