// Package oldcluster creates clusters at an older cluster version, without an older release.
//
// --hold-upgrades keeps a new cluster at api.PreviousVersion, which rises with each release. A test
// of one particular version first calls Found, and then starts its node with that flag.
package oldcluster

import (
	"context"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// Found writes into dir the data directory of node 1, the only member of an empty cluster at a
// cluster version. The store and any service can start on it.
func Found(tb testing.TB, dir, peer string, version uint64) {
	tb.Helper()
	n, err := node.Open(node.Config{
		ID: 1, Cluster: map[uint64]string{1: peer}, Dir: dir, PeerListen: peer,
		SegmentBytes: 1 << 20, MaxClusterVersion: version,
		Machine: func() statemachine.Machine { return store.New() },
	})
	if err != nil {
		tb.Fatal(err)
	}
	defer n.Close(context.Background())
	if err := n.Load(); err != nil {
		tb.Fatal(err)
	}
	poll.Eventually(tb, "the older cluster version", func() bool {
		s, _ := n.Status(context.Background(), 0)
		return s.ClusterVersion == version
	})
}
