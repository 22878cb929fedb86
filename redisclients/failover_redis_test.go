package redisclients

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/proof/launch"
	"github.com/drystone-store/drystone/internal/proof/slow"
)

// redisPeerHost is the loopback address from which replicas and Sentinels connect. A server's proxy
// distinguishes them from clients by it, so a partition needs no firewall.
const redisPeerHost = "127.0.0.2"

const redisCommonConfig = `bind 127.0.0.1
port %s
bind-source-addr ` + redisPeerHost + `
protected-mode no
`

// The last two settings keep the log readable for recordPops.
const redisServerConfig = `appendonly yes
appendfsync always
save ""
min-replicas-to-write %d
min-replicas-max-lag 1
repl-diskless-sync-delay 0
replica-announce-ip 127.0.0.1
replica-announce-port %s
aof-use-rdb-preamble no
auto-aof-rewrite-percentage 0
`

const redisSentinelConfig = `sentinel announce-ip 127.0.0.1
sentinel monitor mymaster 127.0.0.1 %s 2
sentinel down-after-milliseconds mymaster 2000
sentinel failover-timeout mymaster 5000
`

// redisBroker is a master, two replicas, and three Sentinels, which no fault touches. A process
// listens at its node's RESP address. A server announces its Peer address, which is its proxy.
type redisBroker struct {
	t                 *testing.T
	servers, monitors []*launch.Node
	peerLinks         []*proxy.Line // to each server
	popped            map[int]bool
}

func startRedisBroker(t *testing.T, minReplicas int) *redisBroker {
	probe, err := net.Listen("tcp", redisPeerHost+":0")
	if err != nil {
		slow.Lacks(t, "the loopback address "+redisPeerHost)
	}
	probe.Close()
	b := &redisBroker{t: t, popped: map[int]bool{}}
	for i := range 3 {
		n := must(launch.NewNode(failoverStarter, t.TempDir(), uint64(i+1)))
		b.servers, b.peerLinks = append(b.servers, n), append(b.peerLinks, startRedisProxy(t, n))
		config := fmt.Sprintf(redisServerConfig, minReplicas, portOf(n.Peer))
		if i > 0 {
			config += "replicaof 127.0.0.1 " + portOf(b.servers[0].Peer)
		}
		b.create(n, config)
	}
	pollUntil(t, "the replicas", func() bool { return b.replicates(0) })
	for i := range 3 {
		n := must(launch.NewNode(failoverStarter, t.TempDir(), uint64(i+4)))
		b.monitors = append(b.monitors, n)
		b.create(n, fmt.Sprintf(redisSentinelConfig, portOf(b.servers[0].Peer)), "--sentinel")
	}
	b.awaitHealthy()
	return b
}

func portOf(address string) string { return address[strings.LastIndex(address, ":")+1:] }

// create writes a configuration file, in which Redis also saves its role, and starts the process.
func (b *redisBroker) create(n *launch.Node, config string, flags ...string) {
	config = fmt.Sprintf(redisCommonConfig, portOf(n.RESP)) + config
	must(0, os.Mkdir(n.Dir, 0o700))
	must(0, os.WriteFile(filepath.Join(n.Dir, "redis.conf"), []byte(config), 0o600))
	b.t.Cleanup(func() {
		if n.Kill(); b.t.Failed() {
			b.t.Logf("the log of process %d ends with:\n%s", n.ID, strings.Join(n.LastLines(10), "\n"))
		}
	})
	b.start(n, flags...)
}

func (b *redisBroker) start(n *launch.Node, flags ...string) {
	command := exec.Command("redis-server", append([]string{"redis.conf"}, flags...)...)
	command.Dir = n.Dir
	must(0, n.Start(command, nil))
	pollUntil(b.t, "redis-server to start", func() bool {
		return !n.Running() || queryServer(n.RESP, "PING").Text == "PONG"
	})
	if !n.Running() {
		b.t.Fatal("redis-server has exited; this test needs version 7 or later")
	}
}

