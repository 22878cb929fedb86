package upgrade

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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

const (
	holdFlag = "--hold-upgrades"
	noRepair = "--self-repair=false" // a repair would hide a directory that a release cannot read
)

func awaitClusterVersion(c *proc.Cluster, version uint64) {
	for _, n := range c.Nodes {
		n.WaitStatus("its version", func(s api.Status) bool { return s.ClusterVersion == version })
	}
}

func TestRollback03(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release03, 4)
}

func TestRollback04(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release04, 5)
}

func TestRollback05(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release05, 6)
}

func TestRollback06(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release06, 7)
}

func TestRollback07(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release07, 8)
}

func TestRollback08(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release08, 9)
}

func TestRollback09(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release09, 10)
}

func TestRollback10(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release10, 11)
}

func TestRollback11(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release11, 12)
}

func TestRollback12(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release12, 13)
}

func TestRollback13(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release13, 14)
}

func TestRollback14(t *testing.T) {
	t.Parallel()
	rollBack(t, proc.Release14, 15)
}

// rollBack runs a cluster of an older release with this release and the hold on all nodes, takes
// it back node by node, and then upgrades it for good. HTTP and Redis clients write all the time.
// If the release has non-voters, the cluster has one, which must keep its name and its role.
func rollBack(t *testing.T, release string, version uint64) {
	old, folder := proc.ReleasedAt(t, release).Binary, t.TempDir()
	flags := append([]string{noRepair, "--backup-to", folder, "--backup-every", "2s"},
		e2e.ShortLogFlags...)
	c := proc.Start(t, proc.Options{Binary: old, RESP: true, Flags: flags})
	members := []recordedMember{{1, "", "voter"}, {2, "", "voter"}, {3, "", "voter"}}
	if version >= api.NonVotersSince {
		n := c.Add()
		n.SetArgs(slices.Concat(n.ServeArgs("--peer", n.Peer, "--resp", n.RESP),
			[]string{"--join", "--cluster", c.Node(1).Peer}, flags)...)
		n.Start("--name", "replica", "--non-voter") // its later starts have neither flag
		n.WaitReady()
		members = append(members, recordedMember{n.ID, "replica", "non-voter"})
	}
	checkMembers := func(version uint64) {
		awaitClusterVersion(c, version)
		for _, n := range c.Nodes {
			awaitMembers(t, n, members)
		}
	}
	redis := &redisLoad{t: t, withGroups: version >= api.GroupsSince}
	for _, n := range c.Nodes {
		redis.addresses = append(redis.addresses, n.RESP)
	}
	load := &mixedLoad{t: t, redis: redis, client: e2e.NewClient(t, proc.Timeout, c.URLs()...)}
	checkData := func(n *proc.Node) {
		redis.checkData(n.RESP)
		load.checkRounds(n)
	}
	restartAll := func(binary string, flags ...string) {
		load.run(c, func() {
			for _, n := range c.Nodes {
				e2e.RestartAs(n, binary, flags...)
			}
		})
	}
	load.run(c, func() {})
	restartAll(proc.Binary(t), holdFlag)
	load.run(c, func() { awaitCompaction(t, c) })
	checkMembers(version)

	if version < api.RefusalsSince {
		status, body := e2e.CallOnce(nil, "", "PUT", c.Node(1).URL()+"/v1/settings",
			`{"max_script_steps":200000001}`)
		if !strings.Contains(body, "needs_upgrade") {
			t.Errorf("a setting that the older release cannot decode gets %d %s", status, body)
		}
	}

	// The older release reads this release's backups, and the directory that it restores.
	e2e.MustCall(t, "PUT", c.Node(1).URL()+"/v1/stacks/held", "held", "")
	subfolder, _ := e2e.AwaitWrite(t, folder, 1, "createStack held")
	file := filepath.Join(t.TempDir(), "file")
	e2e.WantExit(t, 0, "backup", file, "--endpoints", c.Node(1).HTTP)
	restoreForOld := func(restorer, source string) {
		restored := proc.New(t, proc.Options{Binary: old, Nodes: 1, RESP: true})
		restore := exec.Command(restorer, "restore", source, "--dir", restored.Node(1).Dir)
		if out, err := restore.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", restore, err, out)
		}
		e2e.StartAll(restored)
		checkData(restored.Node(1))
		e2e.KillAll(restored)
	}
	restoreForOld(old, file)
	restoreForOld(proc.Binary(t), subfolder)

	for _, n := range c.Nodes {
		load.run(c, func() {
			if n.ID == 1 { // it crashes, and then needs a snapshot from this release
				n.Kill()
				awaitCompaction(t, c)
			}
			e2e.RestartAs(n, old)
		})
		checkData(n)
		// Retries take most of the time. Both releases have answered these, and have equal states.
		load.samples = nil
		redis.samples = [3][]onceWrite{}
	}
	checkMembers(version)
	e2e.MustCall(t, "PUT", c.Node(1).URL()+"/v1/stacks/back", "back", "")
	subfolder, _ = e2e.AwaitWrite(t, folder, 2, "createStack back")
	restoreForOld(old, subfolder)

	restartAll(proc.Binary(t))
	checkMembers(api.ClusterVersion)
	if version == api.ClusterVersion { // no version has risen, so a rollback needs no hold
		e2e.RestartAs(c.Node(1), old)
	}
	checkData(c.Node(1))
	t.Logf("%d rounds over HTTP, %d of Redis commands", load.rounds.Load(), redis.rounds)
}

