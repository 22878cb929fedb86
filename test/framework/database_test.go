package framework

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/storage/recovery"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// database stands for a program's own files, and outlives its node. Its state is all commands,
// joined, and a command's reply is the new length.
type database struct {
	mu              sync.Mutex
	state, position []byte
	restores        int
	adopt           bool                  // the next Restore keeps the state
	freeze          func(io.Writer) error // runs before the state is written; may be nil
	log             *drystone.Log
}

func (d *database) with(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *database) String() (state string) {
	d.with(func() { state = string(d.state) })
	return state
}

func (d *database) open(o drystone.Options) (n *drystone.Node, err error) {
	d.with(func() { d.log, err = drystone.OpenDiskLog(o, d.position) })
	if err != nil {
		return nil, err
	}
	go func(log *drystone.Log) {
		for e := range log.Committed() {
			d.with(func() { d.apply(e) })
		}
	}(d.log)
	return d.log.Node(), nil
}

func (d *database) apply(e *drystone.Entry) {
	switch {
	case e.Restore != nil:
		if d.restores++; !d.adopt {
			d.state, _ = io.ReadAll(e.Restore)
		}
		d.position, d.adopt = e.Position(), false
	case e.Freeze != nil:
		view, before := bytes.Clone(d.state), d.freeze
		e.Freeze(func(w io.Writer) (err error) {
			if before != nil {
				err = before(w)
			}
			if err == nil {
				_, err = w.Write(view)
			}
			return err
		})
	case !e.Flush:
		d.state = append(d.state, e.Command...)
		e.Reply(fmt.Append(nil, len(d.state)))
		d.position = e.Position()
	}
}

// databases is a cluster of programs with a database each.
type databases struct {
	*cluster
	dbs      [3]database
	proposed atomic.Int32
}

func newDatabases(t *testing.T, size int, flags ...string) *databases {
	t.Helper()
	return onPipes.newDatabases(t, size, flags...)
}

func (w wiring) newDatabases(t *testing.T, size int, flags ...string) *databases {
	c := &databases{}
	c.cluster = w.newCluster(t, size, func(i int, o drystone.Options) (*drystone.Node, error) {
		o.Flags = slices.Concat(o.Flags, flags)
		return c.dbs[i].open(o)
	})
	return c
}

func (c *databases) db(i int) *database { return &c.dbs[i] }

// commit has a command applied by the first node. It takes at least a millisecond, so that a loop
// of calls lets virtual time advance even in a cluster of one.
func (c *databases) commit(command string) {
	c.t.Helper()
	time.Sleep(time.Millisecond)
	key := fmt.Sprint("key", c.proposed.Add(1))
	poll.Eventually(c.t, "a command is applied", func() bool {
		_, err := c.db(0).log.ProposeOnce(c.t.Context(), key, []byte(command))
		return err == nil
	})
}

// propose has a command applied by all nodes.
func (c *databases) propose(command string) {
	c.t.Helper()
	c.commit(command)
	for _, i := range c.all() {
		poll.Eventually(c.t, "a node has applied it", func() bool {
			return c.db(i).log.Sync(c.t.Context()) == nil
		})
	}
}

// snapshot proposes commands until the snapshot of a node includes the last one before the call.
func (c *databases) snapshot(i int) {
	c.t.Helper()
	for index := c.node(i).Status().Applied; c.node(i).Status().SnapshotIndex <= index; {
		c.propose(".")
	}
}

func (c *databases) wantStop(i int, reason string) {
	c.t.Helper()
	stopped := make(chan error, 1)
	go func(n *drystone.Node) { stopped <- n.Wait() }(c.node(i))
	poll.Eventually(c.t, "a node stops", func() bool { return len(stopped) > 0 })
	if err := <-stopped; err == nil || !strings.Contains(err.Error(), reason) {
		c.t.Fatalf("node %d has stopped with %v, want %q", i, err, reason)
	}
	c.stop(i)
}

// wantCommand runs a command of any program, and checks its exit status and its output.
func wantCommand(t *testing.T, status int, want string, args ...string) {
	t.Helper()
	c := exec.CommandContext(t.Context(), "jobs", args...)
	out, _ := c.CombinedOutput()
	if c.ProcessState.ExitCode() != status || !strings.Contains(string(out), want) {
		t.Fatalf("%v: %v, want status %d and %q in:\n%s", args, c.ProcessState, status, want, out)
	}
}

func TestNewClusterErasesNoDatabase(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		for _, test := range []struct {
			size, holders int
			names         string
		}{{1, 1, "node 1"}, {3, 1, "node 1"}, {3, 3, "nodes 1, 2 and 3"}} {
			c := newDatabases(t, test.size)
			c.propose("data")
			c.stop(c.all()...)
			for i := range c.options {
				c.options[i].Dir = t.TempDir()
				db := c.db(i)
				if db.restores = 0; i >= test.holders {
					db.position = nil
				}
			}
			c.start(c.all()...)
			for i := range c.options {
				c.wantStop(i, "the database on "+test.names+" has data of an earlier cluster")
				if db := c.db(i); db.restores > 0 || db.String() != "data" {
					t.Errorf("%+v: node %d got %d restores, and has %q", test, i, db.restores, db)
				}
			}
		}
	})
}

