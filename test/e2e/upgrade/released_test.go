package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// forEachRelease runs a parallel subtest, such as "0.7", for each release from first on. Only the
// nightly run tests the releases outside sample, which has all their formats and kinds of data.
func forEachRelease(t *testing.T, first string, sample []string, test func(*testing.T, string)) {
	t.Parallel()
	for i := slices.Index(proc.Releases, first); i < len(proc.Releases); i++ {
		t.Run(fmt.Sprint("0.", i+1), func(t *testing.T) {
			if !slices.Contains(sample, proc.Releases[i]) {
				slow.Nightly(t)
			}
			t.Parallel()
			test(t, proc.Releases[i])
		})
	}
}

// TestReleasedData01: today's nodes start from the data that three nodes of the first release left
// when they were killed. Everything is there: the state, the replies to keys, a fence, and a
// session that can be continued.
func TestReleasedData01(t *testing.T) {
	// The first release reports this for a node that is started alone. It has applied all entries but
	// the last, since it can't know that this one is committed.
	for engine, alone := range map[string]struct {
		applied uint64
		hash    string
	}{"native": {164, "74d726856d9340be"}, "etcd": {163, "c050d0c8f410cf84"}} {
		t.Run(engine, func(t *testing.T) {
			dir := t.TempDir()
			proc.ReleasedData(t, proc.Release01, engine, dir)
			c := proc.New(t, proc.Options{Dir: dir, Flags: []string{"--engine", engine}})
			one := c.Node(1)
			one.Start()
			one.WaitServing()
			one.WaitStatus("the state that the release had", func(s api.Status) bool {
				return s.Applied == alone.applied && s.StateHash == alone.hash
			})
			for _, n := range c.Nodes[1:] {
				n.Start()
			}
			c.WaitReady()
			e2e.WaitEqual(t, c.URLs())
			readExpected(t, dir).check(t, c)
		})
	}
}

// TestReleasedData: today's nodes start from the data of each later release, and have everything
// that its snapshots and logs held.
func TestReleasedData(t *testing.T) {
	sample := []string{
		proc.Release02, proc.Release03, proc.Release04, proc.Release05, proc.Release06, proc.Release15,
	}
	forEachRelease(t, proc.Release02, sample, opensReleased)
}

func opensReleased(t *testing.T, release string) {
	for _, engine := range []string{"native", "etcd"} {
		t.Run(engine, func(t *testing.T) {
			if release == proc.Release05 && engine == "etcd" ||
				release == proc.Release06 && engine == "native" {
				slow.Nightly(t) // other releases cover these formats and kinds of data
			}
			t.Parallel()
			dir := t.TempDir()
			proc.ReleasedData(t, release, engine, dir)
			want := readExpected(t, dir)
			want.checkReplay(t, release, engine, "node-1")
			want.startAndCheck(t, proc.Options{Dir: dir, Flags: []string{"--engine", engine}}, dir)
		})
	}
}

func TestReleasedBackups(t *testing.T) {
	sample := []string{proc.Release03, proc.Release04, proc.Release15}
	forEachRelease(t, proc.Release03, sample, restoresReleased)
}

// restoresReleased checks that each form of backup of a release gives a cluster with its data.
func restoresReleased(t *testing.T, release string) {
	dir := t.TempDir()
	proc.ReleasedBackups(t, release, dir)
	want := readExpected(t, dir)
	want.restored = true
	subfolder := filepath.Join(dir, "continuous", want.Cluster+"-1")
	for name, source := range map[string][]string{
		"file":         {filepath.Join(dir, "file.backup")},
		"before index": {subfolder, "--before", fmt.Sprint(want.Mistake.Index)},
		"before time":  {subfolder, "--before", want.Mistake.Time},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			home := t.TempDir()
			e2e.WantExit(t, 0, append([]string{"restore", "--dir", filepath.Join(home, "node-1")},
				source...)...)
			want.startAndCheck(t, proc.Options{Dir: home, Nodes: 1}, dir)
		})
	}
	t.Run("with the mistake", func(t *testing.T) {
		t.Parallel()
		e2e.WithRestored(t, proc.Options{Nodes: 1}, []string{subfolder}, func(url string) {
			if got := e2e.Items(t, url, "jobs"); len(got) != 1 || got[0] != "after the mistake" {
				t.Errorf("the stack jobs holds %q", got)
			}
		})
	})
	t.Run("restored directory", func(t *testing.T) {
		t.Parallel()
		home := t.TempDir()
		if err := os.Rename(filepath.Join(dir, "restored"), filepath.Join(home, "node-2")); err != nil {
			t.Fatal(err)
		}
		want.startAndCheck(t, proc.Options{Dir: home}, dir)
	})
	t.Run("restored cluster", func(t *testing.T) {
		t.Parallel()
		c := want.startAndCheck(t, proc.Options{Dir: filepath.Join(dir, "restored-cluster")}, dir)
		if id := e2e.NodeStatus(t, c.Node(2)).ClusterID; id != want.RestoredCluster {
			t.Errorf("the cluster is %s, and was %s", id, want.RestoredCluster)
		}
	})
}

// newCluster prepares a cluster for the expected state, and returns the flags with which its nodes
// serve clients without a token. archive is the directory with the tokens file.
func (want *expected) newCluster(t *testing.T, o proc.Options, archive string) (
	c *proc.Cluster, plain []string,
) {
	o.RESP = true
	o.Flags = append(o.Flags, noRepair)
	if want.Tokens != nil {
		o.Flags = append(o.Flags, "--tokens", filepath.Join(archive, "tokens"))
		plain = []string{"--allow-plain"}
	}
	return proc.New(t, o), plain
}

// startAndCheck starts a cluster, and compares it with all of the expected state.
func (want *expected) startAndCheck(t *testing.T, o proc.Options, archive string) *proc.Cluster {
	c, plain := want.newCluster(t, o, archive)
	for _, n := range c.Nodes {
		n.Start(plain...)
	}
	c.WaitReady()
	want.check(t, c)
	if want.V5 == nil { // from release 0.4 on, the deadlines are too far off
		want.checkExpiry(t, c)
	}
	if want.Tokens != nil {
		n := c.Node(1)
		n.Kill()
		n.Start()
		n.WaitReady()
		want.checkTokens(t, n)
	}
	return c
}
