package redisclients

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/proof/launch"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// redisPeerHost is the loopback address from which replicas and Sentinels connect. A server's proxy
// distinguishes them from clients by it, so a partition needs no firewall.
const redisPeerHost = "127.0.0.2"

const redisCommonConfig = `bind 127.0.0.1
port 0
tls-port %[1]s
tls-cert-file %[2]q
tls-ca-cert-file %[2]q
tls-key-file "%[2]s.key"
tls-auth-clients no
tls-replication yes
bind-source-addr ` + redisPeerHost + `
protected-mode no
`

const redisPassword = "jobs"

const redisServerConfig = `appendonly yes
appendfsync always
save ""
min-replicas-to-write 1
requirepass ` + redisPassword + `
masterauth ` + redisPassword + `
repl-diskless-sync-delay 0
replica-announce-ip 127.0.0.1
replica-announce-port %s
`

const redisSentinelConfig = `sentinel announce-ip 127.0.0.1
sentinel monitor drystone 127.0.0.1 %s 2
sentinel auth-pass drystone ` + redisPassword + `
sentinel down-after-milliseconds drystone 2000
sentinel failover-timeout drystone 5000
`

// redisBroker is a master, two replicas, and three Sentinels, which only stalls touch. A process
// listens at its node's RESP address. A server announces its Peer address, which is its proxy.
type redisBroker struct {
	t                 *testing.T
	servers, monitors []*launch.Node
	peerLinks         []*proxy.Line // to each server
	access            target        // without an address or a password
}

func startRedisBroker(t *testing.T) broker {
	probe, err := net.Listen("tcp", redisPeerHost+":0")
	if err != nil {
		slow.Lacks(t, "the loopback address "+redisPeerHost)
	}
	probe.Close()
	b := &redisBroker{t: t, access: newRedisCertificate(t)}
	for i := range 3 {
		n := must(launch.NewNode(failoverStarter, t.TempDir(), uint64(i+1)))
		b.servers, b.peerLinks = append(b.servers, n), append(b.peerLinks, startRedisProxy(t, n))
		config := fmt.Sprintf(redisServerConfig, portOf(n.Peer))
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
	config = fmt.Sprintf(redisCommonConfig, portOf(n.RESP), b.access.ca) + config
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
		return !n.Running() || queryText(b.target(n), "PING") == "PONG"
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
		info := queryText(b.target(n), "INFO")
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
			return !strings.Contains(queryText(b.target(n), "INFO", "sentinel"), want)
		})
	})
}

func (b *redisBroker) sentinels() []string {
	return []string{b.monitors[0].RESP, b.monitors[1].RESP, b.monitors[2].RESP}
}

func (b *redisBroker) server(server int) target { return b.target(b.servers[server]) }

func (b *redisBroker) target(n *launch.Node) target {
	to := b.access
	if to.address = n.RESP; slices.Contains(b.servers, n) {
		to.token = redisPassword
	}
	return to
}

func (b *redisBroker) leader() (server int) {
	pollUntil(b.t, "a master", func() bool {
		reply, _ := queryServer(b.target(b.monitors[0]), 0,
			"SENTINEL", "get-master-addr-by-name", "drystone").StringSlice()
		address := strings.Join(reply, ":")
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

func (b *redisBroker) restart(server int) {
	must(b.servers[server].Process.Stop(time.Minute))
	b.start(b.servers[server])
	b.awaitHealthy()
}

func (b *redisBroker) transfer() {
	former := b.leader()
	pollUntil(b.t, "another master", func() bool {
		if b.leader() != former {
			return true
		}
		queryText(b.target(b.monitors[0]), "SENTINEL", "FAILOVER", "drystone") // refused while one runs
		return false
	})
	b.awaitHealthy()
}

// stall stops a Sentinel with each server, as if they shared a machine.
func (b *redisBroker) stall(servers ...int) func() {
	send := func(signal syscall.Signal) {
		for _, server := range servers {
			must(0, b.monitors[server].Process.Signal(signal))
			must(0, b.servers[server].Process.Signal(signal))
		}
	}
	send(syscall.SIGSTOP)
	return func() {
		send(syscall.SIGCONT)
		b.awaitHealthy()
	}
}

// newRedisCertificate writes a self-signed certificate to ca.pem, and its key to ca.pem.key.
func newRedisCertificate(t *testing.T) target {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "redis"}, IPAddresses: []net.IP{{127, 0, 0, 1}},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	certificate := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))
	ca, roots := filepath.Join(t.TempDir(), "ca.pem"), x509.NewCertPool()
	for path, block := range map[string]*pem.Block{
		ca:          {Type: "CERTIFICATE", Bytes: certificate},
		ca + ".key": {Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))},
	} {
		must(0, os.WriteFile(path, pem.EncodeToMemory(block), 0o600))
	}
	roots.AddCert(must(x509.ParseCertificate(certificate)))
	return target{ca: ca, tls: &tls.Config{RootCAs: roots}}
}
