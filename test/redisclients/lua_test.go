package redisclients

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/luagen"
)

var luaPrograms = flag.Int("lua-programs", 200, "programs that TestLuaPrograms generates")

// luaServers are a redis-server and a node, which must give the same results.
type luaServers struct{ redis, node *respclient.Conn }

func startLuaServers(t *testing.T) luaServers {
	dial := func(address string) *respclient.Conn {
		c := must(respclient.Dial(address, time.Hour))
		t.Cleanup(func() { c.Close() })
		return c
	}
	return luaServers{dial(startRedis(t)), dial(startNodes(t, false)[0].address)}
}

// compare runs a program of luagen on both servers, and reports the first line that differs.
func (l luaServers) compare(t *testing.T, name, program string) {
	t.Helper()
	want, got := must(l.redis.Do("EVAL", program, "0")), must(l.node.Do("EVAL", program, "0"))
	must(l.redis.Do("SCRIPT", "FLUSH")) // Redis would keep every program
	if want.Kind != '$' {
		t.Fatalf("%s: redis-server replied %s", name, want)
	}
	ours, theirs := strings.Split(got.Text, "\n"), strings.Split(want.Text, "\n")
	for i := range min(len(ours), len(theirs)) {
		if ours[i] != theirs[i] {
			t.Errorf("%s: line %d is %q, in Redis %q\n%s", name, i+1, ours[i], theirs[i], program)
			return
		}
	}
	if len(ours) != len(theirs) {
		t.Errorf("%s: %d lines, in Redis %d\n%s", name, len(ours), len(theirs), program)
	}
}

func TestLuaPrograms(t *testing.T) {
	t.Parallel()
	servers := startLuaServers(t)
	for seed := *firstSeed; seed < *firstSeed+*luaPrograms && !t.Failed(); seed++ {
		servers.compare(t, fmt.Sprint("seed ", seed), luagen.Program(uint64(seed)))
	}
}

// TestLuaSnippets runs the edge cases whose results the libraries' golden test pins.
func TestLuaSnippets(t *testing.T) {
	t.Parallel()
	servers := startLuaServers(t)
	snippets := must(os.ReadFile("../../internal/store/lua/library/testdata/snippets.txt"))
	for snippet := range strings.Lines(string(snippets)) {
		if snippet[0] != '\t' {
			servers.compare(t, snippet, luagen.Snippet(snippet))
		}
	}
}
