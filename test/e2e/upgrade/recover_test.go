package upgrade

import (
	"net/url"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestRecoverReleased: the directories of each release can be recovered in place, and
// restored under another node ID into a cluster of another size and engine.
func TestRecoverReleased(t *testing.T) {
	t.Parallel()
	for release, engines := range map[string][2]string{
		proc.Release01: {"native", "etcd"}, proc.Release02: {"etcd", "native"},
		proc.Release03: {"native", "etcd"}, proc.Release04: {"etcd", "native"},
		proc.Release05: {"native", "etcd"}, proc.Release06: {"etcd", "native"},
		proc.Release07: {"native", "etcd"}, proc.Release08: {"native", "etcd"},
		proc.Release09: {"native", "etcd"}, proc.Release10: {"native", "etcd"},
		proc.Release11: {"native", "etcd"}, proc.Release12: {"native", "etcd"},
		proc.Release13: {"native", "etcd"}, proc.Release14: {"native", "etcd"},
		proc.Release15: {"native", "etcd"},
	} {
		t.Run(release, func(t *testing.T) {
			switch release {
			case proc.Release05, proc.Release07, proc.Release08, proc.Release09, proc.Release10,
				proc.Release11, proc.Release12, proc.Release13, proc.Release14:
				slow.Nightly(t) // releases 0.6 and 0.15 cover these formats and kinds of data
			}
			t.Parallel()
			dir := t.TempDir()
			proc.ReleasedData(t, release, engines[0], dir)
			single := proc.New(t, proc.Options{Nodes: 1, Flags: []string{"--engine", engines[1]}})
			c := proc.New(t, proc.Options{Dir: dir, Flags: []string{"--engine", engines[0]}})
			e2e.RestoreDir(t, c.Node(3).Dir, single.Node(1).Dir)
			e2e.RemoveDirs(t, c.Node(1), c.Node(3))
			e2e.RecoverDir(t, c.Node(2).Dir)
			want := readExpected(t, dir)
			want.restored = true
			for _, c := range []*proc.Cluster{c, single} {
				e2e.StartAll(c)
				n := c.Node(1)
				want.checkReads(t, n)
				for _, d := range want.Due {
					if got := e2e.Items(t, n.URL(), url.PathEscape(d.Stack)); len(got) != 1 {
						t.Errorf("stack %q holds %q, and had one reserved item", d.Stack, got)
					}
				}
				if _, body, _ := e2e.Post(n.URL()+"/v1/stacks/jobs/pop", "popped", ""); body != want.Popped {
					t.Errorf("the key popped gets %s, and not again %s", body, want.Popped)
				}
				e2e.WaitEqual(t, c.URLs())
			}
		})
	}
}
