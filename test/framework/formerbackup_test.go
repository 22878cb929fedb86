package framework

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
)

// backedUp is a cluster of three logs, some of which have --backup-to.
type backedUp struct {
	*bubble
	nodes  [3]drystone.Options
	logs   [3]*drystone.Log
	states [3]*text
}

// newBackedUp starts a cluster, and writes "data" to it. The first nodes back up to the folders.
func newBackedUp(b *bubble, folders ...string) *backedUp {
	c := &backedUp{bubble: b}
	for i := range c.nodes {
		c.nodes[i] = b.options(i+1, 3)
		if i < len(folders) {
			c.nodes[i].Flags = append(c.nodes[i].Flags, "--backup-to="+folders[i])
		}
	}
	c.start(0, 1, 2)
	b.propose(c.logs[0], "data", 1)
	time.Sleep(10 * time.Second)
	return c
}

func (c *backedUp) start(nodes ...int) {
	for _, i := range nodes {
		c.states[i] = new(text)
		c.logs[i] = follow(c.open(c.nodes[i]), c.states[i].apply)
	}
}

func (c *backedUp) stop(nodes ...int) {
	for _, i := range nodes {
		c.logs[i].Close()
	}
}

func (c *backedUp) wipe(nodes ...int) {
	c.stop(nodes...)
	for _, i := range nodes {
		c.must(os.RemoveAll(c.nodes[i].Dir))
	}
}

// expect checks that all nodes serve a state.
func (c *backedUp) expect(state string) {
	c.Helper()
	time.Sleep(30 * time.Second)
	for i, log := range c.logs {
		c.must(log.Sync(c.Context()))
		if got := string(c.states[i].state); got != state {
			c.Fatalf("node %d has the state %q, want %q", i+1, got, state)
		}
	}
}

// expectRefusal checks that no cluster forms, and that node 1 explains why.
func (c *backedUp) expectRefusal() {
	c.Helper()
	time.Sleep(time.Minute)
	for i, log := range c.logs {
		if s := log.Node().Status(); s.ClusterID != "" || s.Health == client.HealthOK {
			c.Fatalf("node %d has the status %+v", i+1, s)
		}
	}
	reason := c.logs[0].Node().Status().Reason
	if !strings.Contains(reason, "drystone restore") || !strings.Contains(reason, "begin anew") {
		c.Fatalf("the reason is %q", reason)
	}
}

// inEachLayout runs a test for each way to give the nodes backup folders.
func inEachLayout(t *testing.T, test func(c *backedUp, folders []string)) {
	t.Parallel()
	for name, layout := range map[string][]int{
		"a folder each": {0, 1, 2}, "a shared folder": {0, 0, 0}, "one node has a folder": {0},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *bubble) {
				var folders []string
				home := b.TempDir()
				for _, n := range layout {
					folders = append(folders, fmt.Sprint(home, "/", n))
				}
				test(newBackedUp(b, folders...), folders)
			})
		})
	}
}

func TestFormerBackupAllowsARestore(t *testing.T) {
	inEachLayout(t, func(c *backedUp, _ []string) {
		var backup bytes.Buffer
		c.must(c.logs[0].Node().Backup(c.Context(), &backup))
		// The restored node is the one that has refused, and then another. The rest keep running.
		for _, restored := range []int{0, 2} {
			c.wipe(0, 1, 2)
			c.start(0, 1, 2)
			c.expectRefusal()
			c.stop(restored)
			c.must(drystone.Restore(c.nodes[restored].Dir, bytes.NewReader(backup.Bytes())))
			c.start(restored)
			c.expect("data")
		}
	})
}

func TestFormerBackupAllowsTheOldDirectories(t *testing.T) {
	inEachLayout(t, func(c *backedUp, _ []string) {
		mounted := c.nodes
		c.stop(0, 1, 2)
		for i := range c.nodes {
			c.nodes[i].Dir = c.TempDir()
		}
		c.start(0, 1, 2)
		c.expectRefusal()
		c.stop(0, 1, 2)
		c.nodes = mounted
		c.start(0, 1, 2)
		c.expect("data")
	})
}

func TestFormerBackupAllowsANewBeginning(t *testing.T) {
	inEachLayout(t, func(c *backedUp, folders []string) {
		c.wipe(0, 1, 2)
		c.start(0, 1, 2)
		c.expectRefusal()
		c.stop(0, 1, 2)
		for _, folder := range folders {
			c.must(os.RemoveAll(folder))
		}
		c.start(0, 1, 2)
		c.expect("")
	})
}

func TestFormerBackupAllowsAReplacementAndARecovery(t *testing.T) {
	inEachLayout(t, func(c *backedUp, _ []string) {
		c.wipe(0)
		c.start(0)
		time.Sleep(10 * time.Second)
		_, err := c.logs[1].Node().ReplaceMember(c.Context(), 1)
		c.must(err)
		c.expect("data")

		cluster := c.logs[2].Node().Status().ClusterID
		c.wipe(0, 1)
		c.stop(2)
		c.must(drystone.Recover(c.nodes[2].Dir, cluster))
		c.start(0, 1, 2)
		c.expect("data")
	})
}

func TestFormerBackupStopsALoneNode(t *testing.T) {
	inBubble(t, func(b *bubble) {
		o := b.options(1, 1, "--backup-to="+b.TempDir())
		log := follow(b.open(o), new(text).apply)
		b.propose(log, "data", 1)
		time.Sleep(10 * time.Second)
		log.Close()

		o.Dir = b.TempDir()
		log, err := drystone.OpenLog(b.connect(o))
		if err == nil {
			err = follow(log, ignoreEntry).Node().Wait()
			log.Close()
		}
		if !strings.Contains(fmt.Sprint(err), "drystone restore") {
			b.Errorf("the node ends with %v", err)
		}

		o.Cluster = []string{"another-cluster"}
		b.propose(follow(b.open(o), new(text).apply), "data", 1)
	})
}