// awaitCompaction waits until the running nodes have dropped the entries that they have now.
func awaitCompaction(t *testing.T, c *proc.Cluster) {
	last := e2e.NodeStatus(t, c.WaitLeader()).LastIndex
	for _, n := range c.Nodes {
		if n.Running() {
			n.WaitStatus("a snapshot", func(s api.Status) bool { return s.FirstIndex > last+1 })
		}
	}
}

// One node holds a cluster of release 0.3 back, here by its configuration file. Once the version
// has risen, the flag is too late: the node warns, and still takes part, as does a new member.
func TestHoldUpgrades(t *testing.T) {
	t.Parallel()
	config := filepath.Join(t.TempDir(), "drystone.toml")
	if err := os.WriteFile(config, []byte("hold-upgrades = true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	proc.ReleasedData(t, proc.Release03, "native", dir)
	c := proc.New(t, proc.Options{Dir: dir, RESP: true})
	free, held := c.Node(1), c.Node(2)
	free.Start()
	c.Node(3).Start()
	held.Start("--config", config)
	c.WaitReady()
	awaitClusterVersion(c, 4)
	watched := warningtest.Node{Get: held.Get, Log: held.Log}
	message := warningtest.Expect(t, warning.UpgradesHeld, watched)
	if !strings.Contains(message, "version 4") || !strings.Contains(message, "release 0.3") {
		t.Errorf("the warning names another version or release: %s", message)
	}
	poll.Eventually(t, "a healthy status that shows the hold", func() bool {
		out, exit := e2e.RunCommand(t, "status", "--check", "--endpoints", free.HTTP)
		return exit == 0 && strings.Contains(out, message)
	})
	const cause = "--hold-upgrades on node 2"
	hset := []string{"HSET", "hash", "f", "v"}
	for _, n := range c.Nodes {
		if got := retryRedis(t, []string{n.RESP}, hset); !strings.Contains(got.Text, cause) {
			t.Errorf("node %d answers HSET with %v", n.ID, got)
		}
		poll.Eventually(t, "the refusal of a delayed push", func() bool {
			status, body, _ := e2e.Post(n.URL()+"/v1/stacks/s/push?delay=1s", "", "v")
			return status == http.StatusServiceUnavailable && strings.Contains(body, "needs_upgrade") &&
				strings.Contains(body, cause)
		})
	}
	wantMovesAtQuota(t, held)

	e2e.RestartAs(held, proc.Binary(t))
	awaitClusterVersion(c, api.ClusterVersion)
	e2e.RestartAs(held, proc.Binary(t), holdFlag)
	message = warningtest.Expect(t, warning.HoldTooLate, watched)
	namesRelease := strings.Contains(message, api.ReleaseOf(api.PreviousVersion)+" cannot read")
	offersRollback := strings.Contains(message, "still roll back")
	if !namesRelease || offersRollback != (api.ClusterVersion == api.ReleasedVersion) {
		t.Errorf("the warning does not name the releases to which a rollback is possible: %s", message)
	}
	warningtest.ExpectGone(t, warning.UpgradesHeld, watched)
	joiner := c.Add("--join", "--cluster", free.Peer)
	joiner.Start(holdFlag)
	joiner.WaitReady()
	if got := retryRedis(t, []string{held.RESP}, hset); got.ErrorCode() != "" {
		t.Errorf("after the upgrade, HSET gets %v", got)
	}
}

// wantMovesAtQuota checks that workers can take jobs from a full store, as in release 0.3.
func wantMovesAtQuota(t *testing.T, n *proc.Node) {
	wantRedis(t, n, 3.0, []any{"ONCE", "fill", "RPUSH", "todo", "a", "b", "c"})
	e2e.MustCall(t, "PUT", n.URL()+"/v1/settings", "lower", `{"max_data_bytes":1024}`)
	wantRedis(t, n, "-OOM", []any{"SET", "more", "1"})
	wantRedis(t, n, "c", []any{"ONCE", "c", "RPOPLPUSH", "todo", "doing"})
	wantRedis(t, n, "b", []any{"ONCE", "b", "BLMOVE", "todo", "doing", "RIGHT", "LEFT", 10})
	wantRedis(t, n, []any{"a"}, []any{"MULTI"}, []any{"RPOPLPUSH", "todo", "doing"},
		[]any{"ONCE", "a", "EXEC"})
	e2e.MustCall(t, "PUT", n.URL()+"/v1/settings", "raise", `{"max_data_bytes":0}`)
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
		return s.ClusterVersion == api.PreviousVersion &&
			strings.Contains(s.Warning, "release "+api.ReleaseOf(api.PreviousVersion))
	})
}

