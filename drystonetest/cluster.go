package drystonetest

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/ports"
)

// Cluster are the nodes that Start has started. The one at index 0 has the ID 1. To stop one, close
// it.
type Cluster []*drystone.Node

// starts has a func() (*drystone.Node, error) for each node that a test has, which starts it again.
var starts sync.Map

// patience is how long a cluster may take to elect a leader, on a busy machine.
const patience = 30 * time.Second

// Start runs three nodes of an application in the test's process, until the test ends, and returns
// when they have a leader. They keep their data in temporary directories, and talk to each other
// over loopback. flags are as drystone.Options.Flags: "--snapshot-entries=10".
func Start[S any](t testing.TB, app *drystone.App[S], flags ...string) Cluster {
	t.Helper()
	nodes := make(Cluster, 3)
	free, err := ports.Free(len(nodes))
	if err != nil {
		t.Fatal(err)
	}
	var addresses []string
	for _, port := range free {
		addresses = append(addresses, ports.Loopback(port))
	}
	for i := range nodes {
		o := drystone.Options{ID: uint64(i + 1), Dir: t.TempDir(), Cluster: addresses, Flags: flags}
		var start func() (*drystone.Node, error)
		start = func() (*drystone.Node, error) {
			n, err := app.Start(o)
			if err == nil {
				starts.Store(n, start)
				t.Cleanup(func() { n.Close(); starts.Delete(n) })
			}
			return n, err
		}
		if nodes[i], err = start(); err != nil {
			t.Fatal(err)
		}
	}
	nodes.leader(t, len(nodes)) // at their first start, all must meet before one may stop
	return nodes
}

// Restart closes the node at index i, if it runs, and starts a new one on its data in its place.
func (c Cluster) Restart(t testing.TB, i int) {
	t.Helper()
	start, ok := starts.Load(c[i])
	if !ok {
		t.Fatalf("the node at index %d is not from drystonetest.Start", i)
	}
	c[i].Close()
	n, err := start.(func() (*drystone.Node, error))()
	if err != nil {
		t.Fatal(err)
	}
	c[i] = n
}

// Leader returns the index of the node that leads. The test fails if none does within 30 seconds.
func (c Cluster) Leader(t testing.TB) int {
	t.Helper()
	return c.leader(t, len(c)/2+1)
}

// leader waits for a leader that so many nodes follow, itself among them.
func (c Cluster) leader(t testing.TB, followers int) int {
	t.Helper()
	look := time.Tick(10 * time.Millisecond)
	for end := time.Now().Add(patience); time.Now().Before(end); <-look {
		all, follow := make([]client.Status, len(c)), map[uint64]int{}
		for i, n := range c {
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			_ = n.Read(ctx, "status", nil, &all[i]) // a node that is closed follows nobody
			cancel()
			follow[all[i].LeaderID]++
		}
		for i, s := range all {
			if s.Role == "leader" && follow[s.NodeID] >= followers {
				return i
			}
		}
	}
	t.Fatalf("no node leads after %v: %d of %d must run for that", patience, followers, len(c))
	return 0
}
