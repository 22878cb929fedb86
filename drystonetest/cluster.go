package drystonetest

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/ports"
)

// Cluster holds the nodes that [Start] started. The node at index i has the ID i+1. To stop a node,
// close it.
type Cluster []*drystone.Node

// starts maps each running node to the func() (*drystone.Node, error) that restarts it.
var starts sync.Map

// electionTimeout is how long a cluster may take to elect a leader, on a busy machine.
const electionTimeout = 30 * time.Second

// Start runs a cluster of three nodes in the test's process, and returns once it has a leader. The
// nodes keep their data in temporary directories, communicate over loopback, and are closed when
// the test ends. flags are passed as [drystone.Options.Flags], such as "--snapshot-entries=10". The
// test fails if a node cannot start, or if there is no leader within 30 seconds.
func Start[S any](t testing.TB, app *drystone.App[S], flags ...string) Cluster {
	t.Helper()
	flags = slices.Clone(flags) // Restart uses them later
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
		o.Log = slog.New(slog.DiscardHandler)
		var start func() (*drystone.Node, error)
		start = func() (*drystone.Node, error) {
			n, err := app.Start(o)
			if err == nil {
				starts.Store(n, start)
				t.Cleanup(func() {
					if warning := n.Status().Warning; strings.Contains(warning, "drystone.Map") {
						t.Logf("node %d warns: %s", i+1, warning)
					}
					n.Close()
					starts.Delete(n)
				})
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

// Restart closes the node at index i if it is running, and replaces it with a new node on the same
// data directory. The test fails if that node cannot start.
func (c Cluster) Restart(t testing.TB, i int) {
	t.Helper()
	start, ok := starts.Load(c[i])
	if !ok {
		t.Fatalf("the node at index %d was not started by drystonetest.Start", i)
	}
	c[i].Close()
	n, err := start.(func() (*drystone.Node, error))()
	if err != nil {
		t.Fatal(err)
	}
	c[i] = n
}

// Leader waits for a leader that a majority follows, and returns its index. The test fails if there
// is none within 30 seconds.
func (c Cluster) Leader(t testing.TB) int {
	t.Helper()
	return c.leader(t, len(c)/2+1)
}

// Transfer moves leadership to the node at index i, and returns once a majority follows it. The
// test fails if that takes more than 30 seconds.
func (c Cluster) Transfer(t testing.TB, i int) {
	t.Helper()
	var err error
	for end := time.Now().Add(electionTimeout); c.Leader(t) != i; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the node at index %d does not lead after %v: %v", i, electionTimeout, err)
		}
		_, err = c[i].TransferLeadership(t.Context(), c[i].Status().NodeID)
	}
}

// leader waits for a leader that so many nodes follow, itself among them.
func (c Cluster) leader(t testing.TB, followers int) int {
	t.Helper()
	look := time.Tick(10 * time.Millisecond)
	for end := time.Now().Add(electionTimeout); time.Now().Before(end); <-look {
		all, follow := make([]uint64, len(c)), map[uint64]int{}
		for i, n := range c {
			for id := range n.Leaders(t.Context()) { // a node that is closed follows nobody
				all[i] = id
				break
			}
			follow[all[i]]++
		}
		for i, id := range all {
			if id != 0 && id == c[i].Status().NodeID && follow[id] >= followers {
				return i
			}
		}
	}
	t.Fatalf("no leader after %v: at least %d of the %d nodes must be running", electionTimeout,
		followers, len(c))
	return 0
}
