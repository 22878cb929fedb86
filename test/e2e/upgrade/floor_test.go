package upgrade

import (
	"crypto/sha256"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/oldcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// These tests are about the floor, api.MinClusterVersion, below which this release does not serve.

// hashFiles returns a hash of each file below dir, by its path.
func hashFiles(t *testing.T, dir string) map[string][sha256.Size]byte {
	t.Helper()
	hashes := map[string][sha256.Size]byte{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		hashes[path] = sha256.Sum256(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return hashes
}

// wantHoldRefusal checks that start changes no file in dir, and that the message which it returns
// names the data's version and each way to go on.
func wantHoldRefusal(t *testing.T, dir, version string, start func() string) {
	t.Helper()
	before := hashFiles(t, dir)
	message := strings.Join(strings.Fields(start()), " ")
	for _, want := range []string{
		"the data has cluster version " + version + ",", "stop all nodes",
		"node by node to release " + api.PreviousRelease, "start this node once without the flag",
	} {
		if !strings.Contains(message, want) {
			t.Errorf("the refusal lacks %q: %s", want, message)
		}
	}
	if !maps.Equal(before, hashFiles(t, dir)) {
		t.Errorf("the refused start has changed the files in %s", dir)
	}
}

// wantNodeRefusesHold is wantHoldRefusal for a stopped node.
func wantNodeRefusesHold(t *testing.T, n *proc.Node, version string) {
	t.Helper()
	wantHoldRefusal(t, n.Dir, version, func() string {
		n.Start(holdFlag)
		if status := n.Exited(); status != 1 {
			t.Errorf("the exit status is %d", status)
		}
		return n.Log()
	})
}

func TestFloorRefusesAHoldOfOldData(t *testing.T) {
	t.Parallel()
	for release, version := range map[string]string{
		proc.Release01: "1", proc.Release03: "4", proc.Release14: "15",
	} {
		for _, engine := range []string{"native", "etcd"} {
			t.Run(version+"/"+engine, func(t *testing.T) {
				dir := t.TempDir()
				proc.ReleasedData(t, release, engine, dir)
				c := proc.New(t, proc.Options{Dir: dir, Flags: []string{"--engine", engine}})
				for _, n := range c.Nodes {
					wantNodeRefusesHold(t, n, version)
				}
			})
		}
	}
}

func TestFloorRefusesAHoldOfAnOldService(t *testing.T) {
	t.Parallel()
	o := drystone.Options{
		Dir: t.TempDir(), Peer: proc.Loopback(proc.FreePorts(t, 1)[0]), Flags: []string{holdFlag},
	}
	oldcluster.Found(t, o.Dir, o.Peer, 15)
	wantHoldRefusal(t, o.Dir, "15", func() string {
		log, err := drystone.OpenLog(o)
		if err == nil {
			log.Close()
			t.Fatal("the service has started")
		}
		return err.Error()
	})
}

func TestFloorHoldsTheDataOfTheLastRelease(t *testing.T) {
	t.Parallel()
	for _, engine := range []string{"native", "etcd"} {
		t.Run(engine, func(t *testing.T) {
			dir := t.TempDir()
			proc.ReleasedData(t, proc.Release15, engine, dir)
			c := proc.New(t, proc.Options{Dir: dir, Flags: []string{"--engine", engine, holdFlag}})
			e2e.StartAll(c)
			awaitClusterVersion(c, api.MinClusterVersion)
		})
	}
}

// A member that has missed the raise cannot know of it. It follows the refusal's last advice, and
// the hold of the other members still keeps the cluster at the floor.
func TestFloorWithAMemberThatMissedTheRaise(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	proc.ReleasedData(t, proc.Release14, "native", dir)
	c := proc.New(t, proc.Options{Dir: dir})
	late := c.Node(3)
	c.Node(1).Start()
	c.Node(2).Start()
	c.WaitReady()
	for _, n := range c.Nodes[:2] {
		e2e.RestartAs(n, proc.Binary(t), holdFlag)
	}
	wantNodeRefusesHold(t, late, "15")
	late.Start()
	late.WaitReady()
	e2e.RestartAs(late, proc.Binary(t), holdFlag)
	e2e.WaitEqual(t, c.URLs())
	awaitClusterVersion(c, api.MinClusterVersion)
}

// The last release holds a new cluster one version below the floor.
func TestFloorUnderALeaderThatHoldsBelowIt(t *testing.T) {
	t.Parallel()
	old := proc.LastRelease(t).Binary
	c := proc.New(t, proc.Options{Binary: old})
	for _, n := range c.Nodes {
		n.Start(holdFlag)
	}
	c.WaitReady()
	awaitClusterVersion(c, api.MinClusterVersion-1)
	followers := c.Followers()
	leader, upgraded := c.WaitLeader(), followers[0]
	upgraded.Stop()
	upgraded.Upgrade(proc.Binary(t))
	wantNodeRefusesHold(t, upgraded, "15")

	upgraded.Start()
	poll.Eventually(t, "the health needs_upgrade", func() bool {
		if status, _, _ := e2e.Get(upgraded.URL() + "/readyz"); status == http.StatusOK {
			t.Fatal("the node is ready below the floor")
		}
		s, err := upgraded.Status(t.Context())
		return err == nil && s.Health == api.HealthNeedsUpgrade
	})
	wantRefusal := func(status int, body string, _ http.Header) {
		t.Helper()
		if status != http.StatusServiceUnavailable || strings.Contains(body, "no_leader") ||
			!strings.Contains(body, "keeps the cluster at version 15") ||
			!strings.Contains(body, "without --hold-upgrades") {
			t.Errorf("the response is %d %s", status, body)
		}
	}
	wantRefusal(e2e.Get(upgraded.URL() + "/readyz"))
	wantRefusal(e2e.Get(upgraded.URL() + "/v1/stacks/s"))
	wantRefusal(e2e.Post(upgraded.URL()+"/v1/stacks/s/push", "", "a"))

	client := e2e.NewClient(t, time.Minute, upgraded.URL(), leader.URL(), followers[1].URL())
	pushers := e2e.NewPushers(t)
	pushers.AddClient(client)
	pushers.AwaitProgress()
	e2e.RestartAs(followers[1], old)
	e2e.RestartAs(leader, old)
	upgraded.WaitReady()
	pushers.Check(client)
	awaitClusterVersion(c, api.MinClusterVersion)
	e2e.WaitEqual(t, c.URLs())
}

// A node that joins with an empty directory passes the check at its start. It votes, but stops
// before it can lead, and the last release takes over its directory.
func TestFloorKeepsAHeldJoinerFromLeading(t *testing.T) {
	t.Parallel()
	old := proc.LastRelease(t).Binary
	for _, engine := range []string{"native", "etcd"} {
		t.Run(engine, func(t *testing.T) {
			c := proc.Start(t, proc.Options{
				Nodes: 1, Binary: old, Flags: []string{"--engine", engine, holdFlag},
			})
			leader := c.Node(1)
			awaitClusterVersion(c, api.MinClusterVersion-1)
			joiner := c.Add("--join", "--cluster", leader.Peer)
			joiner.Upgrade(proc.Binary(t))
			joiner.Start("--election", "20s") // so it campaigns before it has the health needs_upgrade
			awaitMembers(t, joiner, []recordedMember{{1, "", "voter"}, {2, "", "voter"}})
			e2e.MustCall(t, "PUT", leader.URL()+"/v1/stacks/held", "held", "")

			e2e.RunCommand(t, "leader", "transfer", "2", "--endpoints", leader.HTTP, "--timeout", "2s")
			if status := joiner.Exited(); status != 1 {
				t.Errorf("the exit status is %d", status)
			}
			if log := joiner.Log(); !strings.Contains(log, "the data has cluster version 15,") {
				t.Errorf("the exit message does not name the version: %s", log)
			}
			joiner.Upgrade(old)
			joiner.Start()
			c.WaitReady()
			e2e.WaitEqual(t, c.URLs())
			awaitClusterVersion(c, api.MinClusterVersion-1)
		})
	}
}

func TestFloorThroughARollbackUnderLoad(t *testing.T) {
	t.Parallel()
	old := proc.LastRelease(t).Binary
	c := proc.Start(t, proc.Options{Binary: old})
	awaitClusterVersion(c, api.MinClusterVersion)
	client := e2e.NewClient(t, time.Minute, c.URLs()...)
	pushers := e2e.NewPushers(t)
	pushers.AddClient(client)
	roll := func(version uint64, binary string, flags ...string) {
		for _, n := range c.Nodes {
			e2e.RestartAs(n, binary, flags...)
			pushers.AwaitProgress()
		}
		awaitClusterVersion(c, version)
	}
	roll(api.MinClusterVersion, proc.Binary(t), holdFlag)
	roll(api.MinClusterVersion, old)
	roll(api.ClusterVersion, proc.Binary(t))
	pushers.Check(client)
	e2e.WaitEqual(t, c.URLs())
}

// Whichever founder leads first, the cluster gets the floor and the settings of the flags.
func TestFloorWithAFounderOfTheLastRelease(t *testing.T) {
	t.Parallel()
	c := proc.New(t, proc.Options{
		Flags: []string{"--max-data-bytes", "5MiB", "--max-script-steps", "300000000"},
	})
	c.Node(1).Upgrade(proc.LastRelease(t).Binary)
	c.Node(1).Start()
	c.Node(2).Start(holdFlag)
	c.Node(3).Start(holdFlag)
	c.WaitReady()
	e2e.RestartAs(c.Node(2), proc.Binary(t), holdFlag)
	for _, n := range c.Nodes {
		n.WaitStatus("the floor and the settings", func(s api.Status) bool {
			return s.ClusterVersion == api.MinClusterVersion && s.Settings.MaxDataBytes == 5<<20 &&
				s.Settings.MaxScriptSteps == 300_000_000
		})
	}
}
