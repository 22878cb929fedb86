package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/drystonetest"
)

var kills = flag.Int("kills", 20, "how often TestKills kills nodes")

// often makes nodes compact their logs often, so that one that was down needs the whole state.
var often = []string{"--snapshot-entries=100", "--trailing-bytes=1"}

func TestLoop(t *testing.T) {
	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) {
		s := openStore(filepath.Join(c.Dir, "values.db"))
		defer func() { must(s.db.Close()) }() // a Restore replaces s.db
		s.apply(c.OpenDiskLog(s.position()))
	}, "POST\na\n1", "PUT\nb\n22", "POST\nb\n333", "nonsense")
}

// Nodes are killed at random, at times all three, while clients retry their appends at any node.
// Each append takes effect once, and each retry gets the first reply.
func TestKills(t *testing.T) {
	nodes := startAll(newCluster(t, often...))
	running, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	want := make([]string, 8)
	for w := range want {
		writers.Go(func() {
			for i := 0; running.Err() == nil; i++ {
				id := fmt.Sprintf("%d.%d,", w, i)
				want[w] += id
				for range 2 { // also retry what has succeeded
					var reply string
					nodes[0].await(id, func() (ok bool) {
						reply, ok = nodes[rand.N(3)].try("POST", fmt.Sprint(w), id, id)
						return ok
					})
					if reply != fmt.Sprint(len(want[w])) {
						t.Errorf("%s has the reply %s, want %d", id, reply, len(want[w]))
						return
					}
				}
			}
		})
	}
	for range *kills {
		time.Sleep(rand.N(400 * time.Millisecond))
		victims := nodes
		if i := rand.N(4); i < 3 {
			victims = nodes[i : i+1]
		}
		for _, n := range victims {
			n.kill()
		}
		time.Sleep(rand.N(300 * time.Millisecond))
		for _, n := range victims {
			n.start()
		}
	}
	stop()
	writers.Wait()
	restores := 0
	for _, n := range nodes {
		for w := range want {
			if got := n.do("GET", fmt.Sprint(w), "", ""); got != want[w] {
				t.Errorf("%s has %d bytes of writer %d, want %d", n.args, len(got), w, len(want[w]))
			}
		}
		if restores += strings.Count(n.log(), "restored a snapshot"); strings.Contains(n.log(),
			"damaged") {
			t.Errorf("%s needed a repair", n.args)
		}
	}
	agree(nodes)
	t.Logf("%d kills, %d appends, %d restores", *kills, strings.Count(strings.Join(want, ""), ","),
		restores)
}

// appendAll appends enough for several snapshots, and returns the value.
func appendAll(n *node, round string) string {
	for i := range 250 {
		n.do("POST", "k", fmt.Sprint(round, i), round)
	}
	return n.do("GET", "k", "", "")
}

func holdAll(t *testing.T, nodes []*node, want string) {
	t.Helper()
	for _, n := range nodes {
		if got := n.do("GET", "k", "", ""); got != want {
			t.Errorf("%s has %q, want %q", n.args, got, want)
		}
		if reply := n.do("POST", "k", "a9", "a"); reply != "10" {
			t.Errorf("the retry of an old append gets %q at %s", reply, n.args)
		}
	}
	agree(nodes)
}

// A node whose database is lost, outdated or another node's repairs itself.
func TestRepair(t *testing.T) {
	nodes := startAll(newCluster(t, often...))
	database := func(n *node) string { return filepath.Join(n.dir, "values.db") }
	read := func(n *node) []byte {
		n.kill()
		defer n.start()
		content, err := os.ReadFile(database(n))
		must(err)
		return content
	}
	appendAll(nodes[0], "a")
	outdated := read(nodes[2])
	want := appendAll(nodes[2], "b")
	for _, c := range []struct {
		content []byte
		cause   string
	}{
		{outdated, "is older than one that it has committed"},
		{nil, "has passed no position"},
		{read(nodes[1]), "belongs to another cluster or data directory"},
	} {
		n := nodes[2]
		holdAll(t, nodes, want)
		n.await("vote", func() bool { return n.status().Health == "ok" && n.status().Role != "learner" })
		want = appendAll(n, fmt.Sprint(len(want)%7))
		n.kill()
		must(os.WriteFile(database(n), c.content, 0o600))
		n.start()
		if holdAll(t, nodes, want); !strings.Contains(n.log(), c.cause) {
			t.Errorf("the log does not say that the program's position %s", c.cause)
		}
	}
}

// A restored cluster has the backup's data, although its nodes have kept their newer databases.
func TestRestore(t *testing.T) {
	nodes := startAll(newCluster(t, often...))
	want := appendAll(nodes[0], "a")
	backup, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	must(err)
	nodes[1].backup(backup)
	must(backup.Close())
	appendAll(nodes[0], "b")
	for _, n := range nodes {
		n.kill()
		must(os.RemoveAll(filepath.Join(n.dir, "log")))
	}
	drystoneCommand(t, "restore", backup.Name(), "--dir", filepath.Join(nodes[0].dir, "log"))
	holdAll(t, startAll(nodes), want)
}

// The one node that is left is recovered with its database, with or without a snapshot.
func TestRecover(t *testing.T) {
	for _, flags := range [][]string{often, nil} {
		nodes := startAll(newCluster(t, flags...))
		want, cluster := appendAll(nodes[0], "a"), nodes[0].status().ClusterID
		nodes[0].await("sync", func() bool { s := nodes[0].status(); return s.Durable >= s.Applied })
		for _, n := range nodes {
			n.kill()
		}
		for _, n := range nodes[1:] {
			must(os.RemoveAll(filepath.Join(n.dir, "log")))
		}
		drystoneCommand(t, "recover", filepath.Join(nodes[0].dir, "log"), "--confirm", cluster)
		holdAll(t, startAll(nodes), want)
		nodes[0].kill()
		holdAll(t, append(startAll(nodes[:1]), nodes[1:]...), want)
	}
}
