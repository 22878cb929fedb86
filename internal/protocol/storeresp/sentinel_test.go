package storeresp_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const askMaster = "SENTINEL get-master-addr-by-name drystone"

// advertiseNames gives a node an address that shows its ID, and a leader that a busy machine keeps.
func advertiseNames(c *server.Config) {
	c.Node.AdvertiseRESP, c.Node.Election = fmt.Sprintf("node%d.invalid:6379", c.Node.ID), time.Second
}

// awaitMaster waits until these nodes name a node. All are counted from 0.
func (c *cluster) awaitMaster(master func() int, nodes ...int) {
	c.t.Helper()
	poll.Eventually(c.t, "one master", func() bool {
		want := fmt.Sprintf(`["node%d.invalid" "6379"]`, master()+1)
		return !slices.ContainsFunc(nodes, func(node int) bool {
			r := c.connect(node)
			defer r.Close()
			return r.do(strings.Fields(askMaster)...).String() != want
		})
	})
}

// elect makes a node the leader, and waits until some nodes name a master.
func (c *cluster) elect(leader, master int, nodes ...int) {
	c.t.Helper()
	c.awaitMaster(func() int {
		n, id := c.nodes[leader], uint64(leader+1)
		if statusOf(n).LeaderID == id {
			return master
		}
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
		defer cancel()
		n.Node().Administer(ctx, api.AdminRequest{Op: api.AdminTransfer, Node: id})
		return -1
	}, nodes...)
}

// expectSwitch receives the announcement of a change between two nodes, counted from 1.
func (c client) expectSwitch(head string, from, to any) {
	c.cluster.t.Helper()
	for _, name := range []string{"drystone", "mymaster"} {
		c.expect("the announcement", fmt.Sprintf(
			`%s "+switch-master" "%s node%v.invalid 6379 node%v.invalid 6379"]`, head, name, from, to))
	}
}

func TestSentinelReplies(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c, _ := startWithTokens(t, 3)
	c.elect(1, 1, 0, 1, 2)
	root, subscriber := c.connect(0), c.connect(0)
	subscriber.run("AUTH root!; SUBSCRIBE c", "+OK; […:1]")
	root.run("AUTH root!; ROLE; WAIT 5 0; WAIT 1 -1",
		`+OK; ["master" :… []]; :1; -ERR timeout is neg…`,
		"PUBLISH +switch-master m", "-ERR …reserved for Sentinel's events",
		"MULTI; "+askMaster+"; EXEC", `+OK; +QUEUED; [["node2.invalid" "6379"]]`)
	poll.Eventually(t, "the other members", func() bool {
		return strings.Contains(root.do("SENTINEL", "master", "drystone").String(), `sentinels" "2"`)
	})
	root.run("SENTINEL sentinels drystone",
		`[[…"ip" "node2.invalid" "port" "6379"…] […"ip" "node3.invalid"…]]`)
	events, asker := c.connect(0), c.connect(0)
	events.run("SUBSCRIBE +sdown", `["subscribe" "+sdown" :1]`)
	asker.run("SENTINEL get-master-addr-by-name mymaster", `["node2.invalid" "6379"]`,
		"SENTINEL get-master-addr-by-name x; SENTINEL master x",
		"*nil; -ERR No such master with that name",
		"SENTINEL masters", `[["name" "drystone" "ip" "node2.invalid"…] ["name" "mymaster"…]]`,
		"SENTINEL sentinels drystone; SENTINEL replicas drystone; ROLE", "[]; []; -NOAUTH …")

	c.nodes[1].Close(context.Background())
	c.nodes[2].Close(context.Background())
	subscriber.expectClosed()
	root.run(askMaster+"; SENTINEL masters", "*nil; []",
		"SENTINEL master drystone; SUBSCRIBE c", "-ERR No such master…; -CLUSTERDOWN …")
	asker.expectClosed() // its time without a token is over, and so would be that of events
	events.run("PING; GET k; UNSUBSCRIBE", `["pong" ""]; -NOAUTH …; […"+sdown" :0]`)
}

