package storeresp_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// eval returns the inline command for a script without keys.
func eval(text string) string { return fmt.Sprintf("EVAL %q 0", text) }

func evalRO(text string) string { return fmt.Sprintf("EVAL_RO %q 0", text) }

func evalSHA(text string) string { return "EVALSHA " + redis.DigestOf([]byte(text)) + " 0" }

const (
	increment = "return redis.call('incr', 'n')"
	pastTrial = "for i = 1, 200000 do end "
	endless   = " while true do pcall(function() while true do end end) end"
	undone    = "-ERR …was undone…"
)

// startForScripts starts a cluster in which an endless script ends soon.
func startForScripts(t *testing.T, size int, options ...func(*server.Config)) *cluster {
	t.Parallel()
	c := startCluster(t, size, func(c *server.Config) {
		c.Node.Settings = api.DefaultSettings()
		c.Node.Settings.MaxScriptSteps = 1_000_000
		for _, option := range options {
			option(c)
		}
	})
	c.http("GET /v1/settings", "",
		`200 …"max_script_steps":1000000,"max_script_bytes":33554432}`)
	return c
}

func TestScriptsAreReplicated(t *testing.T) {
	slow.Long(t)
	c := startForScripts(t, 3)
	a, b, digest := c.connect(0), c.connect(1), redis.DigestOf([]byte(increment))
	a.run(evalSHA(increment)+"; "+eval(increment)+"; "+evalSHA(increment), "-NOSCRIPT…; :1; :2")
	b.run(strings.ToUpper(evalSHA(increment)), ":3", "SCRIPT EXISTS x "+digest, "[:0 :1]",
		"FLUSHALL", "+OK", "INFO memory", "…number_of_cached_scripts:1…", "SCRIPT FLUSH", "+OK")
	a.run(evalSHA(increment), "-NOSCRIPT…", `SCRIPT LOAD "`+increment+`"`, `"`+digest+`"`,
		"SELECT 7; "+evalSHA(increment)+"; SELECT 0; GET n", "+OK; :1; +OK; $nil",
		"SCRIPT KILL; SCRIPT HELP; SCRIPT LOAD +", "-NOTBUSY…; [+SCRIPT…; -ERR Error compiling…",
		"COMMAND INFO evalsha", `[["evalsha" :-3 …noscript…`)
	c.http(`PUT /v1/settings {"max_script_steps":2000000001}`, "", "400 …")
	c.http(`PUT /v1/settings {"max_script_bytes":65536}`, "", `200 …"max_script_steps":1000000,…`)
	b.run(eval("return #('x'):rep(70000)"), "-ERR …max-script-bytes sets (65536)…")
}

func TestScriptReplies(t *testing.T) {
	r := startForScripts(t, 1).connect(0)
	r.run(eval("return {1.9, 'a', true, false, {double=.5}, {map={k=1}}, {set={m=1}}, nil, 2}"),
		`[:1 "a" :1 $nil "0.5" ["k" :1] ["m"]]`,
		eval(`return {{ok='a\r\n+b'}, {err='E\r\n:1'}, {big_number='1\n2'}}`), `[+a  +b -E  :1 "1 2"]`,
		eval("local t = {} t[1] = t return t"), "[[[…-ERR reached lua stack limit]]]…",
		eval("local t = {} t[1], t[2] = t, t return t"), undone,
		eval("redis.call('set', 'k', .1) error({})"), "-ERR unknown error script: …, on @user_script:1.",
		"GET k", `"0.10000000000000001"`,
		eval("redis.setresp(3) return redis.call('get', 'none') == nil"), ":1",
		eval("return redis.call('get', 'none') == false"), ":1",
		eval("#!lua flags=no-writes\n"+increment), "-ERR Write commands…on @user_script:2.")
}

func TestScriptLimitUndoesItsRequest(t *testing.T) {
	c := startForScripts(t, 1)
	r, watcher, listener := c.connect(0), c.connect(0), c.connect(0)
	runaway := eval("redis.call('incr', 'n') redis.call('lpush', 'w', 1) " +
		"redis.call('publish', 'c', 'lost') redis.call('select', 1) redis.call('set', 'k', 1)" + endless)
	watcher.run("WATCH w", "+OK")
	listener.run("SUBSCRIBE c", "…")
	mixed := strings.Join([]string{eval(increment), "INCR n", runaway, eval(increment)}, "; ")
	r.run(runaway, undone, mixed, ":1; :2; "+undone+"; :3",
		"MULTI; "+mixed+"; EXEC", "+OK; …; …; …; …; "+undone,
		"INCR n; "+eval(pastTrial+increment)+"; INCR n", ":4; :5; :6",
		"MULTI; "+runaway+"; EXEC", "+OK; …; "+undone,
		eval("redis.call('incr', 'n') return ('x'):rep(100000)")+"; GET n", `"xxx…"; "7"`,
		"SELECT 1; DBSIZE", "+OK; :0", eval("return redis.call('publish', 'c', 'kept')"), ":0")
	listener.expect("the first message", `["message" "c" "kept"]`)
	watcher.run("MULTI; LLEN w; EXEC; WATCH w", "+OK; +QUEUED; [:0]; +OK",
		eval("return redis.call('lpush', 'w', 1)"), ":1", "MULTI; LLEN w; EXEC", "+OK; +QUEUED; *nil")
}

