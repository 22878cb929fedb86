package upgrade

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestReleasedMemberDown starts two of the three recorded directories of each release. They rise to
// the floor without the third member, have all data, and serve the features of that version. The
// third member then returns with its old directory, and reaches the same state.
func TestReleasedMemberDown(t *testing.T) {
	sample := []string{proc.Release01, proc.Release03}
	forEachRelease(t, proc.Release01, sample, func(t *testing.T, release string) {
		t.Run("native", func(t *testing.T) { opensWithMemberDown(t, release, "native") })
		t.Run("etcd", func(t *testing.T) {
			slow.Nightly(t)
			opensWithMemberDown(t, release, "etcd")
		})
	})
}

func opensWithMemberDown(t *testing.T, release, engine string) {
	t.Parallel()
	dir := t.TempDir()
	proc.ReleasedData(t, release, engine, dir)
	want := readExpected(t, dir)
	c, plain := want.newCluster(t, proc.Options{Dir: dir, Flags: []string{"--engine", engine}}, dir)
	running, down := *c, c.Node(3)
	running.Nodes = c.Nodes[:2]
	for _, n := range running.Nodes {
		n.Start(plain...)
	}
	running.WaitReady()
	want.check(t, &running)

	// Groups need cluster version 14, and a cancel deletes from the back since version 15.
	l := &orderedLoad{t: t, client: e2e.NewClient(t, proc.Timeout, running.URLs()...)}
	if got := l.cancelOnce("while a member is down"); got != afterCancel {
		t.Errorf("a cancel leaves the jobs %s, want %s", got, afterCancel)
	}
	awaitClusterVersion(&running, api.MinClusterVersion) // a later one needs all members

	down.Start(plain...)
	c.WaitReady()
	awaitClusterVersion(c, api.ClusterVersion)
	e2e.MustCall(t, "PUT", down.URL()+"/v1/stacks/returned", "returned", "")
	e2e.WaitEqual(t, c.URLs())
}