// The steps of docs/guides/service-disk.md. The other nodes have databases with positions, and lose
// them.
//
// The backup is made in real time, because the command calls over HTTP.
func TestDatabaseBecomesTheFirstState(t *testing.T) {
	slow.Long(t)
	first := &database{state: []byte("first"), adopt: true}
	alone, err := first.open(drystone.Options{Dir: t.TempDir(), Flags: []string{"--insecure-bind"}})
	if err != nil {
		t.Fatal(err)
	}
	defer alone.Close()
	server, file := httptest.NewServer(alone), filepath.Join(t.TempDir(), "backup")
	defer server.Close()
	wantCommand(t, 0, "saved", "backup", file, "--endpoints", server.URL, "--timeout", "1m")

	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 3)
		c.propose("other data")
		c.stop(c.all()...)
		for i := range c.options {
			c.options[i].Dir = t.TempDir()
		}
		wantCommand(t, 0, "restored", "restore", file, "--dir", c.options[0].Dir)
		c.start(c.all()...)
		c.propose("!")
		for i := range c.options {
			if got := c.db(i).String(); got != "first!" {
				t.Errorf("node %d has %q", i, got)
			}
		}
	})
}

func TestLeadWaitsForRestore(t *testing.T) {
	t.Parallel()
	db := &database{state: []byte("an outbox of before")}
	n, err := db.open(drystone.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	err = n.Lead(within(t, time.Minute), func(context.Context, uint64) error {
		return fmt.Errorf("the work sees %q", db)
	})
	if err == nil || err.Error() != `the work sees ""` {
		t.Error(err)
	}
}

// A directory cannot take a write out of the database, neither with --before nor as an older copy.
func TestRestoreKeepsNoLaterCommand(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 1, "--snapshot-entries=3")
		c.snapshot(0)
		c.stop(0)
		dir, older, restored := c.options[0].Dir, t.TempDir(), t.TempDir()
		if err := os.CopyFS(older, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		c.open = func(_ int, o drystone.Options) (*drystone.Node, error) { return c.db(0).open(o) }
		c.start(0)
		c.propose("mistake")
		index := fmt.Sprint(c.node(0).Status().Applied)
		c.stop(0)
		wantCommand(t, 1, "--before cannot remove", "restore", dir, "--dir", restored, "--before", index)
		wantCommand(t, 0, "in the program's database", "restore", older, "--dir", restored)
		c.options[0].Dir = restored
		c.start(0)
		c.wantStop(0, "database has later commands")
	})
}

// After a recovery, the database's later commands may be the only copy of acknowledged writes.
func TestRecoverKeepsLaterCommands(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 3, "--snapshot-entries=3")
		c.snapshot(1)
		c.stop(1)
		older := t.TempDir()
		if err := os.CopyFS(older, os.DirFS(c.options[1].Dir)); err != nil {
			t.Fatal(err)
		}
		c.start(1)
		c.propose("late")
		c.stop(c.all()...)
		c.options[0].Dir, c.options[1].Dir, c.options[2].Dir = t.TempDir(), older, t.TempDir()
		s, _ := recovery.Examine(older)
		wantCommand(t, 0, "Keep the old directories", "recover", older, "--confirm", s.Origin.Cluster)
		c.start(c.all()...)
		c.propose("!")
		c.Converge()
		if got := c.db(2).String(); !strings.HasSuffix(got, "late!") {
			t.Errorf("a new node has %q", got)
		}
	})
}

func TestRecoverRefusesOutdatedDatabase(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 3, "--snapshot-entries=3")
		c.propose("a")
		db, dir := c.db(1), c.options[1].Dir
		var outdated []byte
		db.with(func() { outdated = db.position })
		c.propose("b")
		c.snapshot(1)
		cluster := c.node(1).Status().ClusterID
		c.stop(c.all()...)
		wantCommand(t, 0, `"damaged":false,"database":"unchecked"`, "recover", dir, "--json")

		current := db.position
		db.position = outdated
		c.start(1)
		poll.Eventually(t, "the node is quarantined", func() bool {
			return c.node(1).Status().Health == "quarantined"
		})
		c.stop(1)
		wantCommand(t, 0, "damaged  yes: its database is unusable", "recover", dir)
		wantCommand(t, 1, "position is older", "recover", dir, "--confirm", cluster)

		db.position = current
		c.start(1)
		poll.Eventually(t, "the node has loaded", func() bool { return c.node(1).Status().Applied > 0 })
		c.stop(1)
		wantCommand(t, 0, "holds the data", "recover", dir, "--confirm", cluster)
	})
}

func TestDivergedDatabaseStops(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 3)
		c.propose("a")
		db := c.db(2)
		db.with(func() { db.state = []byte("edited") })
		c.commit("b")
		poll.Eventually(t, "the node replies differently", func() bool {
			return db.String() == "editedb"
		})
		c.stop(2) // a node compares soon after its start, and otherwise every 30 s
		c.start(2)
		c.wantStop(2, "has diverged from the majority")
		c.start(2)
		c.wantStop(2, "as an earlier run has found")
		db.position = nil
		c.start(2)
		c.propose("c")
		c.Converge()
		if db.String() != "abc" {
			t.Errorf("the node has %q", db)
		}
	})
}

// The test runs in real time, because the backup command calls over HTTP.
func TestBackupReportsErrorOfFreeze(t *testing.T) {
	t.Parallel()
	c := onTCP.newDatabases(t, 1, "--insecure-bind")
	c.propose("a")
	server := httptest.NewServer(c.node(0))
	defer server.Close()
	for _, written := range []int{0, 1 << 20} {
		var calls atomic.Int32
		c.db(0).with(func() {
			c.db(0).freeze = func(w io.Writer) error {
				calls.Add(1)
				w.Write(make([]byte, written))
				return errors.New("database is locked")
			}
		})
		file := filepath.Join(t.TempDir(), "backup")
		wantCommand(t, 1, "database is locked", "backup", file, "--endpoints", server.URL)
		if _, err := os.Stat(file); err == nil || calls.Load() != 1 {
			t.Errorf("after %d bytes: Freeze ran %d times, and the file: %v", written, calls.Load(), err)
		}
	}
}
