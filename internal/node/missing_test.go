package node

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/etcdraft"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/raft"
)

// noticeTimeout is the time within which the manual says that a node notices deleted files.
const noticeTimeout = 15 * time.Second

// filesCluster starts nodes on real directories, each with a snapshot and small segments.
func filesCluster(t *testing.T, size int, changes ...func(*Config)) *cluster {
	c := newCluster(t, size)
	var ids []uint64
	for id, config := range c.configs {
		config.SelfRepair = true
		config.UnsafeNoFsync = true
		config.SegmentBytes = 32 << 10
		config.SnapshotCount = 10
		config.Heartbeat = 100 * time.Millisecond
		for _, change := range changes {
			change(&config)
		}
		c.configs[id] = config
		ids = append(ids, id)
	}
	c.Start(ids...)
	time.Sleep(spareDelay)
	writeSome(t, c.Nodes[c.Leader()])
	return c
}

// writeSome fills more than two segments of a filesCluster.
func writeSome(t *testing.T, n *Node) {
	for range 25 {
		do(t, n, "x")
	}
	time.Sleep(time.Millisecond)
}

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func deleteFiles(t *testing.T, dir, pattern string) {
	paths, _ := filepath.Glob(filepath.Join(dir, pattern))
	if len(paths) == 0 {
		t.Fatalf("no file matches %s", pattern)
	}
	for _, path := range paths {
		succeed(t, os.Remove(path))
	}
}

func wantMissing(t *testing.T, n *Node, cause string) {
	t.Helper()
	s := n.status()
	if !s.HasWarning(warning.FilesMissing) || !strings.Contains(s.Reason, cause) || !refuses(n) {
		t.Fatalf("want writes refused for %q; got %s: %s, %v", cause, s.Health, s.Reason, s.Warnings)
	}
}

// wantRewritten checks that all nodes take writes again, and have all data after a restart.
func wantRewritten(t *testing.T, c *cluster) {
	t.Helper()
	time.Sleep(noticeTimeout)
	var ids []uint64
	for id, n := range c.Nodes {
		do(t, n, "again")
		if _, err := disk.Lock(n.config.Dir); err == nil {
			t.Fatal("the directory is not locked")
		}
		ids = append(ids, id)
	}
	want := tapeOf(t, c.Nodes[ids[0]])
	c.StopAll()
	c.Start(ids...)
	for id, n := range c.Nodes {
		if got := tapeOf(t, n); got != want {
			t.Errorf("node %d has %q after a restart, want %q", id, got, want)
		}
	}
}

func TestMissingFilesAreRewritten(t *testing.T) {
	for _, pattern := range []string{"identity", "mark", "wal-*", "snap-*", "LOCK", "*"} {
		t.Run(pattern, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := filesCluster(t, 1)
				deleteFiles(t, c.configs[1].Dir, pattern)
				wantRewritten(t, c)
			})
		})
	}
}

func TestMissingSpareRefusesNothing(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := filesCluster(t, 1)
		deleteFiles(t, c.configs[1].Dir, "spare*")
		deleteFiles(t, c.configs[1].Dir, "reserve")
		writeSome(t, c.Nodes[1])
		wantRewritten(t, c)
	})
}

func TestMissingFilesInAnOlderCopy(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := filesCluster(t, 1, func(c *Config) { c.TrailingBytes = 1 })
		dir, older := c.configs[1].Dir, filepath.Join(t.TempDir(), "older")
		succeed(t, os.CopyFS(older, os.DirFS(dir)))
		writeSome(t, c.Nodes[1])
		succeed(t, os.RemoveAll(dir), os.Rename(older, dir))
		wantRewritten(t, c)
	})
}

func TestMissingDirectoriesKeepTheLastCopy(t *testing.T) {
	etcd := replica.EngineKind{
		Name: "etcd",
		New:  func(c raft.Config, d raft.Restored) replica.Engine { return etcdraft.New(c, d) },
	}
	for _, engine := range []replica.EngineKind{replica.Native, etcd} {
		t.Run(engine.Name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) { testLastCopy(t, engine) })
		})
	}
}

func testLastCopy(t *testing.T, engine replica.EngineKind) {
	c := filesCluster(t, 3, func(c *Config) {
		c.Engine = engine
		c.ScrubInterval = 10 * time.Second
	})
	leader := c.Leader()
	want := tapeOf(t, c.Nodes[leader])
	for _, config := range c.configs {
		succeed(t, os.RemoveAll(config.Dir))
	}
	large := strings.Repeat("y", 64<<10) // needs a new segment
	if r, _ := c.Nodes[leader].Do(t.Context(), request(large)); r.Outcome == api.Applied {
		want += " " + large
	}
	time.Sleep(noticeTimeout)
	c.Stop(c.Leader()) // the others must vote
	for id, n := range c.Nodes {
		wantMissing(t, n, "deleted or renamed")
		if tapeOf(t, n) != want {
			t.Errorf("node %d does not read all writes", id)
		}
		full, err := n.Freeze(t.Context())
		succeed(t, err)
		_, err = full.State.WriteTo(io.Discard)
		succeed(t, err)
	}
	for _, n := range c.Nodes {
		succeed(t, os.Mkdir(n.config.Dir, 0o700)) // fails if the node has recreated it
	}
	wantRewritten(t, c)
}

