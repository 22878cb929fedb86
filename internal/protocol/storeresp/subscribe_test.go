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
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestPubSubHasOneOrder(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const each = 300
	c := startCluster(t, 3, nil)
	var subscribers []client
	for i := range c.nodes {
		c.connect((i+1)%3).run("PUBLISH old"+fmt.Sprint(i)+" m", ":0")
		subscribers = append(subscribers, c.connect(i))
		subscribers[i].run("SUBSCRIBE c old"+fmt.Sprint(i), `["subscribe" "c" :1]; […:2]`)
	}
	publishers := []client{c.connect(0), c.connect(1), c.connect(2)}
	for n := range 3 * each {
		publishers[n%3].send(fmt.Sprint("PUBLISH c ", n))
	}
	var orders [3][]string
	for i, s := range subscribers {
		publishers[i].expect("the count of its node", strings.Repeat(":1; ", each-1)+":1")
		for range 3 * each {
			m, err := s.Receive()
			c.must(err)
			orders[i] = append(orders[i], m.Texts()[2])
		}
		if s.run("PING", `["pong" ""]`); !slices.Equal(orders[i], orders[0]) {
			t.Errorf("node %d delivers %v, and node 1 %v", i+1, orders[i], orders[0])
		}
	}
}

func TestPubSubDeliversOnce(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	r, s := c.connect(0), c.connect(0)
	s.run("SUBSCRIBE c", `["subscribe" "c" :1]`)
	r.do("SET", "large", strings.Repeat("v", 500<<10)) // its reply needs a second attempt
	r.run("ONCE k PUBLISH c 1; ONCE k PUBLISH c 1", ":1; :1",
		"MULTI; PUBLISH c no; DISCARD", "+OK; +QUEUED; +OK",
		"WATCH k; SET k 1; MULTI; PUBLISH c no; EXEC", "+OK; +OK; +OK; +QUEUED; *nil",
		"MULTI; PUBLISH c 2; GET large; EXEC", `+OK; +QUEUED; +QUEUED; [:1 "v…]`,
		"PUBLISH c 3; GET large; PUBLISH d no; SELECT 3; PUBLISH c 4", `:1; "v…; :0; +OK; :1`,
		"CLIENT LIST TYPE pubsub", `"id=… flags=P db=0 sub=1 psub=0 …`)
	s.run("RESET; PING", `[…"1"]; […"2"]; […"3"]; […"4"]; +RESET; +PONG`)
	long := strings.Repeat("c", 513)
	r.run("PUBLISH c 5; PUBLISH "+long+" 1; SUBSCRIBE c "+long, ":0; -ERR a channel…; -ERR a channel…",
		"MULTI; SUBSCRIBE c; EXEC", "+OK; -ERR Command not allowed…; -EXECABORT …")
}

func TestPubSubWhileBlockedOrSending(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 1, nil)
	r, s := c.connect(0), c.connect(0)
	s.run("HELLO 3; PSUBSCRIBE c*; BLPOP q 0", `%…; >["psubscribe" "c*" :1]`)
	r.awaitBlocked(1)
	r.do("PUBLISH", "c1", strings.Repeat("v", 500<<10))
	s.expect("while blocked", `>["pmessage" "c*" "c1" "v…"]`)
	r.run("LPUSH q a", ":1")
	s.expect("the pop", `["q" "a"]`)
	s.send("*1; $4")
	r.run("PUBLISH c2 m", ":1")
	s.expect("within a command", `>["pmessage" "c*" "c2" "m"]`)
	s.run("PING", "+PONG")
	c.nodes[0].Close(context.Background())
	s.expectClosed()
}

// startWithTokens starts nodes with the tokens root!, reader!, metrics!, backup! and shop!.
func startWithTokens(t *testing.T, size int) (_ *cluster, file string) {
	file, lines := filepath.Join(t.TempDir(), "tokens"), ""
	for name, rest := range map[string]string{
		"root": "admin %s", "reader": "read %s", "metrics": "metrics %s", "shop": "write %s shop.",
		"backup": "backup %s",
	} {
		hash := fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(name+"!")))
		lines += name + " " + fmt.Sprintf(rest, hash) + "\n"
	}
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	return startCluster(t, size, func(c *server.Config) {
		advertiseNames(c)
		c.Tokens = file
	}), file
}

func TestPubSubWithTokens(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c, file := startWithTokens(t, 1)
	root, reader, shop := c.connect(0), c.connect(0), c.connect(0)
	reader.run("SUBSCRIBE +sdown c; PUBSUB NUMPAT", "-NOAUTH …; -NOAUTH …",
		"AUTH metrics!; SUBSCRIBE c; PUBSUB CHANNELS", "+OK; -NOPERM …; -NOPERM …",
		"AUTH reader!; PUBLISH c m", "+OK; -NOPERM …",
		"SUBSCRIBE x shop.x; PSUBSCRIBE x*", "[…:1]; […:2]; […:3]")
	shop.run("HELLO 3 AUTH shop shop!; PUBLISH c m; SUBSCRIBE shop.c c", "%…; -NOPERM …; -NOPERM …",
		"PSUBSCRIBE c*; PUBSUB NUMSUB x; PSUBSCRIBE *", `-NOPERM …; -NOPERM …; >["psubscribe" "*" :1]`,
		"PUBSUB CHANNELS; PUBSUB NUMPAT; AUTH root!", `["shop.x"]; :1; -ERR a subscriber cannot…`)
	root.run("AUTH root!; PUBLISH c no; PUBLISH shop.c m; PUBSUB NUMPAT", "+OK; :0; :1; :2")
	shop.expect("only its own", `>["pmessage" "*" "shop.c" "m"]`)
	c.must(os.WriteFile(file, nil, 0o600))
	shop.expectClosed()
	reader.expectClosed()
}