// A held cluster has the features of its version, although its nodes announce a lower one.
func TestHoldAdmitsNamesAndNonVoters(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{holdFlag}})
	voter := c.Node(1)
	awaitClusterVersion(c, api.PreviousVersion)
	e2e.RestartAs(voter, proc.Binary(t), "--name", "voter")
	replica := addNamed(c, "replica")
	replica.Start(holdFlag, "--non-voter", "--cluster", voter.Peer)
	replica.WaitReady()
	awaitMembers(t, replica, []recordedMember{{1, "voter", "voter"}, {2, "replica", "non-voter"}})
	awaitClusterVersion(c, api.PreviousVersion)
}

// A restored cluster is held at the version of its data, here by a node that began empty. Only
// release 0.3 refuses tokens with the role backup.
func TestHoldAfterRestore(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	e2e.WantExit(t, 0, "token", "add", "nightly", "--role", "backup", "--tokens", tokens)
	for release, version := range map[string]uint64{
		proc.Release02: 4, proc.Release03: 4, proc.Release04: 5, proc.Release05: 6,
		proc.Release06: 7,
	} {
		dir := t.TempDir()
		proc.ReleasedData(t, release, "etcd", dir)
		c := proc.New(t, proc.Options{Nodes: 2, Flags: []string{
			"--engine", "etcd", "--tokens", tokens, "--allow-plain",
		}})
		e2e.RestoreDir(t, filepath.Join(dir, "node-1"), c.Node(1).Dir)
		held := c.Node(2)
		c.Node(1).Start()
		held.Start(holdFlag)
		c.WaitReady()
		e2e.MustCall(t, "PUT", held.URL()+"/v1/stacks/held", "held", "")
		s := held.WaitStatus("the hold", func(s api.Status) bool {
			return s.ClusterVersion >= version && strings.Contains(s.Warning, holdFlag)
		})
		if s.ClusterVersion != version || strings.Contains(s.Warning, "role backup") != (version == 4) {
			t.Errorf("the data of %s has version %d: %s", release, s.ClusterVersion, s.Warning)
		}
		e2e.KillAll(c)
	}
}
