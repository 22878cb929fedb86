package redisclients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

type drystoneBroker struct {
	*failover
	servers []target
}

func startDrystoneBroker(t *testing.T, flags ...string) broker {
	defaults := []string{"--enable-faults", "--election", proc.DefaultElection}
	c, servers := startCluster(t, true, append(defaults, flags...)...)
	t.Cleanup(func() {
		for _, n := range c.Nodes {
			path := filepath.Join(t.ArtifactDir(), fmt.Sprintf("node%d.log", n.ID))
			must(0, os.WriteFile(path, []byte(n.Log()), 0o600))
		}
	})
	return drystoneBroker{&failover{t: t, cluster: c, access: servers[0]}, servers}
}

func (b drystoneBroker) sentinels() []string {
	return []string{b.servers[0].address, b.servers[1].address, b.servers[2].address}
}

func (b drystoneBroker) server(server int) target { return b.servers[server] }

func (b drystoneBroker) leader() int { return int(b.cluster.WaitLeader().ID - 1) }

// leaderWithClients moves the leadership to the node with the most connections of Celery and
// Sidekiq, which stay at a former leader. Clients of a follower would hardly notice a fault.
func (b drystoneBroker) leaderWithClients() int {
	var counts []int
	for _, server := range b.servers {
		list := queryText(server, "CLIENT", "LIST")
		counts = append(counts, strings.Count(list, " db=1 ")+strings.Count(list, " db=2 "))
	}
	if slices.Max(counts) == 0 {
		b.t.Fatal("the libraries are not connected")
	}
	server := slices.Index(counts, slices.Max(counts))
	b.elect(server)
	return server
}

func (b drystoneBroker) elect(server int) {
	n := b.cluster.Nodes[server]
	pollUntil(b.t, "the transfer of the leadership", func() bool {
		if b.leader() == server {
			return true
		}
		command := exec.Command(proc.Binary(b.t), "leader", "transfer", fmt.Sprint(n.ID),
			"--endpoints", n.URL(), "--ca", b.access.ca)
		command.Env = append(os.Environ(), "DRYSTONE_TOKEN="+b.access.token)
		if output, err := command.CombinedOutput(); err != nil {
			b.t.Logf("leader transfer: %s", output)
		}
		return false
	})
}

func (b drystoneBroker) transfer() { b.elect((b.leader() + 1) % 3) }

func (b drystoneBroker) restart(server int) {
	n := b.cluster.Nodes[server]
	if status := n.Stop(); status != 0 {
		b.t.Errorf("node %d stops with status %d", n.ID, status)
	}
	n.Start()
	b.cluster.WaitReady()
}

func (b drystoneBroker) stall(servers ...int) func() {
	for _, server := range servers {
		b.cluster.Nodes[server].Pause()
	}
	return func() {
		for _, server := range servers {
			b.cluster.Nodes[server].Resume()
		}
		b.cluster.WaitReady()
	}
}

func (b drystoneBroker) kill(server int) func() {
	n := b.cluster.Nodes[server]
	n.Kill()
	return func() {
		n.Start()
		b.cluster.WaitReady()
	}
}

func (b drystoneBroker) cut(server int) func() {
	n := b.cluster.Nodes[server]
	b.fault(n, "POST", fmt.Sprintf(`{"cut":[%d]}`, n.ID))
	return func() {
		b.fault(n, "DELETE", "")
		b.cluster.WaitReady()
	}
}
