package storeresp_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// These tests cover the state of a connection after a failure. TestFailures in the module
// redisclients compares it with that of a redis-server, for every command.

func TestRefusedExecEndsTheTransaction(t *testing.T) {
	t.Parallel()
	r := startCluster(t, 1, nil).connect(0)
	for _, exec := range [][]string{
		{"EXEC", "now"}, {"ONCE", "order 17", "EXEC"}, {"ONCE", "order", "17", "EXEC"}, {"ONCE", "EXEC"},
		{"ONCE", "k", "EXEC", "now"}, {"ONCE", strings.Repeat("k", 2<<20), "EXEC"},
	} {
		r.run("WATCH w; INCR w; MULTI; CLIENT SETNAME lost; SET a 1",
			"+OK; :…; +OK; +QUEUED; +QUEUED")
		r.cluster.match(exec[0], r.do(exec...).String(), "-EXECABORT Transaction discarded because of: …")
		r.run("CLIENT GETNAME; MULTI; EXISTS a; EXEC", "$nil; +OK; +QUEUED; [:0]")
	}
	r.run(`MULTI; ONCE "a b" SET a exec; SET a 1; EXEC`, "+OK; -ERR the key…; +QUEUED; -EXECABORT …",
		"MULTI; CLIENT SETNAME kept; EXEC; CLIENT GETNAME", `+OK; +QUEUED; [+OK]; "kept"`)
}

func TestFailedWatchGuardsOnlyItsPipeline(t *testing.T) {
	t.Parallel()
	r := startCluster(t, 1, nil).connect(0)
	watch := append([]string{"WATCH"}, slices.Repeat([]string{"w"}, 100_000)...)
	r.cluster.must(r.Send(watch, []string{"MULTI"}, []string{"SET", "a", "1"}))
	r.expect("too many names", "-ERR …watched names…; +OK; +QUEUED")
	r.run("EXEC", "-TRYAGAIN …WATCH…", "MULTI; EXISTS a; EXEC", "+OK; +QUEUED; [:0]")
}

func TestWatchedOnceCanBeRetried(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	for node := range 3 {
		c.connect(node).run("WATCH q; MULTI; LPUSH q a; ONCE k EXEC", "+OK; +OK; +QUEUED; [:1]")
	}
	c.connect(0).run("WATCH q; MULTI; LPUSH q b; ONCE k EXEC", "+OK; +OK; +QUEUED; -ERR …ONCE key…",
		"WATCH q; LPOP q; MULTI; LPUSH q a; ONCE null EXEC", `+OK; "a"; +OK; +QUEUED; *nil`,
		"WATCH q; MULTI; LPUSH q a; ONCE null EXEC; LLEN q", "+OK; +OK; +QUEUED; *nil; :0")
}

func TestOnceWithRequestID(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	c.connect(0).run("SET warm 1", "+OK")
	// The node sends no later write, so the result stays in its session.
	reply, err := http.Post("http://"+c.nodes[0].Address()+"/v1/stacks/q/push", "text/plain",
		strings.NewReader("a"))
	c.must(err)
	c.must(reply.Body.Close())
	once := "ONCE " + reply.Header.Get("Drystone-Request-Id")
	for node := 1; node < 3; node++ {
		c.connect(node).run(once+" LPUSH q a; LLEN q", ":1; :1", once+" LPUSH q b", "-ERR …ONCE key…")
	}
}

// setRole gives the first node one token, "secret", and requires it. A role of 0 revokes it.
func (c *cluster) setRole(role operation.Role, prefix string) {
	tokens := auth.Tokens{}
	if role != 0 {
		tokens[auth.HashOf("secret")] = auth.Grant{Name: "app", Role: role, Prefix: prefix}
	}
	c.nodes[0].Gateway().SetTokens(tokens, true)
}

func TestExecChecksPermissionsAgain(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	c.setRole(operation.Admin, "")
	r := c.connect(0)
	r.run("AUTH secret; SET kept 1", "+OK; +OK")
	for _, x := range []struct {
		role                 operation.Role
		prefix, queued, want string
	}{
		{operation.Writer, "", "FLUSHALL", "-NOPERM …"},
		{operation.Reader, "", "DEL kept", "-NOPERM …"},
		{operation.Writer, "shop/", "DEL kept", "-NOPERM …"},
		{operation.Writer, "shop/", "KEYS *", "-NOPERM …"},
		{operation.Writer, "", eval("redis.call('flushall')"), "-NOPERM …"},
		{operation.Writer, "shop/", eval("redis.call('del', 'kept')"), "-NOPERM …"},
		{0, "", "DEL kept", "-EXECABORT …NOAUTH…"},
	} {
		r.run("MULTI; GET shop/k; "+x.queued, "+OK; +QUEUED; +QUEUED")
		c.setRole(x.role, x.prefix)
		r.run("EXEC", x.want)
		c.setRole(operation.Admin, "") // a raised role counts at once too
		r.run("GET kept", `"1"`)
	}
	r.run("MULTI", "+OK")
	c.setRole(0, "")
	r.run("DISCARD; AUTH secret", "+OK; -WRONGPASS …")
}