func TestSentinelAnnouncements(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c, _ := startWithTokens(t, 3)
	c.elect(0, 0, 0, 1, 2)
	channel, pattern, asked, other := c.connect(1), c.connect(2), c.connect(0), c.connect(0)
	channel.run("SUBSCRIBE +switch-master +switch-master", "[…:1]; […:1]")
	pattern.run("PSUBSCRIBE * shop.*", "[…:1]; […:2]")
	asked.run("HELLO 3 AUTH shop shop!; "+askMaster+"; PSUBSCRIBE *; BLPOP shop.q 0", "%…; […]; >[…]")
	other.run("AUTH root!; PSUBSCRIBE *", "+OK; […:1]")

	c.elect(1, 1, 0, 1, 2)
	channel.expectSwitch(`["message"`, 1, 2)
	pattern.expectSwitch(`["pmessage" "*"`, 1, 2)
	asked.expectSwitch(`>["pmessage" "*"`, 1, 2)
	c.connect(2).run("AUTH root!; PUBLISH shop.c m", "+OK; :0")
	other.expect("no event", `["pmessage" "*" "shop.c" "m"]`)
	asked.expect("messages too", `>["pmessage" "*" "shop.c" "m"]`)
	for i := 3; i <= 64; i++ {
		channel.run(fmt.Sprint("PSUBSCRIBE ", i), fmt.Sprintf("[…:%d]", i-1))
	}
	channel.run("PSUBSCRIBE a b; PSUBSCRIBE a", "-ERR …64 subscriptions…; […:64]")
	pattern.run("PSUBSCRIBE "+strings.Repeat("*", 65), "-ERR …64 bytes…",
		"PUNSUBSCRIBE; GET k", `[…"*" :1]; […"shop.*" :0]; -NOAUTH …`)

	go c.nodes[1].Close(context.Background())
	channel.expectSwitch(`["message"`, 2, "…") // from the node that stops
	channel.expectClosed()
}

func TestSentinelLeaderWithoutPort(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, func(c *server.Config) {
		if advertiseNames(c); c.Node.ID == 1 {
			c.RESP.Close()
			c.RESP, c.Node.AdvertiseRESP = nil, ""
		}
	})
	c.elect(0, 1, 1, 2)
	s := c.connect(2)
	s.run("PSUBSCRIBE *", "[…:1]")
	c.connect(2).run("PUBLISH c m", ":1")
	s.expect("a message, as no token is required", `["pmessage" "*" "c" "m"]`)
	c.nodes[1].Close(context.Background())
	s.expectSwitch(`["pmessage" "*"`, 2, 3)
}

func TestSentinelKeepsMasterWhileWaiting(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 2, func(c *server.Config) { advertiseNames(c); c.RESPWait = timeout })
	c.elect(0, 0, 0, 1)
	c.nodes[1].Close(context.Background())
	poll.Eventually(t, "no leader", func() bool { return statusOf(c.nodes[0]).LeaderID == 0 })
	c.connect(0).run(askMaster, `["node1.invalid" "6379"]`)
}

// startWithSentinelPorts returns two nodes, and the addresses of their ports of --sentinel.
func startWithSentinelPorts(t *testing.T) (c *cluster, ports []string) {
	c = startCluster(t, 2, func(c *server.Config) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if advertiseNames(c); err != nil {
			t.Fatal(err)
		}
		c.Sentinel, ports = l, append(ports, l.Addr().String())
	})
	return c, ports
}

func TestSentinelPort(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c, ports := startWithSentinelPorts(t)
	c.connect(0).run("INFO server", "…redis_mode:standalone…")
	c.resp = ports
	c.elect(0, 0, 0, 1)
	_, otherPort, _ := net.SplitHostPort(ports[1])
	s := c.connect(0)
	s.run("ROLE; HELLO", `["sentinel" ["drystone" "mymaster"]]; […"mode" "sentinel" "modules" []]`,
		"INFO", "…redis_mode:sentinel…status=ok,address=node1.invalid:6379,slaves=0,sentinels=2…",
		"INFO replication keyspace; SENTINEL sentinels drystone", `""; [[…"port" "`+otherPort+`"…]]`)
	for _, command := range []string{"GET k", "MULTI", "ONCE k INCR n", "PUBLISH c m", "EVAL x 0"} {
		s.run(command, "-ERR unknown command …only a sentinel…")
	}
	s.run("SUBSCRIBE c; PSUBSCRIBE *", "[…:1]; […:2]")
	go c.nodes[0].Close(context.Background())
	s.expectSwitch(`["pmessage" "*"`, 1, 2)
	s.expectClosed()
}

