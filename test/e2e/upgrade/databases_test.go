package upgrade

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// While a member runs release 0.3, there is only database 0, and FLUSHALL works.
// Afterwards, databases are in the continuous backup.
func TestDatabasesAfterUpgrade(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	c := proc.Start(t, proc.Options{
		Binary: proc.ReleasedAt(t, proc.Release03).Binary, RESP: true,
		Flags: []string{"--backup-to", folder},
	})
	lastReply := func(n *proc.Node, script, want string) {
		t.Helper()
		var commands [][]string
		for command := range strings.SplitSeq(script, "; ") {
			commands = append(commands, strings.Fields(command))
		}
		if got := retryRedis(t, []string{n.RESP}, commands...); !strings.Contains(got.String(), want) {
			t.Errorf("%s: got %v, want %s", script, got, want)
		}
	}
	n := c.Node(1)
	lastReply(n, "SET k 0", "+OK")
	e2e.Upgrade(t, n)
	lastReply(n, "FLUSHALL; DBSIZE", ":0")
	lastReply(n, "SELECT 1", "cluster version 5")
	lastReply(n, "MULTI; SELECT 1; SET k 1; EXEC", "-EXECABORT")
	lastReply(n, "SETNX k 0", ":1")
	e2e.Upgrade(t, c.Node(2))
	e2e.Upgrade(t, c.Node(3))
	n.WaitStatus("the new cluster version", func(s api.Status) bool {
		return s.ClusterVersion == api.ClusterVersion
	})
	lastReply(n, "SELECT 3; HMSET k a 3", "+OK")
	subfolder, _ := e2e.AwaitWrite(t, folder, 1, "setMembers@3 k")
	e2e.KillAll(c)
	restored := proc.New(t, proc.Options{Nodes: 1, RESP: true})
	e2e.WantExit(t, 0, "restore", subfolder, "--dir", restored.Node(1).Dir)
	e2e.StartAll(restored)
	lastReply(restored.Node(1), "MULTI; GET k; SELECT 3; HGET k a; EXEC", `["0" +OK "3"]`)
}
