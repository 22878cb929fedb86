package storeresp_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// block sends each command on a connection of its own to a node, and waits until it is blocked.
func (c *cluster) block(node int, commands ...string) (blocked []client) {
	observer := c.connect(node)
	for i, command := range commands {
		blocked = append(blocked, c.connect(node))
		blocked[i].send(command)
		observer.awaitBlocked(i + 1)
	}
	return blocked
}

func TestBlockingKindsShareAName(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, nil)
	r := c.connect(0)
	b := c.block(1, "BLPOP k 0", "XREAD BLOCK 0 STREAMS k 5", "BZPOPMAX k 0", "BZPOPMIN other k 0",
		"XREAD BLOCK 0 STREAMS k $", "XREAD COUNT 1 BLOCK 0 STREAMS other k 0 $; PING")
	r.run("ZADD k 1 a", ":1")
	b[2].expect("BZPOPMAX", `["k" "a" "1"]`)
	r.run("XADD k 1 f v", `"1-0"`)
	b[4].expect("XREAD", `[["k" [["1-0" ["f" "v"]]]]]`)
	b[5].expect("XREAD", `[["k" [["1-0" ["f" "v"]]]]]; +PONG`)
	r.run("ZADD z 2 b; ZUNIONSTORE k 1 z", ":1; :1")
	b[3].expect("BZPOPMIN", `["k" "b" "2"]`)
	r.run("XADD s 6 f v; RENAME s k", `"6-0"; +OK`)
	b[1].expect("XREAD", `[["k" [["6-0" ["f" "v"]]]]]`)
	r.run("DEL k; LPUSH k x", ":1; :1")
	b[0].expect("BLPOP", `["k" "x"]`)
}

func TestBlockingReadOfStreams(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 1, nil)
	r := c.connect(0)
	r.run("XADD s 1 f old; XREAD BLOCK 1 STREAMS s $; BZPOPMIN z 0.001", `"1-0"; *nil; *nil`,
		"SET k 1; XREAD BLOCK 0 STREAMS s k $ $", "+OK; -WRONGTYPE …",
		"MULTI; XREAD BLOCK 0 STREAMS s $; EXEC", "+OK; +QUEUED; [*nil]",
		"ZADD z 1 a 2 b; ONCE p BZPOPMIN z 0; ONCE p BZPOPMIN z 0", `:2; ["z" "a" "1"]; ["z" "a" "1"]`)
	b := c.block(0, "XREAD BLOCK 0 STREAMS other s $ $", "XREAD BLOCK 0 STREAMS s $")
	b[1].Close()
	r.awaitBlocked(1)

	// The reply is so large that it comes from a view.
	large := strings.Repeat("v", 1<<20)
	for i := range 17 {
		r.do("XADD", "large", fmt.Sprint(2+i), "f", large)
	}
	r.run("SET other 1; RENAME large s", "+OK; +OK")
	reply, err := b[0].Receive()
	if err != nil || len(reply.Elements) != 1 || len(reply.Elements[0].Elements[1].Elements) != 17 {
		t.Errorf("got %.100s, %v, and not 17 entries", reply, err)
	}
}

func TestBlockingEndsSilentlyAtHalfClose(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	for _, b := range c.block(0, "BZPOPMIN z 0; SET behind 1", "XREAD BLOCK 0 STREAMS s $") {
		c.must(b.Conn.Conn.(*net.TCPConn).CloseWrite())
		b.expectClosed()
	}
	c.connect(0).run("ZADD z 1 a", ":1", "ZCARD z; EXISTS behind", ":1; :0")
}
