package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestReleasedData: today's nodes start from the data that three nodes of the first release left
// when they were killed. Everything is there: the state, the replies to keys, a fence, and a
// session that can be continued.
func TestReleasedData(t *testing.T) {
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

// TestReleasedData02: today's nodes start from the data of release 0.2, and have everything that
// its snapshots and logs held.
func TestReleasedData02(t *testing.T) { opensReleased(t, proc.Release02) }

// TestReleasedData03 is the same for release 0.3, which adds the Redis protocol and tokens.
func TestReleasedData03(t *testing.T) { opensReleased(t, proc.Release03) }

// TestReleasedData04 is the same for release 0.4, which adds more types, scripts and databases.
func TestReleasedData04(t *testing.T) { opensReleased(t, proc.Release04) }

// TestReleasedData05 is the same for release 0.5, which adds consumer groups, and the IDs, errors
// and ages of jobs.
func TestReleasedData05(t *testing.T) { opensReleased(t, proc.Release05) }

// TestReleasedData06 is the same for release 0.6, which adds the names of members, and the details
// of undelivered items.
func TestReleasedData06(t *testing.T) { opensReleased(t, proc.Release06) }

// TestReleasedData07 is the same for release 0.7, which adds whole pages of streams, and the expiry
// in the read of a key.
func TestReleasedData07(t *testing.T) {
	slow.Nightly(t) // other releases cover these formats and kinds of data
	opensReleased(t, proc.Release07)
}

func TestReleasedData08(t *testing.T) {
	slow.Nightly(t) // as for release 0.7
	opensReleased(t, proc.Release08)
}

// TestReleasedData09 is the same for release 0.9, which adds unique jobs, the counts of queues, and
// the workers of leases.
func TestReleasedData09(t *testing.T) {
	slow.Nightly(t) // as for release 0.7
	opensReleased(t, proc.Release09)
}

// TestReleasedData10 is the same for release 0.10, which adds freed names, the count of kept names,
// and cancels that delete several jobs.
func TestReleasedData10(t *testing.T) {
	slow.Nightly(t) // as for release 0.7
	opensReleased(t, proc.Release10)
}

// TestReleasedData11 is the same for release 0.11, which adds the limits of queues.
func TestReleasedData11(t *testing.T) {
	slow.Nightly(t) // as for release 0.7
	opensReleased(t, proc.Release11)
}

// TestReleasedData12 is the same for release 0.12, which adds pushes with many unique names, and
// the tokens that a changed rate inherits.
func TestReleasedData12(t *testing.T) {
	slow.Nightly(t) // as for release 0.7
	opensReleased(t, proc.Release12)
}

// TestReleasedData13 is the same for release 0.13, which adds the groups of jobs.
func TestReleasedData13(t *testing.T) {
	slow.Nightly(t) // as for release 0.7
	opensReleased(t, proc.Release13)
}

// TestReleasedData14 is the same for release 0.14, whose cancel deletes a group from the back.
func TestReleasedData14(t *testing.T) { opensReleased(t, proc.Release14) }

func opensReleased(t *testing.T, release string) {
	t.Parallel()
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

func TestReleasedBackups03(t *testing.T) { restoresReleased(t, proc.Release03) }

func TestReleasedBackups04(t *testing.T) { restoresReleased(t, proc.Release04) }

func TestReleasedBackups05(t *testing.T) {
	slow.Nightly(t) // the backups of release 0.14 have these kinds of data too
	restoresReleased(t, proc.Release05)
}

func TestReleasedBackups06(t *testing.T) {
	slow.Nightly(t) // as for release 0.5
	restoresReleased(t, proc.Release06)
}

func TestReleasedBackups07(t *testing.T) {
	slow.Nightly(t) // as for release 0.5
	restoresReleased(t, proc.Release07)
}

func TestReleasedBackups08(t *testing.T) {
	slow.Nightly(t) // as for release 0.5
	restoresReleased(t, proc.Release08)
}

func TestReleasedBackups09(t *testing.T) {
	slow.Nightly(t) // as for release 0.5
	restoresReleased(t, proc.Release09)
}

func TestReleasedBackups10(t *testing.T) {
	slow.Nightly(t) // as for release 0.5
	restoresReleased(t, proc.Release10)
}

func TestReleasedBackups11(t *testing.T) {
	slow.Nightly(t) // as for release 0.5
	restoresReleased(t, proc.Release11)
}

func TestReleasedBackups12(t *testing.T) {
	slow.Nightly(t) // as for release 0.5
	restoresReleased(t, proc.Release12)
}

func TestReleasedBackups13(t *testing.T) {
	slow.Nightly(t) // as for release 0.5
	restoresReleased(t, proc.Release13)
}

func TestReleasedBackups14(t *testing.T) { restoresReleased(t, proc.Release14) }

// restoresReleased checks that each form of backup of a release gives a cluster with its data.
func restoresReleased(t *testing.T, release string) {
	t.Parallel()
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

// startAndCheck starts a cluster, and compares it with all of the expected state. archive is the
// directory with the tokens file.
func (want *expected) startAndCheck(t *testing.T, o proc.Options, archive string) *proc.Cluster {
	// A repair would hide a directory that today's node cannot read.
	o.RESP, o.Flags = true, append(o.Flags, "--self-repair=false")
	var plain []string
	if want.Tokens != nil {
		o.Flags = append(o.Flags, "--tokens", filepath.Join(archive, "tokens"))
		plain = []string{"--allow-plain"}
	}
	c := proc.New(t, o)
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