// startRedisProxy passes clients on to a server directly, and peers over the link that it returns.
// It sets the node's Peer address.
func startRedisProxy(t *testing.T, n *launch.Node) *proxy.Line {
	l, link := must(net.Listen("tcp", "127.0.0.1:0")), must(proxy.Listen(n.RESP, false))
	t.Cleanup(func() { l.Close(); link.Close() })
	n.Peer = l.Addr().String()
	pass := func(down net.Conn) {
		defer down.Close()
		to := n.RESP
		if strings.HasPrefix(down.RemoteAddr().String(), redisPeerHost+":") {
			to = link.Address()
		}
		if up, err := net.Dial("tcp", to); err == nil {
			go func() { io.Copy(up, down); up.Close() }()
			io.Copy(down, up)
		}
	}
	go func() {
		for down, err := l.Accept(); err == nil; down, err = l.Accept() {
			go pass(down)
		}
	}()
	return link
}

// replicates reports whether both replicas follow a master, and no server is rewriting its log.
func (b *redisBroker) replicates(master int) bool {
	for i, n := range b.servers {
		info := queryServer(n.RESP, "INFO").Text
		if i == master && strings.Count(info, "state=online") != 2 ||
			i != master && !strings.Contains(info, "master_link_status:up") ||
			!strings.Contains(info, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0") {
			return false
		}
	}
	return true
}

// awaitHealthy waits until the servers and Sentinels are ready for the next failover.
func (b *redisBroker) awaitHealthy() {
	pollUntil(b.t, "the replicas and Sentinels", func() bool {
		master := b.leader()
		want := "status=ok,address=" + b.servers[master].Peer + ",slaves=2,sentinels=3"
		return b.replicates(master) && !slices.ContainsFunc(b.monitors, func(n *launch.Node) bool {
			return !strings.Contains(queryServer(n.RESP, "INFO sentinel").Text, want)
		})
	})
	b.recordPops()
}

func (b *redisBroker) sentinels() []string {
	return []string{b.monitors[0].RESP, b.monitors[1].RESP, b.monitors[2].RESP}
}

func (b *redisBroker) address(server int) string { return b.servers[server].RESP }

func (b *redisBroker) leader() (server int) {
	pollUntil(b.t, "a master", func() bool {
		reply := queryServer(b.monitors[0].RESP, "SENTINEL get-master-addr-by-name mymaster")
		address := strings.Join(reply.Texts(), ":")
		server = slices.IndexFunc(b.servers, func(n *launch.Node) bool { return n.Peer == address })
		return server >= 0
	})
	return server
}

func (b *redisBroker) leaderWithClients() int { return b.leader() }

func (b *redisBroker) kill(server int) func() {
	must(0, b.servers[server].Kill())
	return func() {
		b.start(b.servers[server])
		b.awaitHealthy()
	}
}

func (b *redisBroker) cut(server int) func() {
	lift := b.peerLinks[server].Impose(proxy.Faults{Hold: true, HoldBack: true})
	return func() {
		lift()
		b.awaitHealthy()
	}
}

func (b *redisBroker) poppedJobs() map[int]bool {
	b.recordPops()
	return b.popped
}

// recordPops replays Celery's list from the master's append-only files. It runs after each
// failover, because a server's files begin at its last full resynchronization.
func (b *redisBroker) recordPops() {
	var log []byte
	for _, pattern := range []string{"*.base.aof", "*.incr.aof"} {
		pattern = filepath.Join(b.servers[b.leader()].Dir, "appendonlydir", pattern)
		for _, path := range must(filepath.Glob(pattern)) {
			log = append(log, must(os.ReadFile(path))...)
		}
	}
	var list []string // from right to left
	commands := resp.Reader{Source: bytes.NewReader(log)}
	for command, err := commands.Next(); err == nil; command, err = commands.Next() {
		if len(command) < 2 || string(command[1]) != "celery" {
			continue
		}
		switch string(command[0]) {
		case "LPUSH":
			list = append(list, string(command[2]))
		case "RPUSH":
			for _, message := range command[2:] {
				list = slices.Insert(list, 0, string(message))
			}
		case "RPOP":
			markCeleryJob(b.popped, list[0])
			list = list[1:]
		}
	}
}