func TestConnectionsEndAtANodeWithoutAMajority(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	worker, shared, pooled := c.connect(0), c.connect(0), c.connect(0)
	worker.send("BRPOP jobs 0; INCR n")
	pooled.awaitBlocked(1)
	waiting := make(chan struct{})
	go func() {
		defer close(waiting)
		c.http(`POST /v1/stacks/jobs/pop {"wait_ms":3600000}`, "", `503 …"no_leader"…"not_applied"…`)
	}()
	defer func() { <-waiting }()
	for _, s := range c.nodes[1:] {
		s.Close(context.Background())
	}
	go func() { // it never pauses
		for err := error(nil); err == nil; _, err = io.WriteString(shared, "GET n\r\n") {
		}
	}()
	pooled.send("GET n")
	for {
		reply, err := shared.Receive()
		if err == io.EOF { // and not a reset
			break
		}
		if c.must(err); reply.ErrorCode() != "CLUSTERDOWN" {
			t.Fatalf("a shared connection gets %s", reply)
		}
	}
	shared.Close()
	pooled.expect("the first command", "-CLUSTERDOWN …")
	pooled.run("GET n", "-CLUSTERDOWN …")
	pooled.expectClosed()
	worker.expectClosed()
}

func TestConnectionWithoutATokenGetsLittle(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 1, nil)
	c.setRole(operation.Writer, "")
	silent, long, r := c.connect(0), c.connect(0), c.connect(0)
	value := strings.Repeat("v", 100<<10)
	set := []string{"SET", "k", value}
	c.must(r.Send(set, []string{"AUTH", "secret"}, set))
	r.expect("large commands around AUTH", "-NOAUTH …; +OK; +OK")
	long.send(value[:3<<10])
	long.expect("a long line", "-ERR Protocol error: too big inline request")
	silent.expect("silence", "-NOAUTH …5 s…")
	silent.expectClosed()
	r.run("STRLEN k", ":102400")
}

func TestLargeRequestsFitASmallBudget(t *testing.T) {
	c := startCluster(t, 1, func(config *server.Config) { config.Node.MaxInflight = 256 << 10 })
	r, value := c.connect(0), strings.Repeat("v", 100<<10)
	with := func(times int, repeated string, first ...string) []string {
		return append(first, slices.Repeat([]string{repeated}, times)...)
	}
	r.run("SET "+strings.Repeat("k", 100)+" "+strings.Repeat("v", 400), "+OK")
	mget, readers := with(3000, strings.Repeat("k", 100), "MGET"), []client{r}
	c.must(r.Send(mget))
	if reply, err := r.Receive(); len(reply.Elements) != 3000 {
		t.Fatalf("an MGET that is larger than the budget: %.200s, %v", reply, err)
	}
	for len(readers) < 8 {
		readers = append(readers, c.connect(0))
	}
	replies := make(chan string)
	for _, reader := range readers {
		go func() {
			reply, _ := reader.Do(mget...)
			replies <- reply.Text
		}()
	}
	for range readers {
		c.match("the same from several clients", <-replies, "")
	}
	c.must(r.Send([]string{"MULTI"}, with(2, value, "LPUSH", "q"), []string{"EXEC"}))
	r.expect("a MULTI within the budget", "+OK; +QUEUED; [:2]")
	c.must(r.Send([]string{"MULTI"}, with(3, value, "LPUSH", "q"), []string{"EXEC"}))
	r.expect("a MULTI above it", "+OK; -ERR …256.0 KiB…--max-inflight-bytes…; -EXECABORT …")
	c.must(r.Send(append(with(500, "none", "BLPOP"), "0.001"), append(with(1000, "no", "BLPOP"), "0")))
	r.expect("names to wait on", "*nil; -ERR …256.0 KiB…--max-inflight-bytes…")
	poll.Eventually(t, "the release of all memory", func() bool {
		used, _ := c.nodes[0].Gateway().Budget().Usage()
		return used == 0
	})
}
