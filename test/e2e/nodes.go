package e2e

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// StartUpgraded starts a cluster, and waits until it has the cluster version of this release.
func StartUpgraded(t *testing.T, o proc.Options) *proc.Cluster {
	c := proc.Start(t, o)
	for _, n := range c.Nodes {
		n.WaitStatus("the cluster version", func(s api.Status) bool {
			return s.ClusterVersion == api.ClusterVersion
		})
	}
	return c
}

// StartAll starts all nodes, and waits until they are ready.
func StartAll(c *proc.Cluster) {
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
}

// KillAll kills all running nodes.
func KillAll(c *proc.Cluster) {
	for _, n := range c.Nodes {
		if n.Running() {
			n.Kill()
		}
	}
}

// RestartAs stops a node if it is running, starts it again with the given binary on the same data
// directory, and waits until it is ready.
func RestartAs(n *proc.Node, binary string, flags ...string) {
	if n.Running() {
		n.Stop()
	}
	n.Upgrade(binary)
	n.Start(flags...)
	n.WaitReady()
}

// Upgrade restarts a node with the current binary, and waits until it is ready.
func Upgrade(t *testing.T, n *proc.Node) {
	n.Stop()
	n.Upgrade(proc.Binary(t))
	n.Start()
	n.WaitReady()
}

// NodeStatus returns a node's status.
func NodeStatus(t *testing.T, n *proc.Node) api.Status {
	t.Helper()
	return n.WaitStatus("its status", func(api.Status) bool { return true })
}

// Status has the fields of GET /v1/status that the tests use.
type Status struct {
	NodeID    uint64 `json:"node_id"`
	Role      string `json:"role"`
	LeaderID  uint64 `json:"leader_id"`
	Term      uint64 `json:"term"`
	Applied   uint64 `json:"applied"`
	Commit    uint64 `json:"commit"`
	StateHash string `json:"state_hash"`
	Health    string `json:"health"`
	Reason    string `json:"reason"`
	LastIndex uint64 `json:"last_index"`
}

// StatusOf requests a node's status once, and reports whether that succeeded.
func StatusOf(url string) (s Status, ok bool) {
	code, body, _ := Get(url + "/v1/status")
	return s, code == http.StatusOK && json.Unmarshal([]byte(body), &s) == nil
}

// WaitEqual waits until all nodes have applied the same index, and compares their hashes.
func WaitEqual(t *testing.T, urls []string) {
	t.Helper()
	all := make([]Status, len(urls))
	poll.Eventually(t, "the nodes have applied the same entries", func() bool {
		for i, url := range urls {
			s, ok := StatusOf(url)
			all[i] = s
			if !ok || s.LeaderID == 0 || s.Applied != all[0].Applied || s.LastIndex != all[0].LastIndex {
				return false
			}
		}
		return true
	}, poll.Every(20*time.Millisecond), poll.Report(func() any { return all }))
	for _, s := range all {
		if s.StateHash != all[0].StateHash {
			t.Errorf("state_hash at %d: node %d has %s, node %d has %s", s.Applied,
				all[0].NodeID, all[0].StateHash, s.NodeID, s.StateHash)
		}
	}
}

// SnapshotBytes returns the size of the largest snapshot on a node's disk.
func SnapshotBytes(n *proc.Node) (bytes int64) {
	names, _ := filepath.Glob(filepath.Join(n.Dir, "snap-*-????????????????"))
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			bytes = max(bytes, info.Size())
		}
	}
	return bytes
}

// ReceivedSnapshotBytes returns how many bytes of an incoming snapshot a node has on disk.
func ReceivedSnapshotBytes(n *proc.Node) (bytes int64) {
	names, _ := filepath.Glob(filepath.Join(n.Dir, "snap-*.part"))
	for _, name := range names {
		if info, err := os.Stat(name); err == nil {
			bytes = max(bytes, info.Size())
		}
	}
	return bytes
}

// CountRestores counts the snapshots that a node has restored.
func CountRestores(n *proc.Node) int { return strings.Count(n.Log(), "restored a snapshot") }
