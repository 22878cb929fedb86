package limits

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// runaway is a script that would exhaust a node, and a pattern for the error that it gets instead.
type runaway struct{ script, refusal string }

// The errors at the limits. A script that gets one is undone.
const (
	pastSteps = "max-script-steps"
	pastBytes = "max-script-bytes"
	pastAny   = "was undone|max-script-steps"
)

// runaways returns the scripts by kind. Each begins with a write, unless it ends with an ordinary
// error, which keeps the writes before it.
func runaways() map[string][]runaway {
	undone := func(script, refusal string) runaway {
		return runaway{"redis.pcall('INCR', 'written') " + script, refusal}
	}
	const deep = "local t = {} for i = 1, 20000 do t = {t} end "
	const wide = "local t = {} for i = 1, 15 do t = {t, t, t, t, t, t} end "
	return map[string][]runaway{
		"endless loops": {
			undone("while true do end", pastSteps),
			undone("while true do pcall(function() while true do end end) end", pastSteps),
			undone("local function f() return f() end f()", pastSteps),
			undone("while true do pcall(error) end", pastAny),
			undone("for i = 1, 1/0 do redis.pcall('SET', 'written' .. i, i) end", pastAny),
		},
		"doubling strings": {
			undone("local s = 'x' while true do s = s .. s end", pastBytes),
			undone("return ('x'):rep(2^31 - 1)", pastBytes),
			undone("local s = ('x'):rep(1e5) return s:gsub('.', s)", pastBytes),
			undone("local s, t = ('x'):rep(1e6), {} for i = 1, 1e4 do t[i] = s end return t", pastAny),
		},
		"huge tables": {
			undone("local t = {} for i = 1, 1/0 do t[i] = i end", pastAny),
			undone("local t = {} for i = 1, 1/0 do t[i * 8e6] = {} end", pastAny),
			undone("local t = {} for i = 1, 1/0 do "+
				"t[i] = coroutine.wrap(function() coroutine.yield() end) t[i]() end", pastAny),
			undone(wide+"return cjson.encode(t)", pastAny),
			undone(wide+"return t", pastAny),
		},
		"deep nesting": {
			undone("return "+strings.Repeat("(", 50_000), "syntax levels"),
			undone("local function f() pcall(f) pcall(f) end f()", pastAny),
			{"local function f() return 1 + f() end f()", "stack overflow"},
			{"local function f() ('x'):gsub('.', f) end f()", "stack overflow"},
			{deep + "return cjson.encode(t)", "excessive nesting"},
			{"return cjson.decode(('['):rep(1e6))", "too many nested"},
			{"return cmsgpack.unpack(('\\145'):rep(1e6))", "stack overflow"},
			{deep + "return t", "stack limit"},
		},
		"bad patterns": {
			undone("return ('a'):rep(200):find('.-.-.-.-.-b')", pastSteps),
			undone("return ('a'):rep(60):match(('a?'):rep(60) .. ('a'):rep(60))", pastSteps),
			undone("return ('('):rep(1e6):find('%b()')", pastSteps),
			undone("return ('a'):rep(2e6):find(('a'):rep(1e6) .. 'b', 1, true)", pastSteps),
		},
	}
}

// scriptForms is the number of ways in which refuses sends a script.
const scriptForms = 4

// refuses sends the script with EVAL, with EVAL_RO, in a pipeline or in MULTI. It reports whether
// the script ran into its error. Any reply must be that error, that of the steps which a
// transaction shares, or one of a busy cluster.
func (r runaway) refuses(t *testing.T, conn *respclient.Conn, form int) (refused bool, _ error) {
	eval := []string{"EVAL", r.script, "0"}
	commands := [scriptForms][][]string{
		{eval}, {{"EVAL_RO", r.script, "0"}}, {eval, eval, eval}, {{"MULTI"}, eval, eval, eval, {"EXEC"}},
	}[form%scriptForms]
	if err := conn.Send(commands...); err != nil {
		return false, err
	}
	for _, command := range commands {
		reply, err := conn.Receive()
		if err != nil {
			return refused, err
		}
		replies := []respclient.Reply{reply}
		if command[0] == "MULTI" || reply.Text == "QUEUED" {
			continue
		} else if command[0] == "EXEC" && len(reply.Elements) > 0 {
			replies = reply.Elements
		}
		for _, reply := range replies {
			for len(reply.Elements) == 1 { // as in Redis, a result that is too deep ends in an error
				reply = reply.Elements[0]
			}
			if reply.Kind == '-' && regexp.MustCompile(r.refusal).MatchString(reply.Text) {
				refused = true
			} else if !isBusy(reply) && !strings.Contains(reply.Text, "split the transaction") &&
				!t.Failed() {
				t.Errorf("%s of %.100q: %.300s", command[0], r.script, reply)
			}
		}
	}
	return refused, nil
}

