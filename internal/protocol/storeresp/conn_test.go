package storeresp_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestBrowserCannotRunCommands(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	for _, request := range []string{"POST / HTTP/1.1; SET k 1", "host: localhost; SET k 1"} {
		r := c.connect(0)
		r.send(request)
		r.expectClosed()
	}
	c.connect(0).run("EXISTS k", ":0")
}

// Some clients send a whole pipeline before they read a reply.
func TestLongPipeline(t *testing.T) {
	t.Parallel()
	r, value := startCluster(t, 1, nil).connect(0), strings.Repeat("v", 1000)
	pair := [][]string{{"ECHO", value}, {"INCR", "n"}}
	r.cluster.must(r.Send(slices.Repeat(pair, 10_000)...))
	for i := range 10_000 {
		r.Receive()
		if reply, err := r.Receive(); reply.Text != fmt.Sprint(i+1) {
			t.Fatalf("increment %d: %s, %v", i+1, reply, err)
		}
	}
}

func TestTokens(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	path, lines := filepath.Join(t.TempDir(), "tokens"), ""
	for _, token := range []string{"root admin ", "reader read ", "shop write shop."} {
		name, _, _ := strings.Cut(token, " ")
		at := strings.LastIndex(token, " ")
		lines += fmt.Sprintf("%s sha256:%x%s\n", token[:at], sha256.Sum256([]byte(name+"!")), token[at:])
	}
	if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	c := startCluster(t, 1, func(config *server.Config) { config.Tokens = path })
	r, blocked := c.connect(0), c.connect(0)
	r.run("GET k; PING; HELLO 3", "-NOAUTH …; -NOAUTH …; -NOAUTH …",
		"AUTH wrong; AUTH shop root!", "-WRONGPASS …; -WRONGPASS …",
		"AUTH root root!; MSET k 1 shop.k 2", "+OK; +OK",
		"AUTH reader!; GET k; SET k 2; BLPOP q 1", `+OK; "1"; -NOPERM …; -NOPERM …`,
		"MULTI; DEL k; EXEC", "+OK; -NOPERM …; -EXECABORT …",
		"AUTH default shop!; KEYS *; DBSIZE; GET k", `+OK; ["shop.k"]; :1; -NOPERM …`,
		"MGET shop.k k; RENAME shop.k k; WATCH k", "-NOPERM …; -NOPERM …; -NOPERM …",
		"FLUSHALL; RESET; GET shop.k", "-NOPERM …; +RESET; -NOAUTH …", "AUTH root!", "+OK")
	blocked.run("AUTH shop!", "+OK")
	blocked.send("BLPOP shop.q 0")
	r.awaitBlocked(1)
	c.must(os.WriteFile(path, nil, 0o600))
	blocked.expect("a revoked token", "-NOAUTH …")
	r.run("GET k", "-NOAUTH …")
}

// Without a majority, a retryable prefix must mean that nothing was applied.
func TestOutcomesWithoutAMajority(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader := -1
	poll.Eventually(t, "a leader", func() bool {
		leader = slices.IndexFunc(c.nodes, func(s *server.Server) bool {
			return statusOf(s).Role == "leader"
		})
		return leader >= 0
	})
	r, blocked := c.connect(leader), c.connect(leader)
	for i, s := range c.nodes {
		if i != leader {
			s.Close(context.Background())
		}
	}
	blocked.send("BRPOPLPUSH q r 0.01")
	before := statusOf(c.nodes[leader]).LastIndex
	reply := r.do("INCR", "n")
	inLog := statusOf(c.nodes[leader]).LastIndex > before
	if code := reply.ErrorCode(); code != "UNKNOWN" && (inLog || code != "CLUSTERDOWN") {
		t.Errorf("a write that is in the log (%v) gets %s", inLog, reply)
	}
	blocked.expectClosed()
	// Until then, a leader that has measured slow round trips may append a second entry.
	poll.Eventually(t, "the leader steps down", func() bool {
		return statusOf(c.nodes[leader]).Role != "leader"
	})
	r.run("GET n; PING; SET k 1", "-CLUSTERDOWN …Nothing was applied.; +PONG; -CLUSTERDOWN …")
}

func TestStoppingNodeClosesBlockedClients(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 1, nil)
	blocked := c.connect(0)
	blocked.send("BLPOP q 0; INCR n")
	c.connect(0).awaitBlocked(1)
	c.nodes[0].Close(context.Background())
	blocked.expectClosed()
}

// Every command is in the table of the documentation, and survives any number of odd arguments.
func TestEveryCommand(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	page, err := os.ReadFile("../../../docs/reference/redis.md")
	c.must(err)
	r := c.connect(0)
	for _, name := range r.do("COMMAND", "LIST").Texts() {
		if !strings.Contains(string(page), "`"+strings.ToUpper(name)) {
			t.Errorf("docs/reference/redis.md lacks %s", name)
		}
		var commands [][]string
		for _, argument := range []string{"", "-1", "0.001", "99999999999999999999"} {
			for count := range 8 {
				command := append([]string{name}, slices.Repeat([]string{argument}, count)...)
				commands = append(commands, command, []string{"RESET"})
			}
		}
		if name == "quit" {
			continue
		}
		for c.must(r.Send(commands...)); len(commands) > 0; commands = commands[1:] {
			reply, err := r.Receive()
			for err == nil && commands[0][0] == "RESET" && strings.Contains(reply.String(), `subscribe"`) {
				reply, err = r.Receive() // there is one for each channel
			}
			if err != nil {
				t.Fatalf("%q: %v", commands[0], err)
			}
		}
	}
}