func TestScriptsInBulk(t *testing.T) {
	const count, text = 1000, "for i = 1, 2000 do end " + increment
	r := startForScripts(t, 1, withoutTimeouts).connect(0)
	bulk := eval(text) + strings.Repeat("; "+evalSHA(text), count-1)
	r.run(bulk, strings.Repeat(":…; ", count-1)+":1000",
		"MULTI; "+bulk+"; EXEC", "+OK; "+strings.Repeat("+QUEUED; ", count)+"[:1001 … :2000]",
		eval("local t = {} for i = 1, 7000 do t[i] = i end return redis.call('sadd', 's', unpack(t))")+
			"; SCARD s", ":7000; :7000")
}

func TestScriptRunsOnce(t *testing.T) {
	r := startForScripts(t, 1).connect(0)
	for i, text := range []string{increment, pastTrial + increment} {
		once := fmt.Sprintf("ONCE key%d ", i)
		r.run(fmt.Sprint("SELECT ", i), "+OK", once+evalSHA(text), "-NOSCRIPT…", once+eval(text), ":1",
			"SCRIPT FLUSH; HELLO 3", "+OK; …", once+evalSHA(text), ":1", once+eval(text), ":1",
			once+eval("return 1"), "-ERR …ONCE key…", "GET n", `"1"`)
	}
}

func TestScriptWakesBlockedClients(t *testing.T) {
	c := startForScripts(t, 1)
	r, list, sorted, stream := c.connect(0), c.connect(0), c.connect(0), c.connect(0)
	list.send("SELECT 4; BLPOP l 0")
	sorted.send("BZPOPMIN z 0")
	stream.send("XREAD BLOCK 0 STREAMS x 0")
	r.awaitBlocked(3)
	r.run(eval("redis.call('zadd', 'z', 1, 'a') redis.call('xadd', 'x', 1, 'f', 'v') "+
		"redis.call('select', 4) redis.call('lpush', 'l', 'a')"), "$nil")
	list.expect("BLPOP", `+OK; ["l" "a"]`)
	sorted.expect("BZPOPMIN", `["z" "a" "1"]`)
	stream.expect("XREAD", `[["x" [["1-0" ["f" "v"]]]]]`)
}

func TestReadOnlyScriptSkipsTheLog(t *testing.T) {
	const read = "return redis.call('lrange', 'l', 0, -1)"
	r := startForScripts(t, 1).connect(0)
	r.run("SELECT 2; LPUSH l a", "+OK; :1")
	now := func() string { return r.do("EVAL_RO", "return redis.call('time')", "0").String() }
	began, applied := now(), statusOf(r.cluster.nodes[0]).Applied
	mixed := evalRO(read) + "; " + evalRO(pastTrial+read) + "; " + evalRO(endless) + "; LLEN l"
	r.run(mixed, `["a"]; ["a"]; `+undone+"; :1", evalRO(increment), "-ERR Write commands…",
		"MULTI; "+mixed+"; EXEC", `+OK; …; …; …; …; [["a"] ["a"] -ERR … :1]`)
	poll.Eventually(t, "a later TIME", func() bool { return now() != began })
	if after := statusOf(r.cluster.nodes[0]).Applied; after != applied {
		t.Errorf("the log has grown from %d to %d", applied, after)
	}
}

// TestScriptPrefixMatrix is like TestPrefixMatrix, with each command inside a script.
func TestScriptPrefixMatrix(t *testing.T) {
	t.Parallel()
	n, inScript := startSecureNode(t), eval("return redis.pcall(unpack(ARGV))")+" "
	root, shop := n.logInTo("root", 3), n.logInTo("shop", 3)
	root.run("SET secret 1", "+OK")
	for _, c := range callsOf(root.do("COMMAND").Elements) {
		shop.send(inScript + c.with(-1, ""))
		reply, err := shop.Receive()
		if n.must(err); strings.Contains(reply.Text, "not allowed") {
			continue
		} else if text := reply.String(); strings.Contains(text, "secret") ||
			strings.Contains(text, "Unknown") || strings.Contains(text, "prefix") {
			t.Errorf("%s: %s", c.words, text)
		}
		for i, word := range c.words {
			if word == "NAME" && c.words[0] != "pubsub" { // that sees no subscribers
				shop.run(inScript+c.with(i, "secret"), "-NOPERM…")
			}
		}
	}
	shop.run(inScript+"FLUSHALL; SCRIPT FLUSH", "-NOPERM…; -NOPERM…",
		eval("return {redis.acl_check_cmd('get', 'shop/a'), redis.acl_check_cmd('get', 'a')}"),
		"[:1 $nil]")
	n.logInTo("reader", 3).run(inScript+"GET secret", `"1"`, inScript+"DEL secret", "-NOPERM…",
		"SCRIPT FLUSH", "-NOPERM…")
	root.run(inScript+"FLUSHALL", "+OK")
}