func isBusy(reply respclient.Reply) bool {
	busy := []string{"TRYAGAIN", "CLUSTERDOWN", "UNKNOWN", "EXECABORT"}
	return slices.Contains(busy, reply.ErrorCode())
}

// repeatOverRESP calls send until ctx ends. It connects again after an error.
func repeatOverRESP(ctx context.Context, n *proc.Node, send func(*respclient.Conn) error) {
	for again := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-again {
		conn, err := respclient.Dial(n.RESP, proc.Timeout)
		if err != nil {
			continue
		}
		stop := context.AfterFunc(ctx, func() { conn.Close() })
		for send(conn) == nil {
			<-again
		}
		stop()
		conn.Close()
	}
}

// TestLargestScripts is TestLargestOverRESP for scripts that never end or grow without bounds, and
// for floods of large texts. No such script changes any data. The full form is
// -largest.clients 200 -largest.for 10s.
//
// With 200 clients and three nodes of 512 MiB on two shared cores, a node's memory peaks at 262
// MiB, and an ordinary request takes up to 2.8 s.
func TestLargestScripts(t *testing.T) {
	slow.Nightly(t)
	var o proc.Options
	o.RESP, o.Binary = true, withMemory(t, proc.Binary(t), 512)
	if *largestClients < 200 { // the small form takes as much memory, but less time
		o.Flags = append(o.Flags, "--max-script-steps", "3000000")
	}
	c := limited{proc.Start(t, o), t}
	var sent atomic.Int64
	for kind, all := range runaways() {
		var refused sync.Map
		c.crowdOf(kind, func(ctx context.Context, n *proc.Node, _ bool) {
			repeatOverRESP(ctx, n, func(conn *respclient.Conn) error {
				i := int(sent.Add(1))
				ok, err := all[i%len(all)].refuses(t, conn, i/len(all))
				if ok {
					refused.Store(i%len(all), true)
				}
				return err
			})
		})
		for i, r := range all { // in the crowd, a script may have got nothing but TRYAGAIN
			if _, ok := refused.Load(i); !ok {
				c.untilOverRESP(c.Node(1), r.script, func(conn *respclient.Conn) (bool, error) {
					return r.refuses(t, conn, 0)
				})
			}
		}
	}
	// Global variables have the largest compiled form.
	const statement = "a=x+x+x+x+x+x+x "
	text := strings.Repeat(statement, keyspace.MaxScriptBytes/keyspace.ScriptSize(statement)-8)
	c.crowdOf("large texts", func(ctx context.Context, n *proc.Node, _ bool) {
		repeatOverRESP(ctx, n, func(conn *respclient.Conn) error {
			i := sent.Add(1)
			script := fmt.Sprintf("local a = %d %s", i, text[:len(text)>>(i%4)&^(len(statement)-1)])
			reply, err := conn.Do([][]string{
				{"SCRIPT", "LOAD", script}, {"EVAL", script, "0"}, {"EVAL_RO", script, "0"},
			}[i%3]...)
			if reply.Kind == '-' && !isBusy(reply) && !strings.Contains(reply.Text, "nonexistent global") &&
				!t.Failed() {
				t.Errorf("a text of %d bytes: %s", len(script), reply)
			}
			return err
		})
	})
	c.nothingWritten()
	began := time.Now()
	c.restart()
	c.nothingWritten()
	t.Logf("all nodes answered %v after the kill", time.Since(began).Round(time.Millisecond))
}

// nothingWritten checks that every node runs a script, and has none of the runaways' keys.
func (c limited) nothingWritten() {
	for _, n := range c.Nodes {
		c.untilOverRESP(n, "KEYS", func(conn *respclient.Conn) (bool, error) {
			reply, err := conn.Do("EVAL", "return #redis.call('KEYS', 'written*')", "0")
			if err == nil && !isBusy(reply) && reply.String() != ":0" {
				c.t.Errorf("node %d counts the keys of refused scripts: %s", n.ID, reply)
			}
			return reply.Kind == ':', err
		})
	}
}

// untilOverRESP retries a request while the node is still busy with the clients before.
func (c limited) untilOverRESP(
	n *proc.Node, name string, try func(*respclient.Conn) (done bool, _ error),
) {
	poll.Succeeds(c.t, fmt.Sprintf("%.100s", name), func() error {
		conn := e2e.DialRESP(c.t, n)
		done, err := try(conn)
		conn.Close()
		if done || c.t.Failed() {
			return nil
		}
		c.alive(name)
		return fmt.Errorf("node %d stays busy: %v", n.ID, err)
	}, poll.Every(100*time.Millisecond))
}