func TestMissingDirectoryOfTheLeader(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := filesCluster(t, 3)
		id := c.Leader()
		dir, moved := c.configs[id].Dir, filepath.Join(t.TempDir(), "moved")
		succeed(t, os.Rename(dir, moved))
		time.Sleep(noticeTimeout)
		wantMissing(t, c.Nodes[id], "deleted or renamed")
		leader := c.Nodes[c.Leader()]
		writeSome(t, leader)
		poll.Eventually(t, "the node is not available", func() bool {
			return leader.status().Members[id-1].Availability == api.VoterFull
		})
		succeed(t, os.Rename(moved, dir))
		wantRewritten(t, c)
	})
}

func TestMissingDirectoryLeavesOtherDataAlone(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := filesCluster(t, 1).Nodes[1]
		other := n.identity()
		other.Incarnation = strings.Repeat("0", 32)
		succeed(t, os.RemoveAll(n.config.Dir))
		dir, err := disk.OS(n.config.Dir)
		succeed(t, err, storage.SaveIdentity(dir, other))
		time.Sleep(noticeTimeout)
		wantMissing(t, n, "has not written")
		if names, _ := dir.List(); len(names) != 1 {
			t.Errorf("the other directory now has %v", names)
		}
	})
}

func TestMissingForeignFilesRefuseNothing(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := filesCluster(t, 1)
		dir := c.configs[1].Dir
		c.StopAll()
		for _, name := range []string{"replies-old.txt", "replies-1", "replies-0000000000000001.bak"} {
			succeed(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
		c.Start(1)
		deleteFiles(t, dir, "replies-*")
		wantRewritten(t, c)
	})
}

// Neither a later start of this node, nor a log without an identity, is a copy to overwrite.
func TestMissingDirectoryLeavesSimilarDataAlone(t *testing.T) {
	for name, change := range map[string]func(disk.Dir, storage.Identity) error{
		"later start": func(dir disk.Dir, id storage.Identity) error {
			id.Boot++
			return storage.SaveIdentity(dir, id)
		},
		"no identity": func(dir disk.Dir, _ storage.Identity) error { return dir.Remove("identity") },
	} {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				n := filesCluster(t, 1).Nodes[1]
				other := t.TempDir()
				dir, err := disk.OS(other)
				succeed(t, err, os.CopyFS(other, os.DirFS(n.config.Dir)), change(dir, n.identity()))
				succeed(t, os.RemoveAll(n.config.Dir), os.Rename(other, n.config.Dir))
				time.Sleep(noticeTimeout)
				wantMissing(t, n, "has not written")
			})
		})
	}
}

func TestMissingFilesWithoutSelfRepair(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n := filesCluster(t, 1, func(c *Config) { c.SelfRepair = false }).Nodes[1]
		deleteFiles(t, n.config.Dir, "identity")
		time.Sleep(noticeTimeout)
		wantMissing(t, n, "the file identity")
	})
}

// A rename stands for a detached mount, which the next boot would put back without later writes.
func TestMissingDirectoryThatExistsElsewhere(t *testing.T) {
	remedies := map[string]func(dir, moved string) error{
		"put back": func(dir, moved string) error {
			return errors.Join(os.Remove(dir), os.Rename(moved, dir))
		},
		"copied":  func(dir, moved string) error { return os.CopyFS(dir, os.DirFS(moved)) },
		"deleted": func(_, moved string) error { return os.RemoveAll(moved) },
	}
	for name, remedy := range remedies {
		t.Run(name, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := filesCluster(t, 1)
				dir, moved := c.configs[1].Dir, filepath.Join(t.TempDir(), "moved")
				succeed(t, os.Rename(dir, moved), os.Mkdir(dir, 0o700))
				time.Sleep(noticeTimeout)
				wantMissing(t, c.Nodes[1], "exists elsewhere")
				advice := c.Nodes[1].member.missing.Load().warning()
				if !strings.Contains(advice, "put it back before any restart") {
					t.Errorf("the warning is %q", advice)
				}
				succeed(t, remedy(dir, moved))
				wantRewritten(t, c)
			})
		})
	}
}

// A follower still receives entries while another node runs in its emptied directory, or has run.
func TestMissingFilesLeaveAnotherNodeAlone(t *testing.T) {
	for _, cause := range []string{"is in use", "has not written"} {
		t.Run(cause, func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := filesCluster(t, 3)
				n := c.Nodes[c.Leader()%3+1]
				deleteFiles(t, n.config.Dir, "*")
				dir, err := disk.OS(n.config.Dir)
				succeed(t, err)
				if cause == "is in use" {
					unlock, err := disk.Lock(n.config.Dir)
					succeed(t, err)
					defer unlock()
				} else {
					other := n.identity()
					other.Incarnation = strings.Repeat("0", 32)
					succeed(t, storage.SaveIdentity(dir, other))
				}
				time.Sleep(noticeTimeout)
				for range 4 {
					writeSome(t, c.Nodes[c.Leader()])
					time.Sleep(fileCheckInterval)
				}
				wantMissing(t, n, cause)
				if names, _ := dir.List(); len(names) != 1 {
					t.Errorf("the other node's directory now has %v", names)
				}
				deleteFiles(t, n.config.Dir, "*")
				wantRewritten(t, c)
			})
		})
	}
}
