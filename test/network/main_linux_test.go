package network

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) { os.Exit(proc.Main(m)) }

const (
	peerPort = "12379"
	httpPort = "12380"
	respPort = "6379"
)

// cluster is three machines on a bridge.
type cluster struct {
	t        *testing.T
	machines []*machine
}

// machine is a network namespace with one node.
type machine struct {
	t       *testing.T
	ip      string
	port    string // of the bridge
	holder  int    // the process that keeps the namespace
	command []string
	node    *exec.Cmd
	client  *client.Client // calls this node only
}

var lastBridge atomic.Int32

// startCluster starts a cluster of a binary. Each machine sends and receives at the rate, which has
// the syntax of tc.
func startCluster(t *testing.T, binary, rate string) *cluster {
	slow.Needs(t, "ip", "tc", "ss", "nsenter", "unshare")
	if os.Getenv("TEST_OWN_NETWORK") == "" {
		slow.Lacks(t, "a network namespace of its own (make test-network)")
	}
	number := lastBridge.Add(1)
	bridge, subnet := fmt.Sprint("bridge", number), fmt.Sprintf("10.9.%d.", number)
	run(t, "ip link add %s address 02:00:00:00:00:%02x type bridge", bridge, number)
	run(t, "ip address add %s254/24 dev %s", subnet, bridge)
	run(t, "ip link set %s up", bridge)
	c := &cluster{t: t}
	var peers []string
	for id := 1; id <= 3; id++ {
		m := newMachine(t, bridge, subnet, id, rate)
		c.machines = append(c.machines, m)
		peers = append(peers, m.at(peerPort))
	}
	for i, m := range c.machines {
		m.command = []string{
			binary, "serve", "--id", strconv.Itoa(i + 1), "--cluster", strings.Join(peers, ","),
			"--dir", t.TempDir(), "--http", m.at(httpPort), "--resp", m.at(respPort), "--insecure-bind",
			"--resp-wait", "90s", "--max-value-bytes", "8MiB", "--max-data-bytes", "1GiB",
		}
		t.Cleanup(m.kill) // before its directory is removed, whose files it would rewrite
		m.start()
	}
	c.awaitLeader()
	return c
}

func newMachine(t *testing.T, bridge, subnet string, id int, rate string) *machine {
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	m := &machine{
		t: t, ip: subnet + strconv.Itoa(id), port: fmt.Sprint(bridge, "-", id),
		holder: holder.Process.Pid,
	}
	t.Cleanup(func() {
		m.kill()
		holder.Process.Kill()
		holder.Wait()
	})
	run(t, "ip link add %s master %s up type veth peer name eth0 netns %d", m.port, bridge, m.holder)
	m.run("ip address add %s/24 dev eth0", m.ip)
	m.run("ip link set eth0 up")
	m.run("ip link set lo up")
	m.setRate(rate)
	m.client = newClient(t, m)
	return m
}

// setRate limits what the machine sends, and what it receives.
func (m *machine) setRate(rate string) {
	const shaping = "root handle 1: tbf rate %s burst 32kb limit 150kb"
	run(m.t, "tc qdisc replace dev %s "+shaping, m.port, rate)
	m.run("tc qdisc replace dev eth0 "+shaping, rate)
}

// run runs a command whose words are separated by spaces, and returns its output.
func run(t *testing.T, format string, args ...any) string {
	t.Helper()
	words := strings.Fields(fmt.Sprintf(format, args...))
	out, err := exec.Command(words[0], words[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", words, err, out)
	}
	return string(out)
}

// run is like the function run, on this machine.
func (m *machine) run(format string, args ...any) string {
	m.t.Helper()
	return run(m.t, "nsenter --net --target %d %s", m.holder, fmt.Sprintf(format, args...))
}

func (m *machine) at(port string) string { return net.JoinHostPort(m.ip, port) }

func (m *machine) start() {
	enter := []string{"--net", "--target", strconv.Itoa(m.holder)}
	m.node = exec.Command("nsenter", append(enter, m.command...)...)
	if os.Getenv("TEST_NODE_LOGS") != "" {
		m.node.Stderr = os.Stderr
	}
	if err := m.node.Start(); err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) kill() {
	if m.node != nil {
		m.node.Process.Kill()
		m.node.Wait()
		m.node = nil
	}
}

// status returns the node's own view, or zero if it does not answer.
func (m *machine) status() client.Status {
	s, _ := m.client.Status(m.t.Context(), client.StatusOptions{})
	return s
}

// newClient returns a client that calls only the given nodes.
func newClient(t *testing.T, machines ...*machine) *client.Client {
	options := client.Options{Fixed: true}
	for _, m := range machines {
		options.Endpoints = append(options.Endpoints, m.at(httpPort))
	}
	c, err := client.New(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// awaitLeader waits until all nodes are healthy, and returns the leader and its followers.
func (c *cluster) awaitLeader() (leader *machine, followers []*machine) {
	poll.Eventually(c.t, "a healthy cluster", func() bool {
		leader, followers = nil, nil
		for _, m := range c.machines {
			switch s := m.status(); {
			case s.Health != "ok" || s.ClusterVersion == 0:
				return false
			case s.Role == "leader":
				leader = m
			default:
				followers = append(followers, m)
			}
		}
		return len(followers) == 2
	})
	return leader, followers
}
