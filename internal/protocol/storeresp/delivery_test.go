package storeresp_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestDeliveryOfAnEntryAboveTheReplyLimit(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	r, add := startCluster(t, 1, withoutTimeouts).connect(0), []string{"XADD", "s", "1"}
	for range 17 {
		add = append(add, "page", strings.Repeat("x", 1<<20))
	}
	r.do(add...)
	r.run("XADD s 2 f v; XGROUP CREATE s g 0", `"2-0"; +OK`)
	read := r.do(strings.Fields(awaitEntry("g", "a"))...)
	if len(read.Elements) != 1 {
		t.Fatalf("the reply is %.200s", read.String())
	}
	r.run(awaitEntry("g", "a"), `[["s" [["2-0" ["f" "v"]]]]]`, "XPENDING s g", "[:2 …")
}

func TestHashValueHasAMargin(t *testing.T) {
	t.Parallel()
	const limit, refused = 1 << 20, "-ERR …max-value-bytes…"
	const script = "return redis.call('hset', 'h', 'script', ARGV[1])"
	largest := strings.Repeat("x", limit+limit/16)
	c := startCluster(t, 1, withoutTimeouts)
	r := c.connect(0)
	expect := func(want string, command ...string) {
		t.Helper()
		c.match(command[0], r.do(command...).String(), want)
	}
	expect(":1", "HSET", "h", "f", largest)
	expect(":1", "HSETNX", "h", "new", largest)
	expect(":1", "EVAL", script, "0", largest)
	expect(refused, "HSET", "h", "f", largest+"x")
	expect(refused, "EVAL", strings.Replace(script, "[1]", "[1] .. 'x'", 1), "0", largest)
	for _, command := range [][]string{
		{"HSET", "h", largest, "v"}, {"SET", "k", largest}, {"SADD", "set", "m", largest},
		{"LPUSH", "l", largest}, {"XADD", "s", "*", "f", largest},
		{"EVAL", "return redis.call('sadd', 'set', 'm', ARGV[1])", "0", largest},
	} {
		expect(refused, command...)
	}
	expect("+OK", "MULTI")
	expect("+QUEUED", "HSET", "h", "multi", largest)
	expect("[:1]", "EXEC")
}
