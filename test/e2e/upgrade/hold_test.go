package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
	"github.com/drystone-store/drystone/test/e2e"
)

// One node holds a cluster of the last release back, here by its configuration file. Once the
// version has risen, the flag is too late: the node warns, and still takes part, as does a new
// member.
func TestHoldUpgrades(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "drystone.toml")
	if err := os.WriteFile(config, []byte("hold-upgrades = true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := proc.Start(t, proc.Options{Binary: proc.LastRelease(t).Binary})
	awaitClusterVersion(c, api.MinClusterVersion)
	free, held := c.Node(1), c.Node(2)
	e2e.RestartAs(held, proc.Binary(t), "--config", config)
	e2e.Upgrade(t, free)
	e2e.Upgrade(t, c.Node(3))
	awaitClusterVersion(c, api.MinClusterVersion)
	watched := warningtest.Node{Get: held.Get, Log: held.Log}
	message := warningtest.Expect(t, warning.UpgradesHeld, watched)
	if !strings.Contains(message, fmt.Sprint("version ", api.MinClusterVersion)) ||
		!strings.Contains(message, "release "+api.PreviousRelease) {
		t.Errorf("the warning names another version or release: %s", message)
	}
	poll.Eventually(t, "a healthy status that shows the hold", func() bool {
		out, exit := e2e.RunCommand(t, "status", "--check", "--endpoints", free.HTTP)
		return exit == 0 && strings.Contains(out, message)
	})

	e2e.RestartAs(held, proc.Binary(t))
	awaitClusterVersion(c, api.ClusterVersion)
	e2e.RestartAs(held, proc.Binary(t), holdFlag)
	message = warningtest.Expect(t, warning.HoldTooLate, watched)
	if !strings.Contains(message, api.PreviousRelease) {
		t.Errorf("the warning does not name the release that cannot read the data: %s", message)
	}
	warningtest.ExpectGone(t, warning.UpgradesHeld, watched)
	joiner := c.Add("--join", "--cluster", free.Peer)
	joiner.Upgrade(proc.Binary(t))
	joiner.Start(holdFlag)
	joiner.WaitReady()
	e2e.MustCall(t, "PUT", held.URL()+"/v1/stacks/late", "late", "")
}

// A new cluster is held at the previous cluster version.
func TestHoldUpgradesInOptions(t *testing.T) {
	t.Parallel()
	ports := proc.FreePorts(t, 2)
	e2e.OpenJournal(t, drystone.Options{
		Dir: t.TempDir(), Peer: proc.Loopback(ports[0]), HTTP: proc.Loopback(ports[1]),
		Flags: []string{holdFlag},
	})("a")
	poll.Eventually(t, "the held version", func() bool {
		var s api.Status
		read(t, "http://"+proc.Loopback(ports[1])+"/v1/status", &s)
		return s.ClusterVersion == api.MinClusterVersion &&
			strings.Contains(s.Warning, "release "+api.PreviousRelease)
	})
}

// A held cluster has the features of its version.
func TestHoldAdmitsNamesAndNonVoters(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{holdFlag}})
	voter := c.Node(1)
	awaitClusterVersion(c, api.MinClusterVersion)
	e2e.RestartAs(voter, proc.Binary(t), "--name", "voter")
	replica := addNamed(c, "replica")
	replica.Start(holdFlag, "--non-voter", "--cluster", voter.Peer)
	replica.WaitReady()
	awaitMembers(t, replica, []recordedMember{{1, "voter", "voter"}, {2, "replica", "non-voter"}})
	awaitClusterVersion(c, api.MinClusterVersion)
}

// A restored cluster is held at the floor, here by a node that began empty. Older data rises to it.
func TestHoldAfterRestore(t *testing.T) {
	t.Parallel()
	for _, release := range []string{proc.Release02, proc.Release15} {
		dir := t.TempDir()
		proc.ReleasedData(t, release, "etcd", dir)
		c := proc.New(t, proc.Options{Nodes: 2, Flags: []string{"--engine", "etcd"}})
		e2e.RestoreDir(t, filepath.Join(dir, "node-1"), c.Node(1).Dir)
		held := c.Node(2)
		c.Node(1).Start()
		held.Start(holdFlag)
		c.WaitReady()
		e2e.MustCall(t, "PUT", held.URL()+"/v1/stacks/held", "held", "")
		s := held.WaitStatus("the hold", func(s api.Status) bool {
			return s.ClusterVersion >= api.MinClusterVersion && strings.Contains(s.Warning, holdFlag)
		})
		if s.ClusterVersion != api.MinClusterVersion {
			t.Errorf("the data of %s has version %d: %s", release, s.ClusterVersion, s.Warning)
		}
		e2e.KillAll(c)
	}
}