// TestSentinelSetInfoWithoutToken sends the handshake of redis-py 5 to 7 to both ports.
func TestSentinelSetInfoWithoutToken(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	line := fmt.Appendf(nil, "root admin sha256:%x\n", sha256.Sum256([]byte("root!")))
	if err := os.WriteFile(tokens, line, 0o600); err != nil {
		t.Fatal(err)
	}
	sentinelPort, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := startCluster(t, 1, func(c *server.Config) {
		c.Tokens = tokens
		c.Sentinel = sentinelPort
	})
	c.resp = append(c.resp, sentinelPort.Addr().String())
	for port := range c.resp {
		c.connect(port).run(
			"CLIENT SETINFO LIB-NAME redis-py; CLIENT SETINFO LIB-VER 7.4.0", "+OK; +OK",
			"CLIENT SETINFO LIB-NAME "+strings.Repeat("x", 257), "-ERR …at most 256 bytes.",
			"CLIENT SETINFO other x", "-ERR Unrecognized option…",
			"CLIENT SETNAME x; CLIENT INFO; CLIENT LIST", "-NOAUTH …; -NOAUTH …; -NOAUTH …",
			"AUTH root!; CLIENT INFO", "+OK; …lib-name=redis-py lib-ver=7.4.0…")
	}
}

// TestSentinelClientsOfJavaAndDotNet sends what Jedis 7.5, Redisson 3.52 and StackExchange.Redis
// 3.1 were recorded to send, and checks the parts of the replies that they depend on.
func TestSentinelClientsOfJavaAndDotNet(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const ask, first = "SENTINEL GET-MASTER-ADDR-BY-NAME drystone", `["node1.invalid" "6379"]`
	c, ports := startWithSentinelPorts(t)
	c.resp = append(c.resp, ports[1])
	c.elect(0, 0, 0, 1)

	jedis, redisson, dotNet := c.connect(1), c.connect(1), c.connect(2)
	jedis.run("CLIENT SETINFO LIB-NAME jedis; CLIENT SETINFO LIB-VER 7.5.3", "+OK; +OK",
		ask, first, "SUBSCRIBE +switch-master", "[…:1]")
	redisson.run("PING", "+PONG", ask, first, "SENTINEL SLAVES drystone", "[]",
		"SENTINEL SENTINELS drystone", `[[…"ip" "node1.invalid" "port" "6379"…"flags" "sentinel"]]`)
	dotNet.run("HELLO 3; SENTINEL MASTERS; INFO replication; INFO server; PING",
		`%…"sentinel"…; [%…]; =txt:; …redis_mode:sentinel…; +PONG`,
		"SUBSCRIBE +switch-master; SUBSCRIBE +sentinel", ">[…:1]; >[…:2]",
		ask, first, "SENTINEL REPLICAS drystone", "[]")
	c.connect(0).run("HELLO 3; CLIENT SETNAME a(SE.Redis-v3.1); CLIENT SETINFO lib-name SE.Redis",
		`%…"standalone"…; +OK; +OK`,
		"CLIENT ID; CONFIG GET replica-read-only; CONFIG GET databases", `:…; %…; %…"16"…`,
		"SENTINEL MASTERS; INFO replication; INFO server", "[…]; …role:master…; …mode:standalone…",
		"CLUSTER NODES; ECHO id; ROLE; INCR n", `-ERR …; "id"; ["master"…]; :1`)
	worker := c.connect(0)
	worker.run("PING; BLPOP jobs 0", "+PONG")

	c.elect(1, 1, 0, 1)
	jedis.expectSwitch(`["message"`, 1, 2)
	dotNet.expectSwitch(`>["message"`, 1, 2)
	redisson.run(ask, `["node2.invalid" "6379"]`, "RPUSH jobs j", ":1")
	worker.expect("a job at the former master", `["jobs" "j"]`)
}
