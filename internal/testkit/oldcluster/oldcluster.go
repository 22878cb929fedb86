// Package oldcluster writes the data directory of a cluster at an older cluster version, without an
// older release. A node that starts on it raises the version to at least api.MinClusterVersion.
package oldcluster

import (
	"context"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// Found creates an empty cluster at the given cluster version. It writes the data directory of its
// only member, node 1, into dir. The store or any service can then start on that directory.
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
